package lower

import (
	"errors"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/connect/encode"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// checkingNulls adds the check of a sink's not_null to build, which builds its first encoding step.
// That step lies behind the exchange, so it gets all records of a key of the sink in their order.
func (p *planner) checkingNulls(in *dag.SinkInput, build dag.Builder) dag.Builder {
	plan := p.plan
	return func(ctx dag.OperatorContext) (verb.Operator, error) {
		operator, err := build(ctx)
		if err != nil {
			return nil, err
		}
		each, ok := operator.(*step.Each)
		if !ok {
			return nil, errors.New("the sink cannot check single records for nulls")
		}

		check := &encode.NullCheck{
			NotNull: in.NotNull, Backfills: plan.Backfill != nil,
			GroupOf: func(r *record.Record) record.KeyGroup { return dag.EnsureGroup(r, ctx.Groups) },
		}
		check.Next, _ = each.Unwrap()
		if in.Replaces {
			check.Failing = ctx.Failing
		}
		return each.With(check), nil
	}
}
