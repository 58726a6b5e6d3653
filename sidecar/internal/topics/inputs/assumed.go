package inputs

import (
	"errors"
	"slices"

	"github.com/weirstream/weir/consumer"
	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/internal/contracts/consent"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/topology"
)

// This file checks an edit of the sources when only the two pipelines are at hand, without brokers
// or a checkpoint. It makes up the positions that the deployed pipeline would have stored.

// placeholder stands for the unknown topics of a pattern. It is not a valid topic name.
func placeholder(pattern string) string { return "/" + pattern + "/" }

// AssumedPositions returns the positions that a checkpoint of the deployed pipeline (before) would
// have. It knows only that pipeline and the edited one (now), so it makes these assumptions:
//
//   - A source with a pattern has read a placeholder topic, and each matching topic that the edited
//     pipeline names.
//   - If the edit has changed the pattern, the new one still matches a topic that the source has
//     read. So the placeholder is that of the new pattern.
//   - Each watermark has advanced as far as it can, to record.MaxTime.
func AssumedPositions(before, now *topology.Graph) (positions []record.Position) {
	named, _ := now.Topics()
	for i := range before.Sources {
		source := &before.Sources[i]
		if source.File != nil {
			continue
		}
		clock := record.Clock{Timed: source.Time.IsEventTime(), Watermark: record.MaxTime}
		pattern := source.TopicPattern
		if pattern == "" {
			positions = append(positions, record.Position{Source: source.Name, Topic: source.Topic, Clock: clock})
			continue
		}
		if node := Node(now, source.Name); node != nil && node.TopicPattern != "" {
			pattern = node.TopicPattern
		}
		for _, topic := range append(source.Matching(named), placeholder(pattern)) {
			name := subscription.Name(source.Name, topic)
			positions = append(positions, record.Position{Source: name, Topic: topic, Clock: clock})
		}
	}
	return positions
}

// CheckAssumedNames fails if an edit seems to have mixed up the names or topics of sources. It
// needs no brokers and no checkpoint: positions come from AssumedPositions.
func CheckAssumedNames(s *settings.Settings, positions []record.Position) error {
	assumed := *s
	assumed.Graph = &topology.Graph{Sources: slices.Clone(s.Graph.Sources)}
	var plan topology.Plan
	for i := range assumed.Graph.Sources {
		node := &assumed.Graph.Sources[i]
		if node.TopicPattern == "" {
			plan.Sources = append(plan.Sources, topology.Source{Name: node.Name, Topic: node.Topic})
			continue
		}
		node.Topic = placeholder(node.TopicPattern) // so that the source reads its placeholder
		for _, p := range positions {
			if node.Reads(p.Topic) {
				plan.Sources = append(plan.Sources, topology.Source{Name: subscription.Name(node.Name, p.Topic), Topic: p.Topic})
			}
		}
	}
	plan.KeepSourceNames(positions)
	err := CheckNames(&assumed, consent.UnknownID, plan.Sources, positions)
	if renamed, ok := errors.AsType[*consumer.RenamedSourceError](err); ok {
		// A placeholder would mean nothing to the user.
		renamed.Old, renamed.New = subscription.SourceOf(renamed.Old), subscription.SourceOf(renamed.New)
	}
	return err
}
