package settings

import (
	"slices"
	"time"

	"github.com/weirstream/weir/consumer"
	"github.com/weirstream/weir/topology"
)

// Topics returns the input topics, the output topics and, with transactions, the ledger.
func Topics(s *Settings) []string {
	inputs, outputs := s.Graph.Topics()
	topics := append(inputs, outputs...)
	if s.ExactlyOnce() {
		topics = append(topics, s.Ledger)
	}
	return topics
}

// MaxInFlight returns the number of checkpoints that can be in progress at once. Each holds a
// transactional ID until its commit, and one more ID receives the current results.
func MaxInFlight(c *Checkpointing) int {
	if c.Transactions == 0 {
		return c.InFlight
	}
	return min(c.InFlight, c.Transactions-1)
}

// AcceptsLoss reports whether --accept-loss names the source or topic.
func AcceptsLoss(s *Settings, name string) bool { return slices.Contains(s.AcceptLoss, name) }

// WriteTimeout returns how long an output partition, or the checkpoint store of a cluster member,
// may reject writes. It returns 0 with transactions, whose own timeout ends the attempt.
func WriteTimeout(s *Settings) time.Duration {
	if s.ExactlyOnce() {
		return 0
	}
	return s.Timeouts.Transaction * 4 / 5
}

// Sources returns the sources of the pipeline for the consumer, in pipeline order.
func Sources(s *Settings) (list []consumer.Source) {
	for _, src := range s.Graph.Sources {
		list = append(list, consumer.Source{Name: src.Name, Topic: src.Topic, Start: startOf(src.Start), AcceptLoss: AcceptsLoss(s, src.Name)})
	}
	return list
}

func startOf(s topology.Start) int64 {
	switch {
	case s.Latest:
		return consumer.StartLatest
	case s.At.IsZero():
		return consumer.StartEarliest
	}
	return consumer.StartAt(s.At)
}
