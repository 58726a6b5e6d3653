package lower

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/netting"
	"github.com/weirstream/weir/topology/internal/compile/physical"
	"github.com/weirstream/weir/topology/internal/runtime/netchange"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/internal/runtime/tables"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// If all sinks behind a table write only the last row of each key in a checkpoint, its earlier rows
// are wasted work. netting/batches.go finds such tables. This file lets their steps merge changes,
// that is, hold them until the checkpoint barrier and emit only one for each key. Where that
// happens depends on what makes the table:
//
//	a source, or the last rows of a stream  behind the stage Rows, whose stored rows stay current
//	an aggregate                            in the verb, which computes each result once
//
// Nothing is held across a checkpoint, so merging can be turned on or off at any restart without a
// change of state. Some reasons not to merge are known only when an attempt starts; see
// physical.Plan.Merges.

// mergeVerb allows the aggregate o to merge its results, which means that it emits only the last
// one of each key before a checkpoint barrier. The step of its verb must be the last one in the
// plan so far. mergeVerb does nothing unless mergesInVerb holds.
func (p *planner) mergeVerb(o *dag.OperatorNode) {
	if !p.mergesInVerb(o) {
		return
	}

	// A dimension is a table that leads to the right side of a join. The first row of each of its
	// keys is not held back, because the left rows would be joined without it until the barrier.
	st, isDimension := &p.plan.Steps[len(p.plan.Steps)-1], netting.Dimensions(p.graph)[o.Name]
	st.New = dag.Configure(st.New, func(s *dag.StepSetup) { s.IsDimension = isDimension })
	st.AllowMerging(nil) // the verb merges by itself, and needs no operator behind it
}

// keepCausesApart forbids merging before each step whose sources differ in on_error. A failing row
// takes the policy of its last change, and merging can alter which change that is. Suppose that a
// join gets a good order and then a bad rate. If the order is held until the barrier, it is the
// order that fails, and a policy to drop bad orders would hide the bad rate.
func (p *planner) keepCausesApart() {
	mixed := map[int]bool{}
	for _, r := range p.rejects {
		for _, policy := range r.policies {
			// The entry for NoSource serves as the reference: if any policy differs from it, the
			// step has more than one.
			if policy != r.policies[physical.NoSource] {
				mixed[r.step] = true
			}
		}
	}
	p.plan.ForbidMergingBefore(mixed)
}

// markMergeableOutputs tells the job for which topics it must decide whether to merge.
func (p *planner) markMergeableOutputs() {
	for i := range p.plan.Outputs {
		o := &p.plan.Outputs[i]
		writesRows := func(k dag.SinkNode) bool { return k.Writes(o.Topic) && p.graph.WritesRows(&k) }
		o.Rows = o.Netted || slices.ContainsFunc(p.graph.Sinks, writesRows)
	}
	p.plan.MarkMergeableOutputs()
}

// prepareSequence tells the stage Sequence that has just been added whether an earlier step may
// have held its rows until the barrier. That stage keeps the times of each key's rows from
// decreasing. The watermark can pass a held row, so the stage must then remember keys for longer;
// see stage.NewSequence.
func (p *planner) prepareSequence() {
	plan, i := p.plan, len(p.plan.Steps)-1
	build := plan.Steps[i].New
	plan.Steps[i].New = func(ctx dag.OperatorContext) (verb.Operator, error) {
		// Whether steps merge is decided for each attempt. It depends on Aligned, the promise that no
		// barrier of the attempt overtakes records.
		ctx.Merges = plan.HandlesMerged(i, ctx.Aligned)
		return build(ctx)
	}
}

// mergesInVerb reports whether o is an aggregate whose intermediate results no output needs. It is
// false if o already emits only at barriers, or reads a table whose rows can become final.
func (p *planner) mergesInVerb(o *dag.OperatorNode) bool {
	hasFinalRows := o.In.Table && o.In.Final
	return p.mergeable[o.Name] && o.Op == dag.Aggregate && !o.Compiled.EmitsAtBarriers && !hasFinalRows
}

// mergeRows allows the stage Rows of a source or an operator to merge its changes. That stage must
// be the last step in the plan so far. An operator qualifies only if it keeps one record for each
// key of a stream. Merging here pays only if an operator with state lies downstream.
func (p *planner) mergeRows(owner string) {
	if !p.mergesRows(owner) {
		return
	}

	isDimension, unions := netting.Dimensions(p.graph)[owner], p.carryUnions[owner]
	p.plan.Steps[len(p.plan.Steps)-1].AllowMerging(func(ctx dag.OperatorContext) verb.Operator {
		rows, _ := ctx.State(stage.RowsTable) // the stage has opened it, and nil only gets the largest limit
		o := netchange.Options{Sources: ctx.Sources, CarriesUnions: unions}
		return netchange.NewChangeBatch(o, tables.MergeLimit(rows), isDimension)
	})
}

func (p *planner) mergesRows(owner string) bool {
	o := p.graph.Operator(owner)
	return p.mergeable[owner] && (o == nil || keepsOneRecord(o)) && netting.FeedingState(p.graph)[owner]
}

// MergingSteps counts the steps of g that may have a buffer in which they merge changes.
func MergingSteps(g *dag.Graph) (n int) {
	p := planner{graph: g, mergeable: netting.Decide(g).Mergeable(g, nil)}
	for name := range p.mergeable {
		if o := g.Operator(name); p.mergesRows(name) || o != nil && p.mergesInVerb(o) {
			n++
		}
	}
	return n
}

// keepsOneRecord reports whether o makes a table of one record for each key of a stream, such as
// the last. That is a top-1 which emits its input rows as they are (Ranked.Rows). Ranked.Numbered
// is false for it, because only several rows of one key need a number to tell them apart.
func keepsOneRecord(o *dag.OperatorNode) bool {
	ranked := &o.Compiled.Traits.Ranked
	return o.Op == dag.TopN && !o.In.Table && ranked.Rows && !ranked.Numbered
}

// batch adds the step NAME.batch behind the aggregate o, if netting has chosen o for it. The step
// only passes on the rows that the verb has merged. The step is part of the plans whose digests are
// stored in revisions. revision.Earlier computes those digests from today's steps, and would not
// recognize an unchanged pipeline without it.
func (p *planner) batch(o *dag.OperatorNode, s *stream) *stream {
	if !p.batched[o.Name] {
		return s
	}

	build := func(ctx dag.OperatorContext) (verb.Operator, error) {
		return step.NewEach(step.Keep{}, ctx.Reject), nil
	}

	// The results of the verb are plain rows so far. Only the stage Rows makes them a table.
	in := *s
	in.shape.Table = false
	return p.append(&in, physical.Step{
		Name: o.Name + ".batch", Role: dag.RoleBatch, Does: "merge the rows of each key until the checkpoint", New: build,
	})
}
