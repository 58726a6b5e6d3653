package queue

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/verb"
)

// extractor copies selected items of a stored queue into a new one during a restore. That is needed
// if an edit replaces a step that sorts: the new step gets the waiting records, but not the timers.
// The Clock of each key group serves only those timers, so it is not copied either.
//
// The embedded regrouper (table.go) assigns the items to their new key groups, and writes them to
// the inboxes of those groups.
type extractor struct {
	regrouper
	pick func(Item) ([]byte, error)
}

// NewExtractor returns a Regrouper that makes a new queue of some items of a stored one. pick returns
// the new value of an item, or nil to omit it.
func NewExtractor(table string, groups int, pick func(Item) ([]byte, error)) verb.Regrouper {
	return &extractor{regrouper{table: table, groups: groups, summaries: map[record.KeyGroup]summary{}}, pick}
}

// Add implements verb.Regrouper. It ignores the entries of other tables.
func (x *extractor) Add(e verb.Entry, emit func(verb.Entry) error) error {
	if e.Table != x.table {
		return nil
	}
	items, err := Items(e)
	if err != nil {
		return err
	}
	if len(items) == 0 {
		// The entry is a summary or an inner node of a tree.
		return x.regrouper.Add(e, emit)
	}

	var picked []Item
	for _, it := range items {
		if it.Value, err = x.pick(it); err != nil {
			return err
		}
		if it.Value != nil {
			picked = append(picked, it)
		}
	}
	return x.divide(picked, emit)
}

// Finish implements verb.Regrouper. It emits the summaries of the new key groups, without the clock
// that the regrouper has collected from the stored summaries.
func (x *extractor) Finish(emit func(verb.Entry) error) error {
	x.clock = Clock{}
	return x.regrouper.Finish(emit)
}
