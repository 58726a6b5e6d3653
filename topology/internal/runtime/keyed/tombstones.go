package keyed

import (
	"bytes"
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/queue"
)

// Suppose that a key has a value and a tombstone with the same due time. Their order decides
// whether a compacted topic ends with the row, so Options.SortKey must not change it. But a
// tombstone has no fields from which to compute a sort key. With Options.PassesTombstones, it
// therefore takes the sort key of the value that the handler passes, and the origins order the two.
//
// That value is known only once the watermark has passed. So the tombstones are queued before the
// values of their key and due time. They leave the queue first, and wait in memory while the
// handler gets the values. In this file, records are tied if they have the same key and due time.

// tombstoneSortKey is the sort key of a queued tombstone. The sort key of a value never begins with
// a zero byte. The second byte is not 0, because of hasArrivalOrder. It is not 1 either: state
// before plan version 4 has queued tombstones without a sort key, and an origin from those can
// begin with a key whose zero bytes are escaped as 0 1.
const tombstoneSortKey = "\x00\x02"

// maxTiedTombstones limits the tombstones that wait in memory. If more are tied, the earliest pass
// before the value. The last one still has its place, so the key ends in the right state.
const maxTiedTombstones = partItems / 4

// placesTombstones reports whether the operator queues its tombstones under tombstoneSortKey.
func (o *Operator) placesTombstones() bool { return o.opts.PassesTombstones && o.opts.SortKey != nil }

// hasTombstoneSortKey reports whether an item was queued under tombstoneSortKey.
func hasTombstoneSortKey(it *queue.Item) bool {
	_, order := it.Parts()
	return isRecord(order) && bytes.HasPrefix(order[1:], []byte(tombstoneSortKey))
}

// WithTombstones extends r to the tombstones of an operator with Options.PassesTombstones. sorts
// tells whether the operator has a sort key after the edit. Only then do they get tombstoneSortKey.
func (r Resort) WithTombstones(sorts bool) Resort {
	return func(dst, stored, value []byte) ([]byte, error) {
		if value != nil {
			return r(dst, stored, value)
		}
		if sorts {
			dst = append(dst, tombstoneSortKey...)
		}
		return append(dst, bytes.TrimPrefix(stored, []byte(tombstoneSortKey))...), nil
	}
}

// fireTied handles the tombstone first, which has left the queue, and the tied records up to the
// value that passes. It counts those records in *fired. If the part is full before a value has
// passed, the tombstones return to the queue.
func (o *Operator) fireTied(first queue.Item, fired *int) error {
	tombstones := []queue.Item{first}
	for range partItems {
		it, err := o.popTied(&first)
		if err != nil {
			return err
		}
		if it == nil {
			return o.fireTombstones(tombstones, []byte{recordClass})
		}
		*fired++

		if !hasTombstoneSortKey(it) {
			if passed, err := o.fireValue(it, tombstones); passed || err != nil {
				return err
			}
			continue
		}
		tombstones = append(tombstones, *it)
		if len(tombstones) > maxTiedTombstones {
			if err := o.fireAtItsTime(&tombstones[0]); err != nil {
				return err
			}
			tombstones = tombstones[1:]
		}
	}
	return o.pushBack(tombstones)
}

// popTied takes the next item from the queue if it is a record that is tied with the given one.
// Otherwise it returns nil.
func (o *Operator) popTied(with *queue.Item) (*queue.Item, error) {
	if o.queue.Next() != with.Time {
		return nil, nil
	}
	next, err := o.queue.Peek()
	if err != nil {
		return nil, err
	}
	key, _ := with.Parts()
	if nextKey, order := next.Parts(); isTimer(order) || !bytes.Equal(nextKey, key) {
		return nil, nil
	}
	return o.due.pop(o.queue, with.Time+1)
}

// fireValue handles a value that is tied with the tombstones, and reports whether it has passed. If
// so, it handles the tombstones too, and moves the value's result to its place among theirs.
func (o *Operator) fireValue(it *queue.Item, tombstones []queue.Item) (passed bool, err error) {
	from := len(o.out)
	if err := o.fireAtItsTime(it); err != nil || len(o.out) == from {
		return false, err
	}
	// The order does not tell where its sort key ends, so that key is computed again. This can fail
	// only if an edit has converted the queued record, which is no reason to stop the job.
	prefix, err := o.opts.SortKey([]byte{recordClass}, &o.stored)
	if err != nil {
		prefix = []byte{recordClass}
	}
	if err := o.fireTombstones(tombstones, prefix); err != nil {
		return false, err
	}

	_, order := it.Parts()
	for i := 0; i < len(tombstones) && from+1 < len(o.out); i++ {
		if _, other := tombstones[i].Parts(); bytes.Compare(other, order) > 0 {
			break
		}
		o.out[from], o.out[from+1] = o.out[from+1], o.out[from]
		from++
	}
	return true, nil
}

// fireTombstones handles the tombstones, after it has replaced the class and the sort key in their
// orders with prefix. The origin of a result contains that order, so an operator downstream that
// sorts the results keeps each tombstone in its place.
func (o *Operator) fireTombstones(tombstones []queue.Item, prefix []byte) error {
	for i := range tombstones {
		it := &tombstones[i]
		_, order := it.Parts()
		it.SetOrder(slices.Concat(prefix, order[1+len(tombstoneSortKey):]))
		if err := o.fireAtItsTime(it); err != nil {
			return err
		}
	}
	return nil
}

func (o *Operator) fireAtItsTime(it *queue.Item) error {
	o.call.Time, o.call.due = it.Time, record.NoTime
	return o.fire(it)
}

// pushBack returns items that the handler has not seen to the queue.
func (o *Operator) pushBack(items []queue.Item) error {
	for i := range items {
		it := &items[i]
		key, order := it.Parts()
		if err := o.queue.Push(it.Time, it.Group, key, order, it.Value); err != nil {
			return err
		}
	}
	return nil
}
