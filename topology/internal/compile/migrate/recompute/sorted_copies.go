package recompute

import (
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// One reader of a table may want its changes at once, and another in the order of their times. The
// steps that make the table then run twice: the original works on arrival, and the sorted copy
// waits for the watermark. dag/sorted_copy.go has an example.
//
// Both have state, so after an edit the restore needs a transition for each: a decision on which
// stored state the step continues with, and how that is converted. Package rules decides only for
// the original. This file derives the transition of the copy from that. A new copy, as for an added
// join with at: as_of, starts from the state of the original.
//
// A step and its sorted copy share one entry in the blueprint, so an edit is compatible with both
// or with neither. But their states differ: the copy has not yet applied the changes that wait in
// it. Each reader must therefore go on with the state of the one that it has read so far.
//
// ../../doc.go defines "transition".

// withSortedCopies returns list with a transition for each sorted copy that has state. It also
// adjusts the transition of a step that gains a copy, loses it, or runs only sorted from now on.
func withSortedCopies(before, now *blueprint.Blueprint, list decision.List) (all decision.List) {
	for _, t := range list {
		// how tells whether the step gains, loses or becomes its copy. FollowSortedCopy sends the
		// in-flight records where the state goes.
		how := diff.CopyingOf(before, now, t.From, t.To)
		if how != diff.SameCopying {
			t.Do(action.FollowSortedCopy{How: how})
		}

		// With BecomesCopy, only the sorted run remains, so the step reads the state of the copy.
		// That matters if the step keeps its state, or is a lookup that processes its stored
		// records again (Reenter). A recomputed table (MarkKeys) is the exception. It keeps only
		// the keys that it has written to its sinks, to delete the stale ones, and the sinks have
		// read the original.
		keepsRecords := t.Continues() || action.Has[*action.Reenter](t.Actions)
		if how == diff.BecomesCopy && keepsRecords && t.Marking() != stage.MarkKeys {
			t.From += stepname.Sorted
		}
		all = append(all, t)

		if is := now.Operator(t.To); is != nil && is.Copied && is.HasState() {
			all = append(all, ofSortedCopy(&t, diff.NamesOf(before, now)))
		}
	}
	return all
}

// ofSortedCopy returns the transition of the sorted copy of t. The copy gets only the actions that
// the switch lists, which convert or recompute its entries as they do those of the original. A new
// copy starts from the entries of the original. The original continues with the stored files, so
// the entries must be written again for the copy (CopyEntries). Losses and the key form are
// recorded only in the transition of the original.
func ofSortedCopy(t *decision.Transition, names *scriptnames.Names) decision.Transition {
	c := decision.Transition{From: t.From, To: t.To + stepname.Sorted, Empty: t.Empty, Migration: t.Migration}
	for _, a := range t.Actions {
		switch a.(type) {
		case action.Regroup, action.Migrate, action.Resort, action.MarkRows, action.Recompute,
			*action.KeepPlaces, action.RevisePairs, *action.Reenter, action.WakeKeys:
			c.Do(a)
		}
	}

	isNew := action.Get[action.FollowSortedCopy](t.Actions).How == diff.GainsCopy
	if isNew {
		c.Do(action.CopyEntries{})
	}

	if isNew && t.Continues() {
		c.Report(verb.New, "it starts with a copy of the state of %s, and sorts by time", names.Step(t.From))
		return c
	}
	// The stored plan had the copy too, so the copy continues with its own entries.
	if !isNew && c.From != "" {
		c.From += stepname.Sorted
	}
	c.Report(t.Changes[0].Fate, "it is the sorted copy of %s", names.Step(t.To))
	// Collateral says that the step loses its state only because of another operator.
	c.Changes[0].Collateral = t.Changes[0].Collateral
	return c
}
