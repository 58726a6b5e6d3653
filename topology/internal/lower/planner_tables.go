package lower

import (
	"github.com/weirstream/weir/topology/internal/change"
	"github.com/weirstream/weir/topology/internal/dag"
	"github.com/weirstream/weir/topology/internal/physical"
	"github.com/weirstream/weir/topology/step"
)

// tagInput gives the rows of input i their keys, if the verb of o is merge.
func (p *planner) tagInput(o *dag.OperatorNode, i int, s *stream) *stream {
	tags, merges := o.MergeTags()
	if !merges {
		return s
	}
	in := *s
	in.shape.Table = p.streams[o.From[i]].shape.Table
	out := p.append(&in, physical.Step{
		Name: o.Name + ".key." + o.From[i], Role: dag.RoleInput, Does: "tag the keys with " + tags[i],
		New: dag.TagRows(tags[i], in.shape.Table),
	})
	out.shape.Table, out.route = false, unrouted
	return out
}

// expand is lift for a verb that has a list of results for each row.
func expand(build func(dag.OperatorContext) (dag.Operator, error)) func(dag.OperatorContext) (dag.Operator, error) {
	return func(ctx dag.OperatorContext) (dag.Operator, error) {
		return change.Expand(ctx.Reject, func(reject step.Reject) (dag.Operator, error) {
			ctx.Reject = reject
			return build(ctx)
		})
	}
}
