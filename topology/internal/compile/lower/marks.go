package lower

import "github.com/weirstream/weir/topology/internal/compile/dag"

// marked returns build with the marks that the rules have given to the named step.
func (p *planner) marked(step string, build dag.Builder) dag.Builder {
	marks, found := p.graph.Marks[step]
	if !found || p.owner.Kind == dag.SinkOwner || marks.IfAligned && p.plan.Subtasks == 1 {
		return build
	}
	return dag.Configure(build, func(s *dag.StepSetup) { s.Marks = marks })
}
