package queue

import (
	"maps"
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/verb"
)

// This file describes a queue's table to the code that works on stored state: how weir state shows
// its items, and how they are divided when the number of key groups changes.

// Table describes the table of a queue whose items "weir state" does not show. The table is
// Unchecked: it does not verify that a key belongs to its key group, and the queue marks its errors
// with step.Fatal.
func Table(name string) verb.TableSpec {
	return verb.TableSpec{
		Name: name, Keys: verb.MixedKeys, Hidden: true, Unchecked: true,
		Regroup: func(groups int) verb.Regrouper {
			return &regrouper{table: name, groups: groups, summaries: map[record.KeyGroup]summary{}}
		},
	}
}

// ShownTable describes the table of a queue whose items "weir state" shows. render returns an item
// as JSON.
func ShownTable(name string, render func(*Item) ([]byte, error)) verb.TableSpec {
	t := Table(name)
	// Every key group with items has a summary, so a lookup can skip the groups without that key.
	t.Hidden, t.Marker = false, []byte{summaryKey}
	t.Parts = func(e verb.Entry, _ verb.GroupValues) ([]verb.Part, error) { return parts(e, render) }
	return t
}

// parts splits a stored leaf into its items, so that "weir state" can show each under its own
// record key.
func parts(e verb.Entry, render func(*Item) ([]byte, error)) ([]verb.Part, error) {
	items, err := Items(e)
	if err != nil {
		return nil, err
	}
	list := make([]verb.Part, len(items))
	for i := range items {
		list[i].Key, _ = items[i].Parts()
		list[i].Render = func() (verb.Rendered, error) {
			text, err := render(&items[i])
			return verb.Rendered{JSON: text}, err
		}
	}
	return list, nil
}

// Items returns the items in a stored entry of a queue's table. A summary and an inner node of a
// tree have none.
func Items(e verb.Entry) ([]Item, error) {
	if len(e.Key) == 0 || e.Key[0] == summaryKey {
		return nil, nil
	}
	entries, err := btree.Leaf(e.Value)
	items := make([]Item, len(entries))
	for i := 0; i < len(entries) && err == nil; i++ {
		items[i], err = itemOf(e.Group, entries[i])
	}
	return items, err
}

// regrouper divides the items of each leaf among the new key groups. They go to an inbox, from
// which the queue moves them into its tree after the restore. Building the new trees here would
// need them all in memory.
type regrouper struct {
	table     string
	groups    int
	summaries map[record.KeyGroup]summary
	// sequence and clock combine those of all old key groups. A new key group can get keys from any
	// of them, so it gets the combined values.
	sequence uint64
	clock    Clock
}

// Add implements verb.Regrouper.
func (r *regrouper) Add(e verb.Entry, emit func(verb.Entry) error) error {
	if len(e.Key) == 1 && e.Key[0] == summaryKey {
		s, err := decodeSummary(e.Value)
		r.sequence = max(r.sequence, s.sequence)
		r.clock = r.clock.later(s.clock)
		return err
	}
	items, err := Items(e)
	if err != nil {
		return err
	}
	return r.divide(items, emit)
}

// divide splits the items of one leaf by their new key groups, and emits a leaf for the inbox of
// each.
func (r *regrouper) divide(items []Item, emit func(verb.Entry) error) error {
	leaves := map[record.KeyGroup][]btree.Entry{}
	for i := range items {
		key, _ := items[i].Parts()
		group := record.GroupOf(key, r.groups)
		leaves[group] = append(leaves[group], btree.Entry{Key: items[i].sort, Value: items[i].Value})
		s := r.summaries[group]
		s.bytes += uint64(items[i].size())
		r.summaries[group] = s
	}
	for _, group := range slices.Sorted(maps.Keys(leaves)) {
		s := r.summaries[group]
		if err := emit(verb.Entry{
			Table: r.table, Group: group, Key: inboxKey(s.inbox), Value: btree.AppendLeaf(nil, leaves[group]),
		}); err != nil {
			return err
		}
		s.inbox++
		r.summaries[group] = s
	}
	return nil
}

// Finish implements verb.Regrouper. It emits the summaries of the new key groups. A key group
// without items gets one only if there is a clock to keep.
func (r *regrouper) Finish(emit func(verb.Entry) error) error {
	for group := range record.KeyGroup(r.groups) {
		s, hasItems := r.summaries[group]
		if hasItems {
			s.sequence = r.sequence
		} else if r.clock == (Clock{}) {
			continue
		}

		s.clock = r.clock
		if err := emit(verb.Entry{Table: r.table, Group: group, Key: []byte{summaryKey}, Value: s.encode()}); err != nil {
			return err
		}
	}
	return nil
}
