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

// Resume implements destination.Resumer.
func (w *writer) Resume(ctx context.Context, first record.Position, ends []int64) (record.Position, error) {
	w.partitions, w.after, w.inherited = len(ends), nil, nil
	w.parking = parking{keys: newParkedKeys(first.Partition), changed: time.Now()}
	err := w.sink.noteDelivery(ctx, first, func(delivered bool) error {
		return w.sink.use(ctx, ctx, func(ctx context.Context, c *conn) error { return w.resume(ctx, c, first, delivered) })
	})
	if err != nil {
		return first, err
	}

	isRecreated := first.TopicID.Replaces(w.stored.TopicID)
	if len(w.sink.target.Key) > 0 {
		w.unread = predecessors(first, ends)
	}
	if w.stored.taken <= first.Offset || isRecreated {
		w.after = w.unread
	}
	if w.stored.parks && !isRecreated {
		return w.resumeParked(ends[first.Partition])
	}
	return w.stored.Position, nil
}

func (w *writer) resume(ctx context.Context, c *conn, first record.Position, delivered bool) error {
	t, err := w.sink.describe(ctx, c, time.Now().Add(-maxTableAge))
	if err != nil {
		return err
	}

	knowsClusters, err := w.sink.recordCluster(ctx, c, t, first.TopicID)
	if err != nil {
		return err
	}

	if err := w.load(ctx, c, t, first, knowsClusters); !errors.Is(err, destination.ErrMoved) {
		return err
	}
	if err := w.checkUnknownRows(ctx, c, t, first, delivered); err != nil {
		return err
	}

	// The transaction keeps two clusters from choosing the same name.
	return c.transact(ctx, t, starting, func() error {
		if err := w.load(ctx, c, t, first, knowsClusters); !errors.Is(err, destination.ErrMoved) {
			return err
		}

		stored := w.offsets(c, t)
		if w.stored, err = stored.start(ctx, first, w.partitions); err != nil {
			return err
		}
		return retireRejects(ctx, c, t, stored.topic, first)
	})
}

// load sets w.topic, w.stored and the offsets of the parked changes. It returns destination.ErrMoved if
// the partition has no offset.
func (w *writer) load(ctx context.Context, c *conn, t *table, first record.Position, knowsClusters bool) error {
	topic, err := w.offsets(c, t).knownTopic(ctx, first)
	if err == nil && topic == "" && knowsClusters {
		topic, err = w.sink.chooseTopic(ctx, w.offsets(c, t), first)
	}
	if err != nil {
		return err
	}
	w.topic = cmp.Or(topic, first.Topic)

	if len(t.key) > 0 {
		if err := w.offsets(c, t).checkGrowth(ctx, first, w.partitions); err != nil {
			return err
		}
	}

	w.stored, w.parking.stored, err = w.offsets(c, t).parkedOffsets(ctx, first)
	return err
}
