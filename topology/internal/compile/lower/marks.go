package lower

import "github.com/weirstream/weir/topology/internal/compile/dag"

// marked returns build with the marks that the rules have given to the named node of the logical plan.
func (p *planner) marked(node string, build dag.Builder) dag.Builder {
	n := p.graph.Logical.Node(node)
	if n == nil || p.owner.Kind == dag.SinkOwner || n.Marks.IfAligned && p.plan.Subtasks == 1 {
		return build
	}
	return dag.Configure(build, func(s *dag.StepSetup) { s.Marks, s.In = n.Marks, &n.Inputs[0].Shape })
}
