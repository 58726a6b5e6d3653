package stored

import (
	"context"
	"maps"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/topics/outputs"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// An edit of a sink can harm the results that are in its topic already. If the topic loses its
// destination, as when a renamed table gets another default topic, nobody delivers its backlog. If
// the sink gets other keys, the rows under the former ones stay for good. This file turns both into
// losses for CheckLoss, but only if the topic has such records.

// SinkCheck compares the sinks of a pipeline with those of the job's last checkpoint. It contacts
// the brokers only after such an edit.
type SinkCheck struct {
	Settings *settings.Settings
	Catalog  *checkpoint.Catalog
	// Last is nil in a new job.
	Last *checkpoint.Manifest
	// IsFenced is true in an attempt, and false beside a job that may be running.
	IsFenced bool
}

// Edit returns the transitions of the sinks for a start that is no repair. cursors are those of
// services, and list has the transitions of the operators.
func (k SinkCheck) Edit(
	ctx context.Context, cursors []record.Position, list []topology.Transition,
) ([]topology.Transition, error) {
	deliveries, err := k.Deliveries(ctx, cursors)
	if err != nil || k.Last == nil {
		return deliveries, err
	}
	rekeyed := RekeyedTopics(k.Last.Sinks.KeyForms, k.Settings.Graph, list)
	withRows, err := k.withRecords(ctx, startsOf(k.Last.Outputs, rekeyed))
	return append(deliveries, FormerKeys(withRows)...), err
}

// Deliveries returns what happens to the delivery of each topic. That is all that a repair needs,
// because it deletes the rows under former keys.
func (k SinkCheck) Deliveries(ctx context.Context, cursors []record.Position) ([]topology.Transition, error) {
	var continuing, ending []record.Position
	delivering := k.Settings.Graph.Delivering()
	for _, c := range cursors {
		if slices.ContainsFunc(delivering, func(s *topology.SinkNode) bool { return s.Topic == c.Topic }) {
			continuing = append(continuing, c)
		} else {
			ending = append(ending, c)
		}
	}
	removed, err := k.removedDestinations(ctx)
	if err != nil {
		return nil, err
	}

	ending = append(ending, removed...)
	waiting, err := k.withRecords(ctx, ending)
	list := CursorTransitions(k.Settings, continuing)
	for _, topic := range waiting {
		list = append(list, lostDelivery(topic))
	}
	return list, err
}

// removedDestinations returns the cursors of the destinations that store their own, and that the
// pipeline lacks.
func (k SinkCheck) removedDestinations(ctx context.Context) ([]record.Position, error) {
	if k.Last == nil {
		return nil, nil
	}
	if k.Last.Era == (checkpoint.Era{}) {
		return k.removedSinceEarlierRelease(ctx)
	}
	now := DestinationTopics(k.Settings.Graph)
	removed := slices.DeleteFunc(slices.Clone(k.Last.Sinks.Delivered), func(c record.Position) bool {
		return slices.Contains(now, c.Topic)
	})
	if len(removed) == 0 {
		return nil, nil
	}
	return outputs.AdvancedCursors(ctx, k.Catalog, removed)
}

// removedSinceEarlierRelease is for a checkpoint without those cursors, so each record counts as
// undelivered. A note may outlast its destination, and therefore counts only if the edit removes the
// topic too.
func (k SinkCheck) removedSinceEarlierRelease(ctx context.Context) ([]record.Position, error) {
	written := k.Settings.Written()
	removed := slices.DeleteFunc(slices.Clone(k.Last.Outputs), func(t checkpoint.Topic) bool {
		return slices.Contains(written, t.Topic)
	})
	if len(removed) == 0 {
		return nil, nil
	}
	noted, err := k.Catalog.Notes(DestinationNotes).Texts(ctx)
	return startsOf(removed, noted), err
}

func (k SinkCheck) withRecords(ctx context.Context, cursors []record.Position) ([]string, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, k.Settings.Timeouts.Start, failure.ErrStartTimeout)
	defer cancel()
	return outputs.BacklogFinder{Kafka: k.Settings.Kafka, IsFenced: k.IsFenced}.Topics(ctx, cursors)
}

// startsOf returns the beginning of each partition of the outputs that have one of the names.
func startsOf(outputs []checkpoint.Topic, names []string) (starts []record.Position) {
	for _, t := range outputs {
		for p := int32(0); int(p) < t.Partitions && slices.Contains(names, t.Topic); p++ {
			starts = append(starts, record.Position{Topic: t.Topic, TopicID: t.ID, Partition: p, LeaderEpoch: -1})
		}
	}
	return starts
}

// RekeyedTopics returns the upsert topics whose rows get other keys in g. before is the result of
// topology.KeyForms for the former pipeline.
func RekeyedTopics(before map[string]string, g *topology.Graph, list []topology.Transition) []string {
	rekeyed := map[string]bool{}
	for topic, form := range topology.KeyForms(g) {
		if was, known := before[topic]; known && was != form {
			rekeyed[topic] = true
		}
	}
	for _, t := range list {
		for _, c := range t.Changes {
			i := slices.IndexFunc(g.Sinks, func(s topology.SinkNode) bool { return s.Name == c.Operator })
			if c.Rekeys && i >= 0 {
				rekeyed[g.Sinks[i].Topic] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(rekeyed))
}

// FormerKeys returns the loss of each topic's keys. It is called keys:TOPIC, which is not a valid
// name for an operator.
func FormerKeys(topics []string) (list []topology.Transition) {
	for _, topic := range topics {
		name := "keys:" + topic
		list = append(list, topology.Transition{
			To: name, Remedy: "deploy it with weir rebuild, which deletes the former keys; or write to a new topic",
			Changes: []topology.Change{{
				Operator: name, Fate: verb.Incompatible, Loses: true,
				Reason: "the keys of the topic change, so each of its rows would also stay under its former key",
			}},
		})
	}
	return list
}

// SinksAfter returns the facts about the sinks with which an attempt starts. written are its topics
// with their written partitions. last may be nil.
func SinksAfter(g *topology.Graph, written []checkpoint.Topic, last *checkpoint.Manifest) checkpoint.Sinks {
	sinks := checkpoint.Sinks{Delivered: startsOf(written, DestinationTopics(g)), KeyForms: topology.KeyForms(g)}
	for i := 0; last != nil && i < len(sinks.Delivered); i++ {
		sinks.Delivered[i], _ = outputs.FindCursor(last.Sinks.Delivered, sinks.Delivered[i])
	}
	if last != nil {
		sinks.Cuts = last.Sinks.Cuts
	}
	return sinks
}

// AbandonsRecords reports whether records that are written to a topic now would never reach the
// destination that it had at the checkpoint last, and --drop-state does not accept that.
func AbandonsRecords(s *settings.Settings, from State, last *checkpoint.Manifest, topic string) bool {
	inTopic := func(c record.Position) bool { return c.Topic == topic }
	return last != nil && slices.ContainsFunc(slices.Concat(last.Cursors, last.Sinks.Delivered), inTopic) &&
		!slices.Contains(consented(s, from).Restore.DropState, DeliveryOf(topic))
}
