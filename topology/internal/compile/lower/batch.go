package lower

import (
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/physical"
	"github.com/weirstream/weir/topology/internal/runtime/netchange"
	"github.com/weirstream/weir/topology/step"
)

// If all sinks behind an aggregate write only the last row of each key in a checkpoint, its earlier
// rows are wasted work. The step total.batch, between total and total.rows, merges them.
// netting/batches.go chooses the aggregates. Some obstacles are known only when the job starts, so
// the step may turn out to pass each row on.

// batch adds the step that merges the rows of the aggregate o, if no output needs each of them.
func (p *planner) batch(o *dag.OperatorNode, s *stream) *stream {
	if !p.batched[o.Name] {
		return s
	}

	plan, rulesOff := p.plan, p.graph.Explanation.RulesOff // instances with and without rules have the same steps
	build := func(ctx dag.OperatorContext) (dag.Operator, error) {
		// The topic may have rows that the state does not know, as after a savepoint is restored
		// (OutputsAhead) or state is dropped (OutputsInherited). An intermediate row may be the
		// only cause of their tombstones, so each must pass. Merging also needs aligned
		// checkpoints, because an unaligned barrier would overtake the rows that it releases.
		if plan.OutputsAhead || plan.OutputsInherited || plan.Backfill != nil || !ctx.Aligned || rulesOff {
			return step.NewEach(step.Keep{}, ctx.Reject), nil
		}
		return netchange.NewBatch(ctx.Sources), nil
	}

	// The results of the verb are plain rows so far. Only the stage Rows makes them a table.
	in := *s
	in.shape.Table = false
	return p.append(&in, physical.Step{
		Name: o.Name + ".batch", Role: dag.RoleBatch, Does: "merge the rows of each key until the checkpoint", New: build,
	})
}
