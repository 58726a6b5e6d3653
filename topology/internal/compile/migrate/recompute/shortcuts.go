package recompute

import (
	"cmp"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/internal/compile/migrate/setup"
)

// A blueprint describes each operator as if it had no shortcut, and notes the shortcuts in separate
// fields, such as SameAs and Skips. A shortcut may leave rows or columns out of the state. Package
// rules has already checked that the edited pipeline does not need those.
//
// This file decides afterwards what becomes of the stored shortcuts. Suppose that two equal
// subqueries a and b have run as one, with all state stored under the name of a. If they are still
// equal after the edit, they go on sharing it. If an edit adds a sum to b, then b starts with a
// copy of the entries of a.
//
// ../../doc.go defines "blueprint".

// continueShortcuts notes the stored shortcuts that go on. An operator that can no longer share the
// state of another gets a copy of it.
func continueShortcuts(before, now *blueprint.Blueprint, list decision.List) {
	var kept dag.Shortcuts
	for _, s := range inspect.OfferedShortcuts(now) {
		// An operator must keep a shortcut only if it continues with state that was stored under
		// that shortcut. That includes a lookup that keeps nothing but its waiting records, because
		// their keys depend on the shortcut. It does not include a join that matches all its rows
		// again anyway (PairsAnew).
		t := cmp.Or(list.Continued(s.Operator), setup.HoldingLookup(list, s))
		if t == nil || setup.PairsAnew(list, s) {
			continue
		}

		// SameAs names the operator whose state is shared. Allow rejects a conflict with the
		// shortcuts so far: a join that serves two queries must omit nothing.
		shares := s.SameAs != "" && kept.Allow(s) && staysShared(before, list, s)
		if shares || hasOmitted(before.Operator(t.From), s) {
			kept = append(kept, s)
			t.DoAlso(action.KeepShortcut{ID: s.ID()})
		}
	}

	// A step that has shared state either still does (RunsAs names the other operator), or must
	// read its entries under the other's name.
	for i := range list {
		t := &list[i]
		was, owner := before.Operator(t.From), stepname.Owner(t.To)

		switch {
		// The step is new, has shared no state, or is removed.
		case was == nil || was.SameAs == "" || t.To == "":
		case kept.RunsAs(owner) != owner:
			t.Note("it shares the state of " + diff.NamesOf(before, now).Step(kept.RunsAs(owner)))
		case t.Continues():
			t.Do(action.ReadFrom{Step: was.SameAs}, action.CopyEntries{})
			t.Note("it gets its own copy of the state of " + diff.NamesOf(before, now).Step(was.SameAs))
		// The step does not continue, but an action may still read its entries, such as waiting
		// records.
		default:
			t.Do(action.ReadFrom{Step: was.SameAs})
		}
	}
}

// withWholeJoins extends the planned backfill to the joins whose stored shortcuts retire, and to
// all joins of the stars that need it. list has the transitions before any backfill.
//
// Suppose that an edit gives a TTL to a reader of a join that has dropped columns. Once rows have
// expired, an edit that needs those columns would lose results. So the join gets them back now.
func withWholeJoins(before, now *blueprint.Blueprint, list, planned decision.List) decision.List {
	var joins []string
	for _, s := range inspect.OfferedShortcuts(now) {
		if t := planned.Continued(s.Operator); s.Retires && t != nil && hasOmitted(before.Operator(t.From), s) {
			joins = append(joins, s.Operator)
		}
	}

	planned, extended := extendBackfill(before, now, list, planned, joins)
	if !extended {
		joins = nil
	}
	if ofStars := joinsToCompute(before, now, planned); ofStars != nil {
		planned, _ = extendBackfill(before, now, list, planned, append(joins, ofStars...))
	}
	return planned
}

// hasOmitted reports whether a stored step has left out of its state what the offered shortcut s
// would leave out. That is so in three cases: the step and the shortcut both drop columns
// (s.Fields, was.Pruned), both store nothing at all (s.RowsOf, was.Bypassed), or both skip the same
// rows (Skips).
func hasOmitted(was *blueprint.OperatorBlueprint, s *dag.Shortcut) bool {
	return s.Fields != nil && was.Pruned != nil || s.RowsOf != "" && was.Bypassed ||
		slices.ContainsFunc(was.Skips, s.Skips.Equal)
}

// staysShared reports whether an operator b can go on sharing the state of an equal operator a, as
// the shortcut s offers. Each step of b must have shared the state of its counterpart, as b.rows
// that of a.rows. Both steps must continue, and the edit must rewrite neither.
func staysShared(before *blueprint.Blueprint, list decision.List, s *dag.Shortcut) bool {
	return !slices.ContainsFunc(list, func(t decision.Transition) bool {
		if stepname.Owner(t.To) != s.Operator {
			return false
		}

		other := list.Continued(s.SameAs + strings.TrimPrefix(t.To, s.Operator))
		return !t.Continues() || other == nil || before.Operator(t.From).SameAs != other.From ||
			rewritesForEdit(&t) || rewritesForEdit(other)
	})
}

// rewritesForEdit reports whether the edit changes the entries of t. A conversion from an older
// layout (OnlyForm) does not count, because it is the same for all operators that share the
// entries.
func rewritesForEdit(t *decision.Transition) bool {
	if m := action.Get[action.Migrate](t.Actions); m.OnlyForm {
		return t.Actions.Without(m).Rewrites()
	}
	return t.Actions.Rewrites()
}
