package lower

import "github.com/weirstream/weir/topology/internal/dag"

// builder is the type of physical.Step.New.
type builder = func(dag.OperatorContext) (dag.Operator, error)

// marked returns build with the marks that the rules have given to the named node of the logical plan.
func (p *planner) marked(node string, build builder) builder {
	n := p.graph.Logical.Node(node)
	if n == nil || p.owner.Kind == dag.SinkOwner || n.Marks.IfAligned && p.plan.Subtasks == 1 {
		return build
	}
	return func(ctx dag.OperatorContext) (dag.Operator, error) {
		return build(dag.WithMarks(ctx, n.Marks, &n.Inputs[0].Shape))
	}
}
