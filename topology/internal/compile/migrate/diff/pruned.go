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

// With optimizer.prune_state, a step stores only what its pipeline needs. If a join has kept the
// columns id and price, an edit cannot start to read note. If it has skipped the orders up to 100,
// an edit cannot lower that limit. This file compares what the stored step has left out with what
// the new one needs.
//
// ../../doc.go defines "shortcut" and "in-flight record".

// WithShortcutFields returns copies of a stored step and of its successor in now whose fields Kept
// can be compared. Kept lists the stored columns of each input, with nil for whole records. If a
// shortcut has dropped further columns, was.Pruned has the true list. The successor then gets the
// list that it would have with its own shortcut.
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

// PrunedNeed returns the text of DescribeNeed. It uses the names of the pipeline file, even for a
// script.
func PrunedNeed(was, is *blueprint.OperatorBlueprint) string {
	return DescribeNeed(was, is, scriptnames.Terms{})
}

// DescribeNeed lists the columns in is.Kept that was.Kept lacks, such as "note, tax", in the words
// of terms. It returns "" if none is missing, and a phrase if the new step needs whole records.
func DescribeNeed(was, is *blueprint.OperatorBlueprint, terms scriptnames.Terms) string {
	var missing []string
	for i, kept := range was.Kept {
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

// PrunedInFlight reports whether the in-flight records for an operator may lack a column that is
// now needed. They may have been pruned for that operator or for one upstream. Each such step needs
// a successor, perhaps renamed (Previously), that misses no column.
func PrunedInFlight(before, now *blueprint.Blueprint, operator string) bool {
	return slices.ContainsFunc(before.Operators, func(was blueprint.OperatorBlueprint) bool {
		if was.Kept == nil && was.Pruned == nil || !blueprint.Reaches(before, stepname.Owner(was.Name), []string{operator}) {
			return false
		}
		return !slices.ContainsFunc(now.Operators, func(is blueprint.OperatorBlueprint) bool {
			continues := is.Name == was.Name || is.Previously == was.Name
			return continues && PrunedNeed(WithShortcutFields(was, is, now)) == ""
		})
	})
}

// NeededSkips returns the elements of was.Skips that the new plan neither takes nor offers as a
// shortcut for is. Each describes something that the stored join has left out and may now need:
// input rows, pairs of rows, or copies of a lookup's rows.
func NeededSkips(now *blueprint.Blueprint, was, is *blueprint.OperatorBlueprint) (needed []*skip.Rows) {
	for _, rows := range was.Skips {
		same := func(s *dag.Shortcut) bool { return s.Operator == is.Name && s.Skips.Equal(rows) }
		if !slices.ContainsFunc(inspect.OfferedShortcuts(now), same) && !slices.ContainsFunc(is.Skips, rows.Equal) {
			needed = append(needed, &rows)
		}
	}
	return needed
}
