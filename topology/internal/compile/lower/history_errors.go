package lower

import (
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/verb"
)

// An error in a row of a table normally waits for the checkpoint, and is forgotten if the row is
// replaced first. That would be wrong for an exchange rate that is invalid from 9:00 to 9:01, if a
// join reads rates as of each order: the orders of that minute would silently lack their rate.

// reportErrorsOfHistories makes the operators upstream of a join with at: as_of, or of a window
// over a table, pass each error to on_error at once. Those readers use the past versions of a row,
// so a replaced row still affects their results.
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

// withoutHeldErrors builds a step without the place where errors wait, so each goes to on_error at
// once.
func withoutHeldErrors(build dag.Builder) dag.Builder {
	return func(ctx dag.OperatorContext) (verb.Operator, error) {
		ctx.Failing = nil
		return build(ctx)
	}
}
