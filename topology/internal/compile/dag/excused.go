package dag

import (
	"slices"

	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/compile/logical"
	"github.com/weirstream/weir/topology/verb"
)

// DeletesExcusedRows reports whether o needs change.LiftExcused. Its present guards do not matter,
// because an edit may have removed them.
func (o *OperatorNode) DeletesExcusedRows() bool {
	isSQL := func(e VerbExpression) bool { return e.Program.SQL() != nil }
	return o.projectsForJoins() && slices.ContainsFunc(o.Expressions, isSQL)
}

// projectsForJoins reports whether o computes the rows of a table that only joins read.
func (o *OperatorNode) projectsForJoins() bool {
	return o.Op == logical.Project && o.ForwardsChanges() && o.Demand.onlyJoins
}

// program returns the program that the step runs for e.
func (s StepSetup) program(e verb.Expression) *expression.Program {
	p := s.KeyRules.Program(ProgramOf(e))
	if s.Excused && p != nil {
		return p.Excused()
	}
	return p
}
