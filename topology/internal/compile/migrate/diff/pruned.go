package diff

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/internal/runtime/skip"
)

// With optimizer.prune_state, a step stores only what its pipeline needs. If a join has stored
// only the columns id and price, an edit cannot start to read the column note. If it has stored only
// the orders with price > 100, because a later filter drops the others, an edit cannot lower that
// limit. This file compares what the stored step has left out with what the new one needs.
//
// ../../doc.go defines "shortcut" and "in-flight record".

// WithShortcutFields prepares a stored step (was) and its successor (is) for a comparison of the
// columns that they store. It returns copies in which the field Kept lists those columns for each
// input, with nil for whole records.
//
// Usually Kept has that list already. But if the stored step has dropped further columns under a
// shortcut, its true list is in the field Pruned. The successor then gets the list that it would
// have with its own shortcut, so that the two are comparable. That list comes from the shortcuts
// of the new plan. A blueprint that was parsed from a checkpoint offers none, and has the list in
// is.Pruned if its job took the shortcut.
func WithShortcutFields(
	was, is blueprint.OperatorBlueprint, now *blueprint.Blueprint,
) (stored, successor *blueprint.OperatorBlueprint) {
	stored, successor = &was, &is
	if was.Pruned == nil {
		return stored, successor
	}

	stored.Kept = was.Pruned
	if s := inspect.OfferedShortcuts(now).Pruning(is.Name); s != nil {
		successor.Kept = s.Fields
	} else if is.Pruned != nil {
		successor.Kept = is.Pruned
	}
	return stored, successor
}

// PrunedNeed lists the columns that the new step needs and the stored step has dropped, or returns
// "". Unlike DescribeNeed, it always uses the names of the pipeline file, even for a SQL script.
func PrunedNeed(was, is *blueprint.OperatorBlueprint) string {
	return DescribeNeed(was, is, scriptnames.Terms{})
}

// DescribeNeed lists the columns that the new step (is) needs and the stored step (was) has
// dropped, such as "note, tax". terms translates their names for the user. The result is "" if none
// is missing, and a phrase if the new step needs whole records. "That setting" in the phrase is
// optimizer.prune_state.
func DescribeNeed(was, is *blueprint.OperatorBlueprint, terms scriptnames.Terms) string {
	var missing []string
	for i, kept := range was.Kept {
		// The stored step has kept whole records of this input.
		if kept == nil {
			continue
		}
		if i >= len(is.Kept) || is.Kept[i] == nil {
			return "whole records, as it does if it uses all their fields, " +
				"with a topic for dead letters or late records, or without that setting"
		}
		for _, name := range is.Kept[i] {
			if !slices.Contains(kept, name) {
				missing = append(missing, terms.Column(name))
			}
		}
	}
	return strings.Join(missing, ", ")
}

// PrunedInFlight reports whether the in-flight records for an operator may lack a column that the
// new plan needs. The old job may have dropped columns for that operator, or for one upstream. The
// records are safe only if each such step still exists, perhaps renamed, and needs none of the
// dropped columns.
func PrunedInFlight(before, now *blueprint.Blueprint, operator string) bool {
	return slices.ContainsFunc(before.Operators, func(was blueprint.OperatorBlueprint) bool {
		// The step has dropped no column, or its results never reach the operator.
		if was.Kept == nil && was.Pruned == nil || !before.Reaches(stepname.Owner(was.Name), []string{operator}) {
			return false
		}
		return !slices.ContainsFunc(now.Operators, func(is blueprint.OperatorBlueprint) bool {
			continues := is.Name == was.Name || is.Previously == was.Name
			return continues && PrunedNeed(WithShortcutFields(was, is, now)) == ""
		})
	})
}

// NeededSkips returns what a stored join (was) has left out of its state, and its successor (is)
// may need. Each element describes one omission, such as the input rows or the joined pairs that
// fail a condition; skip.Rows lists the kinds. An omission is harmless, and not returned, if the new
// plan makes the same one or offers it as a shortcut.
func NeededSkips(now *blueprint.Blueprint, was, is *blueprint.OperatorBlueprint) (needed []*skip.Rows) {
	for _, rows := range was.Skips {
		same := func(s *dag.Shortcut) bool { return s.Operator == is.Name && s.Skips.Equal(rows) }
		if !slices.ContainsFunc(inspect.OfferedShortcuts(now), same) && !slices.ContainsFunc(is.Skips, rows.Equal) {
			needed = append(needed, &rows)
		}
	}
	return needed
}
