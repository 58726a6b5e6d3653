package lower

import "github.com/weirstream/weir/topology/internal/compile/dag"

// reportErrorsOfHistories makes errors count at once before a join with at: as_of or a window over a table.
// These read rows by time, so a replaced row still affects their results.
func (p *planner) reportErrorsOfHistories() {
	readByTime := map[dag.Owner]bool{}
	for i := range p.graph.Operators {
		if o := &p.graph.Operators[i]; o.Demand.AsOf || o.Demand.Windows {
			readByTime[o.Owner()] = true
		}
	}

	for i, st := range p.plan.Steps {
		if readByTime[st.Owner] {
			p.plan.Steps[i].New = withoutHeldErrors(st.New)
		}
	}
}

func withoutHeldErrors(build dag.Builder) dag.Builder {
	return func(ctx dag.OperatorContext) (dag.Operator, error) {
		ctx.Failing = nil
		return build(ctx)
	}
}
