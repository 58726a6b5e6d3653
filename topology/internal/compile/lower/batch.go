package lower

import (
	"maps"
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/netting"
	"github.com/weirstream/weir/topology/internal/compile/physical"
	"github.com/weirstream/weir/topology/internal/runtime/netchange"
	"github.com/weirstream/weir/topology/step"
)

// If all sinks behind a table write only the last row of each key in a checkpoint, its earlier rows are
// wasted work. netting/batches.go finds such tables, and this file merges their changes as early as it can:
//
//	a source, or the last rows of a stream  behind the stage Rows, whose stored rows stay current
//	an aggregate of a stream                behind the verb
//	an aggregate of a table                 in the verb, which computes each result once
//
// Nothing is held across a checkpoint, so a job gains or loses this at any restart. Some obstacles are
// known only when an attempt starts.

// merges returns the test whether an attempt may merge changes.
func (p *planner) merges() func(*dag.OperatorContext) bool {
	plan, rulesOff := p.plan, p.graph.Explanation.RulesOff
	return func(ctx *dag.OperatorContext) bool {
		// The topic may have rows that the state does not know, as after a savepoint is restored
		// (OutputsAhead) or state is dropped (OutputsInherited). An intermediate row may be the
		// only cause of their tombstones, so each must pass. Merging also needs aligned
		// checkpoints, because an unaligned barrier would overtake the rows that it releases.
		return !plan.OutputsAhead && !plan.OutputsInherited && plan.Backfill == nil && ctx.Aligned && !rulesOff
	}
}

// mergeVerb merges the results of the step that has just been added for the verb of o, if that is an
// aggregate without the step NAME.batch. policies has on_error for each source that feeds it.
func (p *planner) mergeVerb(o *dag.OperatorNode, policies map[int32]dag.ErrorPolicy) {
	if !p.mergeable[o.Name] || p.batched[o.Name] || o.Op != dag.Aggregate || o.In.Final {
		return
	}
	// An error that stops the job names the record since which the result has been failing, so that the
	// user can skip it. That takes every result.
	stops := func(e dag.ErrorPolicy) bool { return e.Policy == dag.Fail }
	if slices.ContainsFunc(slices.Collect(maps.Values(policies)), stops) && netting.Fallible(p.graph)[o.Name] {
		return
	}

	st, merges := &p.plan.Steps[len(p.plan.Steps)-1], p.merges()
	switch build := st.New; {
	case netting.IsRunningTotal(o) && !netting.Dimensions(p.graph)[o.Name]:
		physical.SetMerger(st, func(ctx dag.OperatorContext) dag.Operator {
			if !merges(&ctx) {
				return nil
			}
			return netchange.NewRowBatch(ctx.Sources)
		})
	case o.In.Table:
		physical.SetMerger(st, nil)
		st.New = func(ctx dag.OperatorContext) (dag.Operator, error) {
			return dag.Configure(build, func(s *dag.StepSetup) { s.Merges = merges(&ctx) })(ctx)
		}
	}
}

// mergeRows merges the changes of the stage Rows that has just been added for a source or an operator.
func (p *planner) mergeRows(owner string) {
	o := p.graph.Operator(owner)
	if !p.mergeable[owner] || o != nil && !keepsOneRecord(o) || !netting.FeedingState(p.graph)[owner] {
		return
	}

	merges, isDimension := p.merges(), netting.Dimensions(p.graph)[owner]
	physical.SetMerger(&p.plan.Steps[len(p.plan.Steps)-1], func(ctx dag.OperatorContext) dag.Operator {
		if !merges(&ctx) {
			return nil
		}
		return netchange.NewChangeBatch(ctx.Sources, isDimension)
	})
}

// keepsOneRecord reports whether o makes a table of one record for each key of a stream, such as the last.
func keepsOneRecord(o *dag.OperatorNode) bool {
	ranked := &o.Compiled.Traits.Ranked
	return o.Op == dag.TopN && !o.In.Table && ranked.Rows && !ranked.Numbered
}

// batch adds the step that merges the rows of the aggregate o, if it has one.
func (p *planner) batch(o *dag.OperatorNode, s *stream) *stream {
	if !p.batched[o.Name] {
		return s
	}

	merges := p.merges() // instances that do not merge have the same steps
	build := func(ctx dag.OperatorContext) (dag.Operator, error) {
		if !merges(&ctx) {
			return step.NewEach(step.Keep{}, ctx.Reject), nil
		}
		return netchange.NewRowBatch(ctx.Sources), nil
	}

	// The results of the verb are plain rows so far. Only the stage Rows makes them a table.
	in := *s
	in.shape.Table = false
	return p.append(&in, physical.Step{
		Name: o.Name + ".batch", Role: dag.RoleBatch, Does: "merge the rows of each key until the checkpoint", New: build,
	})
}
