package settings

import (
	"cmp"
	"time"

	"github.com/weirstream/weir/internal/contracts/consent"
	"github.com/weirstream/weir/topology"
)

// Written returns the output topics and, with transactions, the ledger.
func (s *Settings) Written() []string {
	_, topics := s.Graph.Topics()
	if s.ExactlyOnce() {
		topics = append(topics, s.Ledger)
	}
	return topics
}

// MaxInFlight returns the number of checkpoints that can be in progress at once. Each holds a
// transactional ID until its commit, and one more ID receives the current results.
func (c *Checkpointing) MaxInFlight() int {
	if c.Transactions == 0 {
		return c.InFlight
	}
	return min(c.InFlight, c.Transactions-1)
}

// AcceptsLoss reports whether --accept-loss has a value, such as the result of an error's method Loss.
func (s *Settings) AcceptsLoss(value string) bool { return consent.Given(s.AcceptLoss, value) }

// UseVariant gives s another form of its pipeline, or a part of it.
func (s *Settings) UseVariant(g *topology.Graph) {
	s.Compiled, s.Graph = cmp.Or(s.Compiled, s.Graph), g
}

// WriteTimeout returns how long an output partition, or the checkpoint store of a cluster member,
// may reject writes before the attempt ends. It returns 0 with transactions, whose own timeout ends
// the attempt. Without transactions, it is four fifths of the configured transaction timeout, the
// point at which a job with transactions would restart.
func (s *Settings) WriteTimeout() time.Duration {
	if s.ExactlyOnce() {
		return 0
	}
	return s.Timeouts.Transaction * 4 / 5
}

// maxStopPatience limits StopPatience. A move of subtasks and each restart in a roll end an attempt
// too, so a long wait would delay them as well as a shutdown.
const maxStopPatience = 20 * time.Second

// StopPatience returns how long the last checkpoint of an attempt waits for the replies of services. It
// leaves time for the commit within the timeouts of the shutdown and of the transaction.
func (s *Settings) StopPatience() time.Duration {
	return min(s.Timeouts.Shutdown*2/5, s.Timeouts.Transaction/3, maxStopPatience)
}
