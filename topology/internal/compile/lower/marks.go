package lower

import "github.com/weirstream/weir/topology/internal/compile/dag"

// Package rewrite leaves notes for steps by name, such as "total.order need not sort". This file
// hands them over. The step of a sink gets none, because a sink may have the name of an operator. A
// note with IfAligned drops unread fields before records move to another subtask. That is pointless
// with one subtask, so such a note is left out too, unless it has BehindUnnest.

// marked returns build with the marks that the rules have given to the named step.
func (p *planner) marked(step string, build dag.Builder) dag.Builder {
	marks, found := p.graph.Marks[step]
	if !found || p.owner.Kind == dag.SinkOwner || marks.IfAligned && p.plan.Subtasks == 1 && !marks.BehindUnnest {
		return build
	}
	return dag.Configure(build, func(s *dag.StepSetup) { s.Marks = marks })
}

// withPrunedList lets an UNNEST leave out the members that nothing reads; see shortcut/members.go.
func withPrunedList(o *dag.OperatorNode, build dag.Builder) dag.Builder {
	if o.PrunedList == nil {
		return build
	}
	return dag.Configure(build, func(setup *dag.StepSetup) { setup.PrunedList = o.PrunedList })
}
