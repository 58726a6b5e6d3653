package render

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// This file prints what an edit of the pipeline does to the stored state. A topology.Change
// describes one step, or one field of its state. Its fate says what becomes of that state, for
// example that it is kept, migrated or dropped.

// Changes prints a table of the changes, except those that are warnings; see ChangeWarnings. With
// names, the table has a row for each view or table of the script that changes. If names is nil, it
// has a row for each change.
func Changes(w io.Writer, changes []topology.Change, names *scriptnames.Names) error {
	if names == nil {
		return stepChanges(w, changes)
	}
	return viewChanges(w, changes, names)
}

func stepChanges(w io.Writer, changes []topology.Change) error {
	s := NewScreen(w)
	rows := [][]string{{"OPERATOR", "FIELD", "FATE", "REASON"}}
	for _, c := range listed(changes) {
		rows = append(rows, []string{c.Operator, c.Field, fate(s, c), c.Reason})
	}
	return Table(w, rows)
}

// undecided is the fate of a step whose state depends on the loss of another.
const undecided = "-"

// listed returns the changes without the warnings. A step has a collateral loss if it could keep its
// state, but reads a table that loses its state because of another reader. While the list also has
// a loss that is not collateral, the user may still avoid both, so the step is shown as undecided.
func listed(changes []topology.Change) (list []topology.Change) {
	hasCause := slices.ContainsFunc(changes, func(c topology.Change) bool { return c.Loses && !c.Collateral })
	for _, c := range changes {
		switch {
		case c.Collateral && hasCause:
			c.Fate, c.Reason, c.Loses = undecided, "it continues if its tables do", false
			list = append(list, c)
		case !c.Warning:
			list = append(list, c)
		}
	}
	return list
}

// fate returns the fate of a change, in red if needsFlag is true of it and otherwise in green.
func fate(s Screen, c topology.Change) string {
	if needsFlag(c) {
		return s.Paint(Red, string(c.Fate))
	}
	return s.Paint(Green, string(c.Fate))
}

// needsFlag reports whether the job refuses to start with a change unless the user accepts it with
// a command-line flag. That is so if state is lost, or if the pipeline reads a field that the stored
// rows lack, and would get nulls for it.
func needsFlag(c topology.Change) bool { return c.Loses || c.Nulls }

// viewChanges prints a line for each view or table of a script that changes.
func viewChanges(w io.Writer, changes []topology.Change, names *scriptnames.Names) error {
	var views []string
	byView := map[string][]topology.Change{}
	for _, c := range listed(changes) {
		view := names.View(c.Operator)
		if byView[view] == nil {
			views = append(views, view)
		}
		byView[view] = append(byView[view], c)
	}

	s := NewScreen(w)
	rows := [][]string{{"VIEW OR TABLE", "FATE", "REASON"}}
	for _, view := range views {
		if c := summarize(byView[view], names); !c.Unchanged {
			rows = append(rows, []string{view, fate(s, c), c.Reason})
		}
	}
	if err := Table(w, rows); err != nil {
		return err
	}

	var err error
	switch changed := len(rows) - 1; {
	case changed == 0:
		_, err = fmt.Fprintln(w, "All views and tables are kept as they are.")
	case changed < len(views):
		_, err = fmt.Fprintln(w, "\nThe other views and tables are kept as they are.")
	}
	return err
}

// summarize merges the changes of a view's steps into one. The result is the change with the
// highest gravity. It has all reasons of that step, and those of every change that needs a flag. If
// that step has no state, the view counts as new or dropped only if all its steps are.
func summarize(changes []topology.Change, names *scriptnames.Names) topology.Change {
	changes = withinKeptView(changes)
	gravest := slices.MaxFunc(changes, func(a, b topology.Change) int { return cmp.Compare(gravity(a), gravity(b)) })
	// The gravest change is that of a step without state. Such steps come and go with an edit of
	// the query, which says little about the view. The view counts as kept if its steps have
	// different fates, or if the script still has it although its steps are dropped.
	if gravest.Stateless && !gravest.Unchanged {
		remains := gravest.Fate == verb.Dropped && names.Has(names.View(gravest.Operator))
		if remains || slices.ContainsFunc(changes, func(c topology.Change) bool { return c.Fate != gravest.Fate }) {
			gravest.Fate = verb.Kept
		}
		if gravest.Fate == verb.Kept {
			gravest.Reason = "its query has changed, which affects none of its state"
		}
		return gravest
	}

	var reasons []string
	// told has the operators and fields that have a reason already. Several steps can belong to one
	// operator, and only the first of them gives its reason.
	told := map[[2]string]bool{}
	for _, c := range changes {
		subject := [2]string{stepname.Owner(c.Operator), c.Field}
		// The changes of single fields of the gravest step count as part of the gravest change.
		isGravest := c == gravest || c.Operator == gravest.Operator && c.Field != ""
		if told[subject] || !isGravest && !needsFlag(c) {
			continue
		}

		told[subject] = true
		if reason := inScript(c, names); !slices.Contains(reasons, reason) {
			reasons = append(reasons, reason)
		}
	}
	gravest.Reason = strings.Join(reasons, ". ")
	return gravest
}

// withinKeptView adapts the changes of a view that keeps some state. A step or a column that comes or
// goes must not make the whole view look new or dropped.
func withinKeptView(changes []topology.Change) []topology.Change {
	continues := func(c topology.Change) bool {
		return !c.Stateless && (c.Fate == verb.Kept || c.Fate == verb.Migrated)
	}
	if !slices.ContainsFunc(changes, continues) {
		return changes
	}

	changes = slices.Clone(changes)
	for i := range changes {
		c := &changes[i]
		// Only state that is added or dropped needs other words.
		if c.Stateless || c.Fate != verb.New && c.Fate != verb.Dropped {
			continue
		}
		if c.Field == "" {
			c.Reason = fmt.Sprintf("the stored state continues, except that one step is %s (%s)", c.Fate, c.Reason)
		}
		if !c.Loses {
			c.Fate = verb.Migrated
		}
	}
	return changes
}

// gravity orders the changes of a view by what a user must know first. The result is 0 for the
// gravest kind of change, and lower for the others. In order, those kinds are: lost state, nulls in
// stored rows, an undecided fate, a recomputation, state that is not simply kept, any other change
// of a step with state, a change of a step without state, and no change.
func gravity(c topology.Change) int {
	levels := []bool{
		c.Loses, c.Nulls, c.Fate == undecided, c.Fate == topology.Computed,
		!c.Stateless && c.Fate != verb.Kept, !c.Stateless && !c.Unchanged, !c.Unchanged, true,
	}
	return -slices.Index(levels, true)
}

// inScript returns the reason for a change, after the name that the script has for the changed
// part.
func inScript(c topology.Change, names *scriptnames.Names) string {
	if part := names.Part(c.Operator, cmp.Or(c.Column, c.Field)); part != "" {
		return part + ": " + c.Reason
	}
	return c.Reason
}

// ChangeWarnings prints a paragraph for each of the changes that is a warning. names may be nil.
func ChangeWarnings(w io.Writer, changes []topology.Change, names *scriptnames.Names) {
	for _, c := range changes {
		if c.Warning {
			label := NewScreen(w).Paint(Yellow, "WARNING")
			fmt.Fprintf(w, "\n%s %s: %s\n", label, names.View(c.Operator), c.Reason)
		}
	}
}
