package restore

import (
	"context"
	"fmt"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
	"github.com/weirstream/weir/topology"
)

// checkLoss is stored.CheckLoss for the operators in list and the cursors of the base. It also
// warns of added sources whose history is late, and of readers that miss or repeat records.
func (a *attempt) checkLoss(from stored.State, list []topology.Transition) error {
	for _, late := range stored.LateHistory(a.continuing, from, list) {
		a.Settings.Logger.Warn("the history of an added input is late", "source", late.Operator, "detail", late.Reason)
	}
	for _, c := range stored.Rewired(a.continuing, from, list) {
		a.Settings.Logger.Warn("a rewired reader misses or repeats records", "reader", c.Operator, "detail", c.Reason)
	}
	if work := topology.BackfillOf(list); work != nil {
		a.Settings.Logger.Info("computing new and changed readers from stored tables", "tables", work.Tables,
			"operators", work.Readers)
	}
	for _, t := range list {
		for _, c := range t.Changes {
			if c.Warning {
				a.Settings.Logger.Warn("a change misses or repeats results", "operator", c.Operator, "detail", c.Reason)
			}
		}
	}
	// The nulls come first. A suggestion of --drop-state alone would also drop the rows that lack a field.
	if err := stored.CheckNulls(a.continuing, from, list); err != nil {
		return err
	}
	return stored.CheckLoss(a.continuing, from,
		slices.Concat(list, stored.CursorTransitions(a.Settings, a.point.Base.Cursors)))
}

// placeCursors gives each partition of each sink that delivers a cursor, and drops all others. It
// runs before the attempt writes. So the checkpoint that commits a result also holds a cursor that
// is not after that result.
func (a *attempt) placeCursors(ctx context.Context) error {
	ctx, cancel := context.WithTimeoutCause(ctx, a.Settings.Timeouts.Start, failure.ErrStartTimeout)
	defer cancel()
	var all []record.Position
	for _, sink := range a.Settings.Graph.Delivering() {
		topic := a.outputs[slices.IndexFunc(a.outputs, func(t checkpoint.Topic) bool { return t.Topic == sink.Topic })]
		cursors, err := a.completeCursors(ctx, topic, a.storedCursors(topic))
		if err != nil {
			return fmt.Errorf("sink %s: find the offsets at which deliver starts: %w", sink.Name, err)
		}
		for _, c := range cursors {
			c.Source = sink.Name
			all = append(all, c)
		}
	}
	a.point.Base.Cursors = all
	return nil
}

// storedCursors returns the cursors that the base has in a topic. It returns none if the topic was
// recreated and that is accepted.
func (a *attempt) storedCursors(t checkpoint.Topic) (cursors []record.Position) {
	for _, c := range a.point.Base.Cursors {
		if c.Topic != t.Topic {
			continue
		}
		if !t.ID.Replaces(c.TopicID) && int(c.Partition) < t.Partitions {
			c.TopicID = t.ID // the cursor may be from before the brokers reported IDs
		} else if settings.AcceptsLoss(a.Settings, t.Topic) {
			a.Settings.Logger.Warn("discarding the deliver cursors of a recreated topic because of --accept-loss",
				"topic", t.Topic)
			return nil
		}
		cursors = append(cursors, c)
	}
	return cursors
}

// completeCursors adds a cursor for each partition that has none. A partition that was added since
// the checkpoint starts at its beginning. A topic without cursors starts at its high watermarks:
// the last stable offset could be before earlier results whose commit marker is still in flight.
func (a *attempt) completeCursors(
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
		a.Settings.Logger.Info("deliver starts at the end of the topic; earlier records are not delivered", "topic", t.Topic)
	}
	offsets, err := a.Kafka.ListOffsets(ctx, missing, at, kafka.ReadUncommitted)
	for _, tp := range missing {
		cursors = append(cursors, record.Position{
			Topic: t.Topic, TopicID: t.ID, Partition: tp.Partition, Offset: offsets[tp], LeaderEpoch: -1,
		})
	}
	return cursors, err
}
