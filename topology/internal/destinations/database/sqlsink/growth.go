package sqlsink

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/record"
)

// When a topic gains partitions, a key can move to a new partition while its older values are still
// unwritten in the old one. If those were written last, the table would keep an outdated row. So
// the writer of a partition first waits for its predecessors, the partitions from which its keys
// may have come. A change that a predecessor has parked (set aside for a retry) is dropped once
// the key has a newer record in the new partition.

// predecessors returns the ends of the partitions that may hold older values of the keys in the
// partition of p. ends has the end offset of each partition of the topic. While the topic had n
// partitions, those keys were in partition p mod n. Kafka does not tell the earlier counts, so each
// divisor of the present one is assumed. Empty partitions are left out.
func predecessors(p record.Position, ends []int64) (list []record.Position) {
	for n := int32(1); n <= p.Partition; n++ {
		end := p
		end.Partition, end.Offset = p.Partition%n, ends[p.Partition%n]
		if len(ends)%int(n) == 0 && end.Offset > 0 && !slices.Contains(list, end) {
			list = append(list, end)
		}
	}
	return list
}

// reached returns destination.ErrWaiting unless all records before ends are written or parked.
func (o offsets) reached(ctx context.Context, ends []record.Position) error {
	return o.await(ctx, ends, func(at cursor) int64 { return at.taken })
}

// await returns destination.ErrWaiting unless each partition in ends has reached its position
// there. It does not block. offsetOf selects the offset of a cursor to compare. A partition has not
// reached its end if it has no cursor yet, or if its cursor is that of an earlier topic of the same
// name.
func (o offsets) await(ctx context.Context, ends []record.Position, offsetOf func(cursor) int64) error {
	for _, end := range ends {
		stored, err := o.load(ctx, end)
		if err != nil && !errors.Is(err, destination.ErrMoved) {
			return err
		}
		if err != nil || offsetOf(stored) < end.Offset || end.TopicID.Replaces(stored.TopicID) {
			return destination.ErrWaiting
		}
	}
	return nil
}

// inherit reads the changes that the predecessors have parked into w.inherited, once after each
// Resume: w.unread lists the predecessors until then. They must have reached their ends.
func (w *writer) inherit(ctx context.Context, c *conn, t *table) error {
	if len(w.unread) == 0 {
		return nil
	}
	partitions, err := w.sink.parkingPartitions(ctx, c, t)
	if err != nil {
		return err
	}
	partitions = slices.DeleteFunc(partitions, func(p record.Position) bool {
		return !slices.ContainsFunc(w.unread, func(earlier record.Position) bool { return earlier.Partition == p.Partition })
	})

	w.inherited = map[string][]place{}
	err = w.sink.readParked(ctx, c, t, partitions, func(_ offsets, keys *parkedKeys) bool {
		for row, k := range keys.byRow {
			w.inherited[row] = append(w.inherited[row], k.places()...)
		}
		return true
	})
	if err == nil {
		w.unread = nil
	}
	return err
}

// dropInherited unparks the changes that predecessors have for the keys of b. Such a key has moved,
// and a retry would overwrite its newer row.
func (w *writer) dropInherited(ctx context.Context, c *conn, t *table, b destination.Batch) error {
	if err := w.inherit(ctx, c, t); err != nil || len(w.inherited) == 0 {
		return err
	}

	rows := map[string]bool{}
	var changes []place
	for i := range b.Records {
		if row, _ := c.batch.rowOf(t, b.Records[i].Key); w.inherited[row] != nil && !rows[row] {
			rows[row], changes = true, append(changes, w.inherited[row]...)
		}
	}
	if len(rows) == 0 {
		return nil
	}

	stored := w.offsets(c, t)
	err := c.transact(ctx, t, writing, func() error {
		if err := stored.lockPartitions(ctx); err != nil {
			return err
		}
		return stored.unpark(ctx, changes)
	})
	if err != nil {
		return err
	}
	for row := range rows {
		delete(w.inherited, row)
	}
	return nil
}

// checkGrowth refuses a partition count that is not a multiple of the earlier ones. Keys then move
// between partitions in both directions, so no order of the partitions is right. The query takes the
// absolute value of a stored count, because its sign only marks a partition with parked changes.
func (o offsets) checkGrowth(ctx context.Context, p record.Position, partitions int) error {
	rows, err := o.query(ctx, "SELECT abs(partitions) FROM "+o.name()+o.ofTable()+
		" AND topic = $3 AND topic_id = $4 AND $5 % partitions <> 0 LIMIT 1", o.topic, p.TopicID, partitions)
	if err != nil || len(rows) == 0 {
		return err
	}
	return fmt.Errorf("topic %s has %d partitions, expected a multiple of the earlier %s: an old value of a key could "+
		"overwrite a newer one, now and whenever a table is filled from this topic; if the sink had no lag when the "+
		"job last stopped, continue with: UPDATE %s SET partitions = %[2]d WHERE table_name = %[5]s AND topic = %[6]s",
		p.Topic, partitions, rows[0][0], o.shownName(), o.literal(o.of.Table), o.literal(o.topic))
}
