package dag

import (
	"slices"

	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/verb"
)

// In a join with ON kind = 'shop' AND CAST(code AS INT) = shops.id, the cast gives the join key, so
// it runs before kind is tested. A row of another kind may have the code 'n/a', and must not fail.
// So kind = 'shop' becomes a guard of the cast: if the cast fails for a row that the guard
// excludes, the error is excused, and the value is null.
//
// A join may have stored such an excused row. Suppose that a map before the join computes the cast,
// an edit removes the guard, and the row is then deleted. The map now fails on the old row, so the
// join would never get the deletion. The map therefore computes a failing old row again with all
// errors excused, and deletes that result.
//
// The map cannot know whether the join has stored that row, so the deletion may be an extra one. A
// join ignores the deletion of a row that it does not have, but a count would subtract the row.
// This file finds the maps that send these deletions, and the readers that may get them.
// lower/excused.go adds the steps.
//
// In the code, a map is an operator with the Op Project. It ForwardsChanges if it turns the changes
// of a table into changes without storing them.

// DeletesExcusedRows reports whether o sends the extra deletions. Its present guards do not matter,
// because an edit may have removed them.
func (o *OperatorNode) DeletesExcusedRows() bool {
	return o.projectsForJoins() || o.SplitsExcusedRows()
}

// SplitsExcusedRows reports whether o is a map that computes a join key which can fail, and also
// has readers other than joins. Its output must then be split, so that the extra deletions reach
// the joins and no other reader.
func (o *OperatorNode) SplitsExcusedRows() bool {
	if o.Op != Project || !o.ForwardsChanges() || o.Demand.onlyJoins {
		return false
	}
	return slices.ContainsFunc(o.Expressions, func(e VerbExpression) bool {
		return o.Demand.joinKeys.Has(e.Arg.Name) && e.Program.CanFail()
	})
}

// TakesExcusedRows reports whether o may get the extra deletions: it is a join, or a map that leads
// only to joins.
func (o *OperatorNode) TakesExcusedRows() bool { return o.Op == Join || o.projectsForJoins() }

// addJoinReader notes whether only joins read the stream so far, and which columns their keys need.
func (d *Demand) addJoinReader(o *OperatorNode, side int) {
	// onlyJoins starts as false, so it is ignored for the first reader, for which d.read is not set
	// yet.
	d.onlyJoins = (d.onlyJoins || !d.read) && o.TakesExcusedRows()

	if o.Op == Join && o.KeyOf(side) != nil {
		d.joinKeys = d.joinKeys.WithPaths(o.KeyOf(side).Program.Paths()...)
	}
	// Follow the keys through a map: with map: {k: a + b} before a join by k, they need a and b.
	if o.projectsForJoins() {
		isNoKey := func(name string) bool { return !o.Demand.joinKeys.Has(name) }
		d.joinKeys = d.joinKeys.Union(o.ReadColumns(side, isNoKey))
	}
}

// projectsForJoins reports whether o computes the rows of a table that only joins read.
func (o *OperatorNode) projectsForJoins() bool {
	return o.Op == Project && o.ForwardsChanges() && o.Demand.onlyJoins
}

// program returns the version of e that the step runs. If stored keys were made from e by the rules
// of key form 0, KeyRules selects the version with those rules, so that the keys stay the same. If
// s.Excused is set, all errors of the program are excused.
func (s StepSetup) program(e verb.Expression) *expression.Program {
	p := s.KeyRules.Program(ProgramOf(e))
	if s.Excused && p != nil {
		return p.Excused()
	}
	return p
}
