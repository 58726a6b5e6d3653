package recompute

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/internal/runtime/star"
)

// A stored plan describes the joins of a star as a chain, so the verdict on an edit is that of the
// chain. This file then decides on the form of the state:
//
//	the edit leaves the joins alone    the star goes on
//	a backfill computes the last join  it computes the earlier ones too, and they start as a star
//	anything else                      the restore unfolds the star, and the joins go on as a chain
//
// ../../doc.go defines "star", "backfill" and "in-flight record".

// withWholeStars returns planned, or a backfill that also computes the other joins of some stars.
// list has the transitions before any backfill. The further work must cost no state, and must
// cause no warning.
func withWholeStars(before, now *blueprint.Blueprint, list, planned decision.List) decision.List {
	joins := joinsToCompute(before, now, planned)
	if joins == nil {
		return planned
	}
	if whole, blocked := bestBackfill(before, now, list, joins); blocked == nil && troubles(whole) <= troubles(planned) {
		return whole
	}
	return planned
}

// joinsToCompute returns the joins of stored stars that continue in planned, and had better not.
func joinsToCompute(before, now *blueprint.Blueprint, planned decision.List) (joins []string) {
	for _, t := range planned.Continuing() {
		stored := blueprint.StarOf(before, t.From)
		if stored == nil || stepname.Owner(t.To) != t.To {
			continue
		}

		// Only the last join has readers outside the star, so no output shows the further work.
		offered := inspect.OfferedShortcuts(now).StarOf(t.To)
		startsAgain := offered != nil && !offered.Off && planned.To(offered.Operator).ComputedAs() != action.NotRecomputable
		// The in-flight records of a star fit no chain, but a scan includes them.
		if startsAgain || before.InFlight && continuedStar(stored, now, planned) == nil {
			joins = append(joins, t.To)
		}
	}
	return joins
}

// troubles counts the losses and the warnings in list.
func troubles(list decision.List) (n int) {
	for _, t := range list {
		for _, c := range t.Changes {
			if c.Loses || c.Warning || c.Nulls {
				n++
			}
		}
	}
	return n
}

// continuedStar returns the shortcut of now that continues a stored star, or nil. It must have the
// same joins and columns, and their entries must stay as they are. Only home may be scanned.
func continuedStar(stored *star.Layout, now *blueprint.Blueprint, list decision.List) (offered *dag.Shortcut) {
	for i := range list {
		t := &list[i]
		at := stored.Index(t.From)
		if at < 0 {
			continue
		}

		s := inspect.OfferedShortcuts(now).StarOf(t.To)
		actions := t.Actions
		if t.From == stored.Home() {
			actions = actions.Without(action.MarkRows{})
		}
		if s == nil || offered != nil && s != offered || s.Star.Index(t.To) != at || !t.Continues() || actions.Rewrites() {
			return nil
		}
		offered = s
	}

	if offered == nil || !stored.SameColumns(offered.Star) {
		return nil
	}
	return offered
}

// continueStars notes the stored stars that go on, and tells the user of those that are unfolded.
func continueStars(before, now *blueprint.Blueprint, list decision.List) {
	for _, was := range before.Operators {
		if was.Star == nil {
			continue
		}

		offered := continuedStar(was.Star, now, list)
		for i := range list {
			switch t := &list[i]; {
			case was.Star.Index(t.From) < 0:
			case offered != nil && t.To == offered.Operator:
				t.Do(action.KeepStar{})
				t.DoAlso(action.KeepShortcut{ID: offered.ID()})
			case offered != nil:
				t.Do(action.KeepStar{})
			case t.Continues() && slices.ContainsFunc(was.Star.Joins, func(j star.Join) bool { return j.Name == t.From }):
				t.Note("it leaves its star join, and stores its own copy of the rows")
			}
		}
	}
}
