package topology

import (
	"slices"

	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/verbs/delay"
	"github.com/weirstream/weir/topology/verb"
)

// The replay of weir verify lets exactly those delayed records leave that have left the job; see
// package verifying. A rebuild stops their clock. This file has the facts about a graph that both need.

// DelaysByWallClock reports whether an operator of g holds records until a time on the wall clock.
func DelaysByWallClock(g *Graph, operator string) bool {
	return delaysByWallClock(g.inner().Operator(operator))
}

func delaysByWallClock(o *dag.OperatorNode) bool {
	state, isDelay := o.Compiled.State.(*delay.State)
	return isDelay && !state.Timed
}

// HasWallClockDelays reports whether any operator of g holds records until a time on the wall clock.
func HasWallClockDelays(g *Graph) bool {
	return slices.ContainsFunc(g.Operators, func(o OperatorNode) bool { return delaysByWallClock(&o) })
}

// describeDelay returns the meaning of the time until which o holds records, if it is such an operator.
func describeDelay(o *dag.OperatorNode) (parts []string) {
	if !delaysByWallClock(o) {
		return nil
	}
	for _, x := range o.Expressions {
		parts = append(parts, "until "+dag.MeaningOf(&o.In, x.Program))
	}
	return parts
}

// VisitDelayed visits the key and the time of each record in a stored entry of such an operator.
func VisitDelayed(e verb.Entry, visit func(key []byte, until int64)) error {
	return keyed.VisitDelayed(e, visit)
}

// followsDelays reports whether an operator in upstream can tell when or in which order records leave
// a delay by the wall clock.
func followsDelays(g *dag.Graph, upstream map[string]bool) bool {
	readsTime := func(x dag.VerbExpression) bool {
		return slices.Contains(expression.Lint(x.Program.Source()).Variables, "timestamp")
	}
	isDelayed := map[string]bool{}
	for i := range g.Operators { // they are in topological order
		o := &g.Operators[i]
		if !upstream[o.Name] {
			continue
		}
		follows := slices.ContainsFunc(o.Inputs(), func(input string) bool { return isDelayed[input] })
		isStateful := o.Keyed && !delaysByWallClock(o) || o.Rows != nil
		if follows && (isStateful || slices.ContainsFunc(o.Expressions, readsTime)) {
			return true
		}
		isDelayed[o.Name] = follows || delaysByWallClock(o)
	}
	return false
}
