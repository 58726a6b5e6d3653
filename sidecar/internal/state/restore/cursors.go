package restore

import (
	"context"
	"fmt"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/consumer"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/contracts/consent"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
)

// A sink with deliver first writes its results to a topic, and then reads that topic to deliver
// them. Checkpoints store how far it has come in each partition, which is called its cursor. This
// file completes the restored cursors for an attempt, whose sinks and partitions may have changed.

// cursorFinder finds the offsets from which sinks deliver their topics.
type cursorFinder struct {
	settings *settings.Settings
	kafka    *kafka.Cluster
	// outputs has all topics that the job writes, and so the topic of each sink with deliver.
	outputs []checkpoint.Topic
	// restored are the cursors of the base.
	restored []record.Position
}

// find returns a cursor, which is the next offset to deliver, for each partition of each sink with
// deliver. It drops all other cursors. It must run before the attempt writes any result. A new cursor
// can start at the end of its topic, and would otherwise skip results that are yet to be delivered.
func (cf cursorFinder) find(ctx context.Context) ([]record.Position, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, cf.settings.Timeouts.Start, failure.ErrStartTimeout)
	defer cancel()
	var all []record.Position
	for _, sink := range cf.settings.Graph.Delivering() {
		topic := cf.outputs[slices.IndexFunc(cf.outputs, func(t checkpoint.Topic) bool { return t.Topic == sink.Topic })]
		cursors, err := cf.completeCursors(ctx, topic, cf.storedCursors(topic))
		if err != nil {
			return nil, fmt.Errorf("sink %s: find the offsets at which deliver starts: %w", sink.Name, err)
		}
		for _, c := range cursors {
			c.Source = sink.Name
			all = append(all, c)
		}
	}
	return all, nil
}

// storedCursors returns the cursors that the base has in a topic. It returns none if the topic was
// recreated and that is accepted.
func (cf cursorFinder) storedCursors(t checkpoint.Topic) (cursors []record.Position) {
	for _, c := range cf.restored {
		if c.Topic != t.Topic {
			continue
		}
		// The cursor is valid if the topic is still the same one and has its partition. Without
		// --accept-loss, an invalid cursor is passed on unchanged, and keeps its old topic ID. The
		// consumer that delivers the topic then refuses it, so that the loss is reported.
		if !t.ID.Replaces(c.TopicID) && int(c.Partition) < t.Partitions {
			c.TopicID = t.ID // the cursor may be from before the brokers reported IDs
		} else if cf.settings.AcceptsLoss(lossOf(c, t)) {
			cf.settings.Logger.Warn("discarding the deliver cursors of a recreated topic because of --accept-loss",
				"topic", t.Topic)
			return nil
		}
		cursors = append(cursors, c)
	}
	return cursors
}

// lossOf returns the value of --accept-loss for a cursor that does not fit its topic.
func lossOf(c record.Position, t checkpoint.Topic) string {
	if t.ID.Replaces(c.TopicID) {
		return consent.Replaced(t.Topic, t.ID)
	}
	return (&consumer.RecreatedError{Source: t.Topic, Partition: c.Partition, At: c}).Loss()
}

// completeCursors adds a cursor for each partition that has none. A partition that was added since
// the checkpoint starts at its beginning. A topic without cursors starts at its high watermarks:
// the last stable offset could be before earlier results whose commit marker is still in flight.
func (cf cursorFinder) completeCursors(
	ctx context.Context, t checkpoint.Topic, cursors []record.Position,
) ([]record.Position, error) {
	var missing []kafka.TopicPartition
	for p := range int32(t.Partitions) { //nolint:gosec // the number of partitions fits
		if !slices.ContainsFunc(cursors, func(c record.Position) bool { return c.Partition == p }) {
			missing = append(missing, kafka.TopicPartition{Topic: t.Topic, Partition: p})
		}
	}
	if len(missing) == 0 {
		return cursors, nil
	}
	at := kafka.Earliest
	if len(cursors) == 0 {
		at = kafka.Latest
		cf.settings.Logger.Info("deliver starts at the end of the topic; earlier records are not delivered",
			"topic", t.Topic)
	}
	offsets, err := cf.kafka.ListOffsets(ctx, missing, at, kafka.ReadUncommitted)
	for _, tp := range missing {
		cursors = append(cursors, record.Position{
			Topic: t.Topic, TopicID: t.ID, Partition: tp.Partition, Offset: offsets[tp], LeaderEpoch: -1,
		})
	}
	return cursors, err
}
