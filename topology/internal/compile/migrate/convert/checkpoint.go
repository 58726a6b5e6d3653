package convert

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/borrowed"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/internal/runtime/star"
	"github.com/weirstream/weir/topology/verb"
)

// After an edit, the migration rules compare the stored steps with the new ones. They assume that
// each stored step has entries of its own in the checkpoint, in today's layout. That is untrue in
// four cases:
//
//	a borrowed table  its rows are in the state of its top
//	an omitted table  the old pipeline had no such table, but its rows follow from an aggregate
//	a join of a star  its rows are in the table of the last join
//	a converted step  an earlier plan version has it in another layout, or under another name
//
// This file makes the entries of such steps while they are read, so that the rest of the package
// need not know. The steps that really have the data are called holders.
//
// A borrowed table belongs to a top, such as the three largest orders of each shop. The top stores
// those rows anyway, so the table does not store them again. An omitted table is, for example, the
// current totals of a sum that nobody has read as a table so far. A star is one or more foreign-key
// joins that store the rows of their common left table once.
//
// Each function takes the transition t of one step: the decision on which stored state it gets.
// t.From names the stored step, and t.Empty discards its entries. t.Source() is t.From too, unless
// the old job ran two equal steps as one, and stored their entries under the other one's name.
// t.Checkpoint lists the omitted tables, and its Conversion reads the converted steps.

// Rewrites reports whether the stored entries of t must pass through a Converter even if the number
// of key groups stays the same.
func Rewrites(t *decision.Transition) bool {
	return t.Actions.Rewrites() || copiesBorrowed(t, t.From) || t.Checkpoint.Conversion.Rewrites(t.From) ||
		t.Checkpoint.Omitted[t.From] != nil || unfoldedStar(t, t.From) != nil
}

// Restores reports whether the checkpoint has any entries that the step must read: its own, those
// of a step whose waiting records it takes over or checks, or those of the table that wrote a sink's
// topic before the edit, whose keys may need tombstones (action.InheritKeys). The function holds
// tells whether a stored step has entries. Records in flight count too if the restore refuses them.
func Restores(t *decision.Transition, holds func(step string) bool) bool {
	has := func(step string) bool { return slices.ContainsFunc(holders(t, step), holds) }
	waits := func(w *action.WaitingRecords) bool { return w != nil && has(w.Step) }
	hasKeys := func(f action.InheritKeys) bool { return has(f.Name) }

	own := !t.Empty && t.From != "" && HasEntries(t, holds) || waits(t.Waiting())
	moved := action.Get[*action.RefuseWaiting](t.Actions)
	return own || moved != nil && moved.InFlight || slices.ContainsFunc(t.Inherited(), waits) ||
		slices.ContainsFunc(action.All[action.InheritKeys](t.Actions), hasKeys)
}

// HasEntries reports whether the checkpoint has entries for the stored step of t.
func HasEntries(t *decision.Transition, holds func(step string) bool) bool {
	return slices.ContainsFunc(holders(t, t.Source()), holds)
}

// StoredAs returns the step under whose name the checkpoint has the entries of t.
func StoredAs(t *decision.Transition) string { return holders(t, t.Source())[0] }

// holders returns the steps of the checkpoint that have the entries of a stored step, the main one
// first.
func holders(t *decision.Transition, step string) []string {
	if table := t.Checkpoint.Omitted[step]; table != nil {
		return holders(&table.Owner, table.Owner.Source())
	}

	if l := unfoldedStar(t, step); l != nil {
		return l.Holders(step)
	}

	conversion := t.Checkpoint.Conversion
	if copiesBorrowed(t, step) {
		return slices.Concat(conversion.Holders(stepname.Owner(step)), conversion.Holders(step))
	}
	return conversion.Holders(step)
}

// copiesBorrowed reports whether step is a borrowed table whose rows the restore of t must copy
// from the top. With the action KeepBorrowing for that step, they stay in the top.
func copiesBorrowed(t *decision.Transition, step string) bool {
	plan := t.Checkpoint.Plan
	return plan != nil && step != action.Get[action.KeepBorrowing](t.Actions).Step && borrowed.IsTable(plan, step)
}

// unfoldedStar returns the star that the restore of t must take apart to get the entries of a step,
// or nil.
//
// The step of t itself needs no such conversion in two cases. It may stay a part of the star
// (KeepStar). Or it is a table that a backfill computes again (MarkKeys), which drops its rows and
// keeps only the keys that sinks may have written. Its own entries already have those keys.
func unfoldedStar(t *decision.Transition, step string) *star.Layout {
	if step == t.From && (action.Has[action.KeepStar](t.Actions) || t.Marking() == stage.MarkKeys) {
		return nil
	}
	return t.Checkpoint.Plan.StarOf(step)
}

// asCompared returns a Walk that gives each stored step the entries that the migration rules assume,
// also in the four cases at the top of this file. With the action AddListTimers, as when a top gains
// a TTL, it also adds the timers that make the keys of that top expire.
//
// files visits the entries that the checkpoint really has. c.from is the checkpoint's number of key
// groups, and c.taken is its time.
func asCompared(t *decision.Transition, c *Converter, files Walk) Walk {
	plan, conversion := t.Checkpoint.Plan, t.Checkpoint.Conversion
	walk := withOmitted(t.Checkpoint.Omitted, c, files)
	stored := func(step string) keyed.Entries {
		return func(visit func(verb.Entry) error) error { return walk(step, visit) }
	}

	return func(step string, visit func(verb.Entry) error) error {
		entries := conversion.Entries(step, stored, c.from)
		if l := unfoldedStar(t, step); l != nil {
			entries = (&star.Checkpoint{Layout: l, Stored: stored, Groups: c.from, Scratch: c.scratch}).Unfold(step)
		} else if copiesBorrowed(t, step) {
			lent := borrowed.Rows(plan, step, conversion.Entries(stepname.Owner(step), stored, c.from), c.from)
			// A top with several rows for each key has all rows of its table. A top-1 may have started
			// empty while its table kept older rows, which must be added; see stage/borrowed.go.
			if inspect.RanksSeveral(plan, step) {
				return lent(visit)
			}
			entries = stage.WithOwnRows(lent, entries)
		} else if top := action.Get[action.AddListTimers](t.Actions); top.Is != nil {
			entries = top.Is.WithTimers(top.Was, entries, c.from, c.taken)
		}
		return entries(visit)
	}
}

// withOmitted returns a Walk that also has the omitted tables. table.Owner is the transition of the
// operator, such as total for total.rows. Its entries are converted first, and CurrentRows then
// makes the row of each key. SettledRows keeps only the plain rows. It drops their versions, and
// the marks that tell which rows a backfill has yet to scan.
func withOmitted(all decision.OmittedTables, c *Converter, walk Walk) Walk {
	return func(step string, visit func(verb.Entry) error) error {
		table := all[step]
		if table == nil {
			return walk(step, visit)
		}

		// The result must look like a part of the checkpoint, so it keeps the checkpoint's number of
		// key groups and its time. c regroups it later, like any stored entry.
		converter := New(&table.Owner, c.from, c.from, c.taken, c.taken)
		converter.UseScratch(c.scratch)
		entries := func(emit func(verb.Entry) error) error { return All(&table.Owner, converter, walk, emit) }
		return stage.SettledRows(table.State.CurrentRows(entries, table.Results, c.from))(visit)
	}
}
