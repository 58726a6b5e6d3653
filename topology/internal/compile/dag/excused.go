package dag

import (
	"slices"

	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/verb"
)

// DeletesExcusedRows reports whether o needs change.LiftExcused. Its present guards do not matter,
// because an edit may have removed them.
func (o *OperatorNode) DeletesExcusedRows() bool {
	return o.projectsForJoins() || o.SplitsExcusedRows()
}

// SplitsExcusedRows reports whether o computes a key for joins that can fail, and has other readers
// too. Only the joins may then get the deletions of change.LiftExcused.
func (o *OperatorNode) SplitsExcusedRows() bool {
	if o.Op != Project || !o.ForwardsChanges() || o.Demand.onlyJoins {
		return false
	}
	return slices.ContainsFunc(o.Expressions, func(e VerbExpression) bool {
		return o.Demand.joinKeys.Has(e.Arg.Name) && e.Program.CanFail()
	})
}

// TakesExcusedRows reports whether o ignores the deletion of a row that it does not have.
func (o *OperatorNode) TakesExcusedRows() bool { return o.Op == Join || o.projectsForJoins() }

// addJoinReader is the part of addReader for onlyJoins and joinKeys.
func (d *Demand) addJoinReader(o *OperatorNode, side int) {
	d.onlyJoins = (d.onlyJoins || !d.read) && o.TakesExcusedRows()

	if o.Op == Join && o.KeyOf(side) != nil {
		d.joinKeys = d.joinKeys.WithPaths(o.KeyOf(side).Program.Paths()...)
	}
	if o.projectsForJoins() {
		isNoKey := func(name string) bool { return !o.Demand.joinKeys.Has(name) }
		d.joinKeys = d.joinKeys.Union(o.ReadColumns(side, isNoKey))
	}
}

// projectsForJoins reports whether o computes the rows of a table that only joins read.
func (o *OperatorNode) projectsForJoins() bool {
	return o.Op == Project && o.ForwardsChanges() && o.Demand.onlyJoins
}

// program returns the program that the step runs for e.
func (s StepSetup) program(e verb.Expression) *expression.Program {
	p := s.KeyRules.Program(ProgramOf(e))
	if s.Excused && p != nil {
		return p.Excused()
	}
	return p
}
