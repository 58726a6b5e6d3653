package queue

import (
	"bytes"
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/verb"
)

// rescheduler edits the items of a stored queue during a restore. A new time changes the place of
// an item in its tree, so the items go to inboxes, as with the regrouper of table.go.
type rescheduler struct {
	regrouper
	edit func(*Item) error
}

// NewRescheduler returns a Regrouper that passes each item to the function edit. That function may
// replace the item's Time, its Value, and its order: the bytes that sort it among the items with
// the same time and key. Items of one key that get the same time must have different orders.
func NewRescheduler(table string, groups int, edit func(*Item) error) verb.Regrouper {
	return &rescheduler{regrouper{table: table, groups: groups, summaries: map[record.KeyGroup]summary{}}, edit}
}

// Add implements verb.Regrouper.
func (r *rescheduler) Add(e verb.Entry, emit func(verb.Entry) error) error {
	items, err := Items(e)
	if err != nil {
		return err
	}
	if len(items) == 0 {
		// The entry is a summary or an inner node of a tree.
		return r.regrouper.Add(e, emit)
	}

	for i := range items {
		it := &items[i]
		if err := r.edit(it); err != nil {
			return err
		}
		// The sort key begins with the time, which edit may have changed.
		it.sort = append(record.AppendTime(nil, it.Time), it.sort[timeSize:]...)
	}
	slices.SortFunc(items, func(a, b Item) int { return bytes.Compare(a.sort, b.sort) })
	return r.divide(items, emit)
}
