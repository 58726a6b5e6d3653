package queue

import (
	"bytes"
	"maps"
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/step"
)

// This file gives stored items the earliest possible time, so that they leave the queue before all
// others. It works in parts, because a queue may be much larger than memory.
//
// An item's "order" is the bytes that the caller of Push gave it to sort it among the items with
// the same time and key.

// moveBytes bounds the items that one call of MoveToFront moves, apart from one for each key group.
const moveBytes = 4 << 20

// MoveToFront gives the time record.Beginning to the items whose time is in [from, to), and for
// which selects(order) is true. Each gets reorder(order) as its new order. The items of one key are
// passed to reorder in the sequence that they had before.
//
// One call moves only about moveBytes. The result rest is the time at which the next call must
// begin. If rest == to, no such item is left.
func (q *Queue) MoveToFront(
	from, to int64, selects func(order []byte) bool, reorder func(order []byte) []byte,
) (rest int64, err error) {
	groups, err := q.storeAll()
	if err != nil {
		return from, err
	}

	rest = to
	for _, group := range groups {
		var items []Item
		room := int64(moveBytes / len(groups))
		err := q.scan(group, from, to, selects, func(it Item) (bool, error) {
			if room <= 0 {
				rest = min(rest, it.Time)
				return false, nil
			}
			it.sort, it.Value = bytes.Clone(it.sort), bytes.Clone(it.Value)
			items = append(items, it)
			room -= it.size()
			return true, nil
		})
		for i := 0; i < len(items) && err == nil; i++ {
			err = q.move(items[i], reorder)
		}
		if err != nil {
			return from, step.Fatal(err)
		}
	}
	return rest, q.readHeads()
}

// Visit calls visit for each item whose time is after record.Beginning, and for which
// selects(order) is true. The items of a key come in the sequence in which they would leave. Visit
// reads the whole queue, and removes nothing.
func (q *Queue) Visit(selects func(order []byte) bool, visit func(Item) error) error {
	groups, err := q.storeAll()
	for i := 0; i < len(groups) && err == nil; i++ {
		err = q.scan(groups[i], record.Beginning+1, record.EndOfTime, selects, func(it Item) (bool, error) {
			return true, visit(it)
		})
	}
	return step.Fatal(err)
}

// storeAll moves all items to the trees, and returns the key groups that have any.
func (q *Queue) storeAll() ([]record.KeyGroup, error) {
	for !q.Ready() {
		if err := q.Absorb(); err != nil {
			return nil, err
		}
	}
	err := q.Flush()
	return slices.Sorted(maps.Keys(q.summaries)), err
}

// scan visits the selected items of a tree in [from, to), while visit returns true.
func (q *Queue) scan(
	group record.KeyGroup, from, to int64, selects func([]byte) bool, visit func(Item) (bool, error),
) error {
	return q.treeOf(group).Scan(record.AppendTime(nil, from), func(e btree.Entry) (bool, error) {
		it, err := itemOf(group, e)
		if err != nil || it.Time >= to {
			return false, err
		}
		if _, order := it.Parts(); !selects(order) {
			return true, nil
		}
		return visit(it)
	})
}

// move replaces a stored item by one at record.Beginning.
func (q *Queue) move(it Item, reorder func([]byte) []byte) error {
	if err := q.treeOf(it.Group).Delete(it.sort); err != nil {
		return err
	}
	s := q.summaries[it.Group]
	s.bytes -= min(s.bytes, uint64(it.size()))
	q.summaries[it.Group], q.dirty[it.Group], q.bytes = s, true, q.bytes-it.size()
	key, order := it.Parts()
	return q.Push(record.Beginning, it.Group, key, reorder(order), it.Value)
}

// readHeads reads the first item of every tree again.
func (q *Queue) readHeads() error {
	q.heads = sorter{}
	for group := range q.summaries {
		if err := q.readHead(group); err != nil {
			return err
		}
	}
	return nil
}

// Sequenced reports whether the order of an item may contain a number from the counter
// Queue.Sequence.
func (q *Queue) Sequenced() bool { return q.sequence > 0 }

// ResetSequence sets that counter back to zero. The caller must know that no item contains such a
// number any more. The next Flush stores the reset.
func (q *Queue) ResetSequence() {
	q.sequence = 0
	for group := range q.summaries {
		q.dirty[group] = true
	}
}
