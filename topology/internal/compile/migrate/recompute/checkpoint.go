package recompute

import (
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/borrowed"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/internal/compile/released"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
)

// A step does not always find its entries under its own name. The state of a top already has all
// its result rows, so the table of those results may store nothing, and read (borrow) the rows from
// the top. The table can go on that way after an edit, unless a backfill must scan it. A scan
// records its progress in marks on the table's entries, so the table then needs its own copy of the
// rows. This last pass makes such choices, and convert/checkpoint.go acts on them.
//
// ../../doc.go defines "top", "transition" and "backfill".

// LocateEntries tells each transition how to read the checkpoint. conversion is the result of
// match.Released, which has adapted the stored plan if that has an earlier version. LocateEntries
// relies on what the other passes have decided, so later passes may change only the messages of the
// transitions.
//
// It handles three cases in which entries are stored elsewhere: tables that borrow from a top,
// tables that the stored plan omitted and that the restore makes from their operator's state
// (addOmittedTables), and stars, which are joins that store a common table only once.
func LocateEntries(c *decision.Comparison, conversion released.Conversion) {
	noteRankings(withOmittedTables(c, conversion.Before), conversion.Now, conversion, c.List)
	noteOmittedTables(c)
	continueStars(c.Before, c.Now, c.List)
}

// noteRankings sets the Checkpoint of each transition, and adds the actions for the tops and for
// the tables that borrow their rows. Such a table needs its own copy of the rows if it is scanned,
// or if it keeps its rows while its top starts empty (OutliveTop).
func noteRankings(before, now *blueprint.Blueprint, conversion released.Conversion, list decision.List) {
	for i := range list {
		t := &list[i]
		t.Checkpoint = decision.Checkpoint{Plan: before, Conversion: conversion}
		if t.Empty || t.From == "" {
			continue
		}

		// Tell the user what the conversion from an earlier plan version has done to this step.
		if note := conversion.Note(t.From); note != "" {
			t.Note(note)
		}
		// A scan notes its progress in the entries of the table, so a scanned table needs its own.
		// MarkRows prepares a kept table for its scan, and MarkKeys a recomputed one.
		// borrowed.IsTable is true for a table that reads its rows from its top. The restore copies
		// those rows unless the table has KeepBorrowing.
		switch scans := t.Marking() == stage.MarkRows || t.Marking() == stage.MarkKeys; {
		case !borrowed.IsTable(before, t.From):
		// The table can still borrow in the new plan, is not scanned, and its top keeps the rows.
		case borrowed.IsTable(now, t.To) && !scans && !action.Has[action.OutliveTop](t.Actions):
			t.Do(action.KeepBorrowing{Step: t.From})
		default:
			t.Note("it gets its own copy of the rows in " + diff.NamesOf(before, now).Step(stepname.Owner(t.From)))
		}
		was, is := inspect.TopOf(before.Operator(t.From)), inspect.TopOf(now.Operator(t.To))
		// If a top gains a TTL, for example, each stored key needs a timer, or it would never
		// expire.
		if was != nil && is != nil && is.NeedsTimers(was) {
			t.Do(action.AddListTimers{Was: was, Is: is})
		}
	}
}
