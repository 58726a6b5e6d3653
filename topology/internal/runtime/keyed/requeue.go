package keyed

import (
	"github.com/weirstream/weir/topology/internal/runtime/queue"
	"github.com/weirstream/weir/topology/verb"
)

// An edit can change how waiting records must be sorted, by giving their source another clock or
// the operator another sort key. This file moves the records of a stored queue during the restore.

// Resort appends the order that a queued record gets under the new sort key. value is the record's
// value, or nil for a tombstone. stored is its old order without the first byte, the class
// (stored.go): the old result of Options.SortKey, followed by the origin and the sequence number,
// which must stay at the end.
type Resort func(dst, stored, value []byte) ([]byte, error)

// Requeuing gives the records of a stored queue other places.
type Requeuing struct {
	// Carries is true if the edit changes where the times come from, so that the records of a
	// backlog become carried; see carried.go.
	Carries bool
	// Resort, if set, applies to the records that wait for the watermark.
	Resort Resort
}

// Regrouper returns the converter that a restore runs over the entries of the state table
// QueueTable. It applies q to each record, and files the items under the given number of key
// groups.
func (q Requeuing) Regrouper(groups int) verb.Regrouper {
	return queue.NewRescheduler(queueTable, groups, q.move)
}

// move changes the time or the order of a queued record, and leaves timers alone. A queue has two
// kinds of record. Held records and those of a backlog are ordered by arrival (hasArrivalOrder),
// and only q.Carries applies to them. The others wait for the watermark, and only q.Resort applies
// to them.
func (q Requeuing) move(it *queue.Item) error {
	_, order := it.Parts()
	if !isRecord(order) {
		return nil
	}
	r, err := queuedRecord(it, nil)
	if err != nil {
		return err
	}

	switch held := hasArrivalOrder(order); {
	case held && q.Carries:
		carry(it, &r)
	case !held && q.Resort != nil:
		if order, err = q.Resort([]byte{recordClass}, order[1:], r.Value); err != nil {
			return err
		}
		it.SetOrder(order)
	}
	return nil
}
