package inputs

import (
	"cmp"
	"errors"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/consumer"
	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/internal/contracts/consent"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/topology"
)

// A position is the stored offset of one partition, with the name of its source. This file matches
// the positions of a checkpoint with the sources of a pipeline that may have been edited.

// Node returns the source of g to which a name in a plan or a position belongs, or nil.
func Node(g *topology.Graph, name string) *topology.SourceNode {
	name = subscription.SourceOf(name)
	if i := slices.IndexFunc(g.Sources, func(s topology.SourceNode) bool { return s.Name == name }); i >= 0 {
		return &g.Sources[i]
	}
	return nil
}

// Continues reports whether a source of g continues from p.
func Continues(g *topology.Graph, p record.Position) bool {
	node := Node(g, p.Source)
	return node != nil && node.Reads(p.Topic)
}

// Resuming returns the sources of g that continue from one of the positions. Their start no longer
// applies, so a topic that is new to them is read from its beginning.
func Resuming(g *topology.Graph, positions []record.Position) map[string]bool {
	resuming := map[string]bool{}
	for _, p := range positions {
		if name := subscription.SourceOf(p.Source); !resuming[name] && Continues(g, p) {
			resuming[name] = true
		}
	}
	return resuming
}

// ForConsumer converts the sources of a plan that starts at the given positions. A source that
// resumes loses its configured start, so that a partition without a position is read from its
// beginning. edit is the ID of the edit; see stored.EditOf.
func ForConsumer(
	s *settings.Settings, edit string, planned []topology.Source, positions []record.Position,
) (list []consumer.Source) {
	resuming := Resuming(s.Graph, positions)
	for _, source := range planned {
		node := Node(s.Graph, source.Name)
		if resuming[node.Name] {
			source.Start = topology.Start{}
		}
		list = append(list, consumer.Source{
			Name: source.Name, Topic: source.Topic, Start: StartOf(source.Start),
			AcceptLoss: func(err error) bool { return accepts(s, err, positions) }, Edit: edit,
			Discovered: node.TopicPattern != "",
		})
	}
	return list
}

// accepts reports whether --accept-loss overrides an error of a consumer that starts at the positions.
// No flag covers a gap that appears after a partition has been read.
func accepts(s *settings.Settings, err error, positions []record.Position) bool {
	if gap, ok := errors.AsType[*consumer.GapError](err); ok {
		return gap.AtStart && (s.AcceptsLoss(gap.Loss()) || AcceptsGaps(s, gap.Source, positions))
	}
	loss, ok := errors.AsType[sourceError](err)
	return ok && s.AcceptsLoss(loss.Loss())
}

// AcceptsGaps reports whether --accept-loss lets a source skip the gaps that it has at the positions.
func AcceptsGaps(s *settings.Settings, source string, positions []record.Position) bool {
	return len(s.AcceptLoss) > 0 && slices.ContainsFunc(positions, func(p record.Position) bool {
		return subscription.SourceOf(p.Source) == subscription.SourceOf(source) && s.AcceptsLoss(consumer.LossAt(p))
	})
}

// StartOf converts a start to the consumer's form: StartEarliest, StartLatest, or a time. A start
// at a consumer group or at a relative time gives StartEarliest, because the coordinator finds
// those offsets and sends them as positions.
func StartOf(s topology.Start) int64 {
	switch {
	case s.Latest:
		return consumer.StartLatest
	// At is unset, or before 1970. Kafka has no negative timestamps, and -1 would mean the end.
	case s.At.UnixMilli() < 0:
		return consumer.StartEarliest
	}
	return consumer.StartAt(s.At)
}

// CheckNames fails if a source reads none of the topics in which it has positions, or if a topic
// is read under another source's name than before. Both are probably mistakes.
func CheckNames(s *settings.Settings, edit string, planned []topology.Source, positions []record.Position) error {
	return explainFill(s.Graph, checkNames(s, edit, planned, positions))
}

// checkNames fails if a source has stored positions but would not resume from them, as after a
// change of its topic. --accept-loss overrides that. It also checks for sources that seem renamed.
func checkNames(s *settings.Settings, edit string, planned []topology.Source, positions []record.Position) error {
	resuming := Resuming(s.Graph, positions)
	for _, p := range positions {
		// The source of p still exists and reads from Kafka, but from none of its earlier topics.
		if node := Node(s.Graph, p.Source); node != nil && node.File == nil && !resuming[node.Name] &&
			!s.AcceptsLoss(consent.Value(node.Name, edit)) {
			topic := cmp.Or(node.Topic, node.TopicPattern)
			return &consumer.RenamedError{Source: node.Name, Old: p.Topic, New: topic, Edit: edit}
		}
	}
	if err := checkFillNames(s, edit, resuming, positions); err != nil {
		return err
	}
	return consumer.Renamed(ForConsumer(s, edit, planned, positions), positions)
}

// CheckStoredNames makes the checks of CheckNames without asking the brokers. It assumes that the
// topics of the positions exist.
func CheckStoredNames(s *settings.Settings, edit string, positions []record.Position) error {
	plan, err := StoredPlan(s, positions, 1)
	if err != nil {
		return err
	}
	return CheckNames(s, edit, plan.Sources, positions)
}

// StoredPlan returns the plan of a job that continues from the positions, without asking brokers. It
// assumes that every topic has one partition. written are the output topics that a checkpoint
// lists. They stand in for the topics that the topic_pattern of a sink would match at the brokers.
func StoredPlan(
	s *settings.Settings, positions []record.Position, subtasks int, written ...checkpoint.Topic,
) (*topology.Plan, error) {
	inputs, outputs := s.Graph.Topics()
	partitions := topology.Partitions{}
	for _, topic := range slices.Concat(inputs, outputs) {
		partitions[topic] = 1
	}
	for _, p := range positions {
		partitions[p.Topic] = 1
	}
	for _, t := range written {
		if s.Graph.SinkOf(t.Topic) != nil {
			partitions[t.Topic] = 1
		}
	}
	plan, err := topology.NewPlan(s.Graph, partitions, subtasks)
	if err != nil {
		return nil, err
	}
	plan.KeepSourceNames(positions)
	return plan, nil
}

// Local returns the positions in the job's own Kafka cluster, without those of sources that read
// another cluster.
func Local(positions []record.Position) []record.Position {
	return slices.DeleteFunc(slices.Clone(positions), func(p record.Position) bool {
		return subscription.IsRemote(p.Topic)
	})
}
