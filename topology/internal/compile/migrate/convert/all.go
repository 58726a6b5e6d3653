package convert

import (
	"slices"

	"github.com/weirstream/weir/internal/contracts/backfill"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// The new state of a step can have several origins. The function All emits them in this order:
//
//	1. waiting records that move into its queue, as from a removed stage Order
//	2. entries that an action derives, such as timers
//	3. its own stored entries, converted one by one
//	4. the keys of a sink's former table, for which a backfill may have to write tombstones
//
// ../../doc.go defines "backfill".

// Walk passes the entries of a stored step to visit, in the order of their tables' names, key
// groups and keys. Two walks may be open at a time.
type Walk = func(step string, visit func(verb.Entry) error) error

// All emits all entries with which the operator of t starts. t.From is the stored step, or "" for a
// new one. If t.Empty is set, the entries of the stored step are discarded. c must be an unused
// Converter of t.
func All(t *decision.Transition, c *Converter, walk Walk, emit func(verb.Entry) error) error {
	// This check looks for a timer in the entries as they are stored, so it takes the unwrapped walk.
	if err := refuseUnsentRows(t, walk); err != nil {
		return err
	}

	// Some stored steps have no files of their own in the checkpoint. asCompared wraps walk so that
	// it yields their entries too; see checkpoint.go.
	walk = asCompared(t, c, walk)
	if !t.Empty && t.From != "" {
		if err := convertOwn(t, c, walk, emit); err != nil {
			return err
		}
	}

	// Emit the fourth kind of entries in the list above. Only a table that a backfill will scan has
	// the action InheritKeys, so c.marker, which prepares a table for that scan, is not nil. Its
	// method List adds a key to the scan. c.to is the new number of key groups.
	for _, table := range action.All[action.InheritKeys](t.Actions) {
		translate := translator(table)
		list := func(former []byte) error {
			key := translate(former)
			if key == nil {
				return nil
			}
			return c.marker.List(record.GroupOf(key, c.to), key, emit)
		}
		if err := walk(table.Name, func(e verb.Entry) error { return stage.WrittenKeys(e, list) }); err != nil {
			return err
		}
	}
	return c.Finish(emit)
}

// convertOwn emits the first three kinds of entries in the list above. spared has the keys with
// final rows; see final_rows.go.
func convertOwn(t *decision.Transition, c *Converter, walk Walk, emit func(verb.Entry) error) error {
	if err := refuseMovedReader(t, c.tables, walk); err != nil {
		return err
	}
	// Waiting describes the step's own queue, and Inherited those of other steps. Source is the
	// stored step that has the entries.
	for _, records := range slices.Insert(t.Inherited(), 0, t.Waiting()) {
		if err := convertWaiting(records, c, walk, emit); err != nil {
			return err
		}
	}
	for _, a := range t.Actions {
		if err := addEntries(a, t.Source(), c, walk, emit); err != nil {
			return err
		}
	}

	spared, err := keepFinalRows(action.Get[*action.KeepFinalRows](t.Actions), c, walk, emit)
	if err != nil {
		return err
	}

	return walk(t.Source(), func(e verb.Entry) error {
		// The key has a final row, which must stay in the sink. The backfill writes tombstones only
		// for keys that have an entry, so drop this one.
		if spared.has(e.Key) {
			return nil
		}
		return c.Convert(e, emit)
	})
}

// addEntries emits the further entries that an action derives from those of a stored step: the
// saved order of rows (places.go), or timers (timers.go). Other actions add nothing here.
func addEntries(a action.Action, step string, c *Converter, walk Walk, emit func(verb.Entry) error) error {
	switch a := a.(type) {
	case *action.KeepPlaces:
		return keepPlaces(a, step, c, walk, emit)
	case action.RevisePairs:
		return wakeToRevise(a, step, c, walk, emit)
	case action.WakeKeys:
		return wakeKeys(a, step, c, walk, emit)
	case *action.KeepStream:
		return keepStream(a, step, c, walk, emit)
	}
	return nil
}

// translator returns the function that turns a key of a sink's former table into a key for the scan
// of its new table. That function returns nil for a key to leave out.
//
// The former table may also list retired keys, which an unfinished backfill was about to delete
// from the topic of one sink. Only those of f.FormerSink concern this topic.
//
// A key is retired if no row can have it any more, as after a constant in the sink's key has
// changed from 'eu' to 'us'.
func translator(f action.InheritKeys) func(key []byte) []byte {
	ordinary, retired := f.Keys.Start(f.Sink), f.Retired.Start(f.Sink)
	return func(listed []byte) []byte {
		sink, key, isRetired := backfill.CutRetired(listed)
		switch {
		case !isRetired:
			return ordinary(listed)
		case sink == f.FormerSink:
			return retired(key)
		}
		return nil
	}
}
