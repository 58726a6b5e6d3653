package keyed

import (
	"github.com/weirstream/weir/topology/internal/runtime/queue"
	"github.com/weirstream/weir/topology/verb"
)

// An edit can change how waiting records must be sorted, by giving their source another clock or
// the operator another sort key. This file moves the records of a stored queue during the restore.

// Resort appends the new order of a record with the given value. stored is its former result of
// Options.SortKey, followed by bytes that must stay at the end.
type Resort func(dst, stored, value []byte) ([]byte, error)

// Requeuing gives the records of a stored queue other places.
type Requeuing struct {
	// Carries is true if the records of a backlog go over to another clock.
	Carries bool
	// Resort, if set, applies to the records that wait for the watermark.
	Resort Resort
}

// Regrouper returns the Regrouper for QueueTable.
func (q Requeuing) Regrouper(groups int) verb.Regrouper {
	return queue.NewRescheduler(queueTable, groups, q.move)
}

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
	case !held && q.Resort != nil && r.Value != nil: // a tombstone has no sort key
		if order, err = q.Resort([]byte{recordClass}, order[1:], r.Value); err != nil {
			return err
		}
		it.SetOrder(order)
	}
	return nil
}
