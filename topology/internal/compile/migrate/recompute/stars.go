package recompute

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/internal/runtime/star"
)

// A stored plan describes the joins of a star as a chain, so the verdict on an edit is that of the
// chain. This file then decides on the form of the state:
//
//	the edit leaves the joins alone    the star goes on
//	a backfill computes the last join  it computes the earlier ones too, and they start as a star
//	its in-flight records do not fit   a backfill computes all joins, if it can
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
		if startsAgain || hasInFlight(before, stored) && continuedStar(stored, before, now, planned) == nil {
			joins = append(joins, t.To)
		}
	}
	return joins
}

// hasInFlight reports whether the checkpoint of before has in-flight records for a step of a star.
// Without those, nothing waits in home either.
func hasInFlight(before *blueprint.Blueprint, stored *star.Layout) bool {
	return slices.ContainsFunc(before.InFlightTo, func(destination string) bool {
		return slices.ContainsFunc(strings.Fields(destination), func(word string) bool { return stored.Index(word) >= 0 })
	})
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

// continuedStar returns the shortcut of now that continues a stored star, or nil.
func continuedStar(stored *star.Layout, before, now *blueprint.Blueprint, list decision.List) *dag.Shortcut {
	offered := sameStar(stored, now, list)
	if offered != nil && hasInFlight(before, stored) && !takesInFlight(before, now, stored, offered.Star) {
		return nil
	}
	return offered
}

// takesInFlight reports whether the offered star can take all in-flight records of the stored one.
// The user could accept the loss of the others, and their facts would then wait forever.
func takesInFlight(before, now *blueprint.Blueprint, stored, offered *star.Layout) bool {
	for i, j := range stored.Joins {
		was, is := before.Operator(j.Name), now.Operator(offered.Joins[i].Name)
		isRenamed := was.Name != is.Name || was.Key != is.Key
		if isRenamed || diff.PrunedInFlight(before, now, was.Name) || diff.ChangedAround(before, now, was, is) {
			return false
		}
	}

	isRemoved := func(source string) bool { return now.Source(source) == nil }
	return !slices.ContainsFunc(inspect.SourcesOf(before, stored.Last()), isRemoved)
}

// sameStar returns the shortcut of now that has the joins and the columns of a stored star, or nil.
// The entries of those joins must stay as they are. Only home may be scanned.
func sameStar(stored *star.Layout, now *blueprint.Blueprint, list decision.List) (offered *dag.Shortcut) {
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

		offered := continuedStar(was.Star, before, now, list)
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
