package stage

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/queue"
	"github.com/weirstream/weir/topology/verb"
)

// After a topic has gained partitions, a key's tombstone can be in a new partition, and its row in
// the former one. A job with a backlog may read the tombstone hours before the row, and may restart
// in between. Kafka does not tell whether a topic has grown.
//
// The table of a source therefore keeps the entry of each deleted key, whose version rejects the
// older row. That row was in Kafka when the job read the tombstone. So the entry is removed once all
// partitions have been read up to the ends that they had at that time, which record.Front.Reached
// tells. That takes seconds in a job that keeps up, and otherwise lasts as long as the backlog.

// deletedTable is a queue with the deleted keys, each at the time storedRow.keptFor.
const deletedTable = "deleted"

// reachMargin is added to the time at which a tombstone was read, in milliseconds. It allows for the
// clocks of other instances, and for the age of an end offset when the job learns it.
const reachMargin = 10_000

// releaseKeys is the most entries that one call of Advance removes. It is above the size of a batch,
// so that the queue shrinks while tombstones arrive.
const releaseKeys = 4096

// keptDeletions tracks when the deleted keys of a source may leave the state.
type keptDeletions struct {
	ctx   *verb.Context
	queue *queue.Queue
	// applied is a time at which Kafka had no record that the stage has yet to apply. It lags behind
	// Front.Reached while records wait in the stage for the watermark. It becomes goal.reached once
	// the records that are due up to goal.due have left.
	applied int64
	goal    struct{ reached, due int64 }
}

func openKeptDeletions(ctx *verb.Context) (*keptDeletions, error) {
	q, err := queue.Open(ctx, deletedTable)
	return &keptDeletions{ctx: ctx, queue: q}, err
}

// follow raises k.applied towards reached, as far as the records that wait in o allow.
func (k *keptDeletions) follow(o *keyed.Operator, reached int64) (err error) {
	for k.applied < reached {
		if k.goal.reached <= k.applied {
			if k.goal.due, err = o.LastDue(); err != nil {
				return err
			}
			k.goal.reached = reached
		}
		if !o.HasHandled(k.goal.due) {
			break
		}
		k.applied = k.goal.reached
	}
	return nil
}

// drop removes the entry of a deleted key for which no timer is needed. In the table of a source, it
// only schedules the removal.
func (h *rows) drop(c *keyed.Call, s *storedRow) error {
	k := h.kept
	if k == nil || s.version == noVersion {
		return h.table.Delete(c.Group, c.Key)
	}

	// Whole seconds let a Debezium delete and its tombstone share one item of the queue.
	at := k.ctx.Now().Unix()*1000 + 1000 + reachMargin
	if s.keptFor != at {
		s.keptFor = at
		if err := k.queue.Push(at, c.Group, c.Key, nil, nil); err != nil {
			return err
		}
	}
	return h.save(c, s)
}

// releaseDeletions removes a part of the deleted keys that no unread record can bring back, and
// returns how much work it has done. b gets the memory of the queue's items.
func (o *rowsOperator) releaseDeletions(reached int64, b *record.Batch) (work int, err error) {
	k := o.handler.kept
	switch {
	case !k.queue.Ready():
		return 1, k.queue.Absorb()
	case k.queue.Next() >= reached:
		return 0, nil
	}

	err = k.follow(o.Operator, reached)
	for ; err == nil && work < releaseKeys && k.queue.Next() < k.applied; work++ {
		err = o.handler.releaseFirst()
	}
	if work > 0 {
		k.queue.Recycle(b)
	}
	return work, err
}

// releaseFirst takes the first key from the queue, and removes its entry unless the key has changed
// since it was queued.
func (h *rows) releaseFirst() error {
	it, err := h.kept.queue.Pop()
	if err != nil {
		return err
	}
	key, _ := it.Parts()
	s, err := h.load(it.Group, key)
	if err != nil || s.keptFor != it.Time {
		return err
	}
	return h.table.Delete(it.Group, key)
}
