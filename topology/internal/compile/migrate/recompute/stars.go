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

// Written plainly, orders JOIN customers JOIN products is a chain of joins, each of which stores
// every order. As a star, the joins store each order only once, in the table of results of the last
// join. That step is called home, and the orders are called facts. A restore can unfold a star,
// which is to make the entries of the chain from it. Joins become a star only when they start
// empty.
//
// A stored plan describes the joins of a star as a chain, so an edit is first judged as if they
// were one. This file then decides whether their state stays a star:
//
//	the edit leaves the joins alone    the star goes on, unless its joins drop most facts
//	a backfill computes the last join  it computes the earlier ones too, and they start as a star
//	its in-flight records do not fit   a backfill computes all joins, if it can
//	anything else                      the restore unfolds the star, and the joins go on as a chain
//
// The new plan offers a shortcut for each star that it could run. In this file, "stored" is the
// star in the checkpoint, and "offered" is such a star of the new plan.
//
// ../../doc.go defines "shortcut", "backfill" and "in-flight record".

// extendBackfill returns transitions that also compute some joins. list has the transitions before
// any backfill, and planned has them with the backfill that was chosen so far. If the larger backfill
// is impossible, or causes more losses and warnings, it returns planned and false.
func extendBackfill(
	before, now *blueprint.Blueprint, list, planned decision.List, joins []string,
) (decision.List, bool) {
	if joins == nil {
		return planned, false
	}
	if whole, blocked := bestBackfill(before, now, list, joins); blocked == nil && troubles(whole) <= troubles(planned) {
		return whole, true
	}
	return planned, false
}

// joinsToCompute returns the joins of stored stars that would keep their state under the planned
// transitions, but should be computed again. That is so if the last join of their star is computed
// anyway, or if the star has in-flight records and cannot continue as a star.
func joinsToCompute(before, now *blueprint.Blueprint, planned decision.List) (joins []string) {
	for _, t := range planned.Continuing() {
		stored := before.StarOf(t.From)
		// Only the joins themselves are listed, and not their stages.
		if stored == nil || stepname.Owner(t.To) != t.To {
			continue
		}

		// startsAgain is true if the new plan may start this star (it is not Off), and the backfill
		// computes its last join, which is offered.Operator. Only that join has readers outside the
		// star, so computing the earlier joins too changes no output.
		offered := inspect.OfferedShortcuts(now).StarOf(t.To)
		startsAgain := offered != nil && !offered.Off && planned.To(offered.Operator).ComputedAs() != action.NotRecomputable
		// A chain cannot take the in-flight records of a star. A backfill does not need them,
		// because the tables that it scans already have those changes.
		if startsAgain || hasInFlight(before, stored) && continuedStar(stored, before, now, planned) == nil {
			joins = append(joins, t.To)
		}
	}
	return joins
}

// hasInFlight reports whether the checkpoint has in-flight records for a step of the stored star.
// If it has none, no fact waits in home for the answer of a join either. A destination is a text of
// several words, which include the name of its step.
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

// continuedStar returns the shortcut of the new plan that continues a stored star, or nil. The star
// must be the same, and must be able to take any in-flight records.
func continuedStar(stored *star.Layout, before, now *blueprint.Blueprint, list decision.List) *dag.Shortcut {
	offered := sameStar(stored, now, list)
	if offered != nil && hasInFlight(before, stored) && !takesInFlight(before, now, stored, offered.Star) {
		return nil
	}
	return offered
}

// takesInFlight reports whether the offered star can take all in-flight records of the stored one.
// Taking only some is not enough. A fact waits in home until each join has answered, so if the user
// accepted the loss of an answer, that fact would wait forever.
func takesInFlight(before, now *blueprint.Blueprint, stored, offered *star.Layout) bool {
	for i, j := range stored.Joins {
		was, is := before.Operator(j.Name), now.Operator(offered.Joins[i].Name)
		// In-flight records are stored under the name and the key of their step. They also do not
		// fit if they lack a pruned column, or if both the steps that made them and those that read
		// them have changed.
		isRenamed := was.Name != is.Name || was.Key != is.Key
		if isRenamed || diff.PrunedInFlight(before, now, was.Name) || diff.ChangedAround(before, now, was, is) {
			return false
		}
	}

	// The new plan must also still have every source that has fed the star.
	isRemoved := func(source string) bool { return now.Source(source) == nil }
	return !slices.ContainsFunc(inspect.SourcesOf(before, stored.Last()), isRemoved)
}

// sameStar returns the shortcut of the new plan that has the joins and the columns of a stored
// star. It returns nil if there is none, or if a transition gives up or rewrites the entries of one
// of those steps. Marking the rows of home for a scan does not count as a rewrite.
func sameStar(stored *star.Layout, now *blueprint.Blueprint, list decision.List) (offered *dag.Shortcut) {
	for i := range list {
		t := &list[i]
		at := stored.Index(t.From)
		if at < 0 {
			continue
		}

		s := inspect.OfferedShortcuts(now).Continuing(t.To, stored)
		actions := t.Actions
		if t.From == stored.Home() {
			actions = actions.Without(action.MarkRows{})
		}
		// All steps of the stored star must be in one offered star, each at its former position,
		// and keep their entries as they are.
		if s == nil || offered != nil && s != offered || s.Star.Index(t.To) != at || !t.Continues() || actions.Rewrites() {
			return nil
		}
		offered = s
	}
	return offered
}

// continueStars notes the stored stars that go on, and tells the user of those that are unfolded.
// A step with KeepStar keeps its entries as they are. The restore unfolds those of a step without it.
func continueStars(before, now *blueprint.Blueprint, list decision.List) {
	for _, was := range before.Operators {
		if was.Star == nil {
			continue
		}

		offered := continuedStar(was.Star, before, now, list)
		note := "it leaves its star join, and stores its own copy of the rows"
		if offered != nil && !hasInFlight(before, was.Star) && before.IsWasteful(was.Star) {
			offered, note = nil, "it leaves its star join, because an inner join drops most rows"
		}
		for i := range list {
			switch t := &list[i]; {
			case was.Star.Index(t.From) < 0:
			// The shortcut belongs to the last join, so only that step asks the plan to take it.
			// A step can keep several shortcuts, and Do would replace an earlier one.
			case offered != nil && t.To == offered.Operator:
				t.Do(action.KeepStar{})
				t.DoAlso(action.KeepShortcut{ID: offered.ID()})
			case offered != nil:
				t.Do(action.KeepStar{})
			case t.Continues() && slices.ContainsFunc(was.Star.Joins, func(j star.Join) bool { return j.Name == t.From }):
				t.Note(note)
			}
		}
	}
}
