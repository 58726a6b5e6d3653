package sqlsink

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/record"
)

// A writer does not take its position from a checkpoint. It reads it from the table weir_offsets,
// which changes in the same transactions as the rows. This file loads that position at a start and
// after a failure, and creates it for a partition that has none.

// Resume implements destination.Resumer. It returns the position from which the partition is to be
// read. first is where to begin if none is stored, and ends has the high watermark of each partition.
func (w *writer) Resume(ctx context.Context, first record.Position, ends []int64) (record.Position, error) {
	w.partitions, w.after, w.inherited = len(ends), nil, nil
	w.orphans = orphanWait{}
	w.parking = parking{keys: newParkedKeys(first.Partition), changed: time.Now()}
	err := w.sink.noteDelivery(ctx, first, func(delivered bool) error {
		return w.sink.use(ctx, ctx, func(ctx context.Context, c *conn) error { return w.resume(ctx, c, first, delivered) })
	})
	if err != nil {
		return first, err
	}

	isRecreated := first.TopicID.Replaces(w.stored.TopicID)
	// If the topic has gained partitions, older values of this partition's keys may be in other
	// partitions; see growth.go. w.unread lists those. The order matters only to a table with a key.
	if w.sink.target.NeedsKeyOrder() {
		w.unread = predecessors(first, ends)
	}
	// Only the first write of a partition must wait for those partitions (w.after). If the stored
	// offset has advanced within this topic, a writer has waited already.
	if w.stored.taken <= first.Offset || isRecreated {
		w.after = w.unread
	}
	// Parked changes are read back from the topic. A recreated topic no longer has them.
	if w.stored.parks && !isRecreated {
		return w.resumeParked(ends[first.Partition])
	}
	return w.stored.Position, nil
}

// resume loads the offset of the partition, and notes or checks whether the records of the topic
// leave existing rows alone. delivered is true if the job has appended this topic to a table before;
// see copied.go.
func (w *writer) resume(ctx context.Context, c *conn, first record.Position, delivered bool) error {
	t, err := w.sink.describe(ctx, c, time.Now().Add(-maxTableAge))
	if err != nil {
		return err
	}
	if t.target.RunsStatement() {
		if err := w.sink.checkNoneParked(ctx, c, t); err != nil {
			return err
		}
	}
	if err := w.loadOrStart(ctx, c, t, first, delivered); err != nil {
		return err
	}
	if t.target.KeepsRows || t.target.RunsStatement() {
		return w.offsets(c, t).markKept(ctx, first, w.partitions)
	}
	return w.offsets(c, t).checkNotKept(ctx, t)
}

// loadOrStart loads the stored offset of the partition into w. If there is none, it stores first as
// that offset.
func (w *writer) loadOrStart(ctx context.Context, c *conn, t *table, first record.Position, delivered bool) error {
	// Topics of one name in several Kafka clusters may write the same table, and each needs its own
	// offsets. The optional table weir_clusters tells them apart; see clusters.go.
	knowsClusters, err := w.sink.recordCluster(ctx, c, t, first.TopicID)
	if err != nil {
		return err
	}

	if err := w.load(ctx, c, t, first, knowsClusters); !errors.Is(err, destination.ErrMoved) {
		return err
	}
	// The partition has no offset, so it is written from its start. That would duplicate rows if
	// the table is a copy of one that the sink has filled.
	if err := w.checkUnknownRows(ctx, c, t, first, delivered); err != nil {
		return err
	}

	// Transactions of the kind "starting" run one at a time. The load is repeated inside, so that the
	// writers of two Kafka clusters cannot store their offsets under the same topic name.
	return c.transact(ctx, t, starting, func() error {
		if err := w.load(ctx, c, t, first, knowsClusters); !errors.Is(err, destination.ErrMoved) {
			return err
		}

		stored := w.offsets(c, t)
		if w.stored, err = stored.start(ctx, first, w.partitions); err != nil {
			return err
		}
		// All records are written again, so a redrive must not repeat those that were rejected earlier.
		return retireRejects(ctx, c, t, stored.topic, first)
	})
}

// load reads the partition's cursor and the offsets of its parked changes into w. It returns
// destination.ErrMoved if the partition has no offset.
//
// It first finds the name under which weir_offsets has the topic. That can differ from the name in
// Kafka if several Kafka clusters have a topic of that name. knowsClusters is true if the sink can
// use the table weir_clusters.
func (w *writer) load(ctx context.Context, c *conn, t *table, first record.Position, knowsClusters bool) error {
	topic, err := w.offsets(c, t).knownTopic(ctx, first)
	if err == nil && topic == "" && knowsClusters {
		topic, err = w.sink.chooseTopic(ctx, w.offsets(c, t), first)
	}
	if err != nil {
		return err
	}
	w.topic = cmp.Or(topic, first.Topic)

	if t.target.NeedsKeyOrder() {
		if err := w.offsets(c, t).checkGrowth(ctx, first, w.partitions); err != nil {
			return err
		}
	}

	w.stored, w.parking.stored, err = w.offsets(c, t).parkedOffsets(ctx, first)
	return err
}
