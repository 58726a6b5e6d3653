package migrate

import (
	"fmt"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/physical"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
)

// Some state consists of whole records: those that wait for the watermark or for a match, and the
// rows of a list or a table. The old pipeline has computed them, and the new one reads them. If only
// the steps before the state have changed, they give the results of the old pipeline. If only the
// steps that read them have changed, they give those of the new one. If both have changed, they give
// the results of neither: a record may lack a field, or have it in another unit.

// recordStorer is a verb.State that tells whether it contains input records. Any other state may, unless
// its verb sets verb.Compiled.OnlyExpressions.
type recordStorer interface {
	StoresRecords() bool
}

// storesRecords reports whether the state of o may contain input records.
func storesRecords(r *dag.Registry, o *blueprint.OperatorBlueprint) bool {
	if state, err := blueprint.StateOf(r, o); err == nil {
		if s, ok := state.(recordStorer); ok {
			return s.StoresRecords()
		}
	}
	_, readsValues := o.StateArgs[dag.InputArg]
	return readsValues || stage.IsKind(o.StateKind) && o.StateKind != stage.Sequence
}

// staleRecords objects to stored records that the pipeline would misread, and notes any other
// change before an operator that continues.
func (c *comparison) staleRecords() objection {
	exact := staleBetween(c.before, c.now)
	return func(p operatorPair, t *Transition) string {
		if !p.castsStreams(t) {
			return exact(p, t)
		}
		p = p.withoutDigits()
		return staleBetween(p.before, p.now)(p, t)
	}
}

func staleBetween(before, now *blueprint.Blueprint) objection {
	inputs := &paths{from: before, to: now, stopAtAggregates: true}
	contents := &paths{from: before, to: now, stopAtAggregates: true, skipSelections: true}
	readers := &paths{from: now, to: before, stopAtAggregates: true}
	columns := newColumnPaths(inputs)
	return func(p operatorPair, t *Transition) string {
		was, is := p.was, p.is
		switch {
		case inputs.sameInputs(was.From, is.From):
		case !storesRecords(blueprint.VerbsOf(p.now), was), sortsResults(was), p.queuesOnlyBacklog():
			t.note("the steps before it have changed, which applies only to new records")
		case columns.sameWhereRead(t), sameResults(p.before, p.now, was, is):
		case contents.bothSidesChanged(was, is):
			return "the steps before both of its sides have changed, so it would match old records with new ones; " +
				"dropping the state loses the stored records; to keep them, change one side at a time, " +
				"with a copy of any step that both sides share"
		case readers.readAsBefore(is, was):
			t.note("the steps before it have changed, and the records that it has stored keep their old fields and values")
		default:
			return fmt.Sprintf(
				"it has stored records, and both the steps that compute them and the steps that read them have changed, "+
					"so they may lack a field or mean something else; dropping the state loses them; to keep them, "+
					"change the steps before it first, and the rest once %s", replacedWhen(is))
		}
		return ""
	}
}

// misreadsInFlight reports whether the pipeline of p would misread in-flight records that the pipeline
// before has left for the step of d.
func misreadsInFlight(
	p *physical.Plan, before, now *blueprint.Blueprint, d physical.Destination,
) bool {
	if d.Target.Kind != physical.ToStep {
		return false
	}
	was := before.Operator(stepname.Owner(p.Steps[d.Target.Index].Name))
	if was == nil {
		return false
	}
	order := operatorPair{before, now, before.Operator(was.Name + stepname.Order), now.Operator(was.Name + stepname.Order)}
	if sortsResults(order.was) && p.Steps[d.Target.Index].Role != dag.RoleEncode {
		return !sortsResults(order.is) || order.redirectsResults()
	}
	if prunedInFlight(before, now, was.Name) {
		return true
	}
	is := now.Operator(was.Name)
	if is == nil {
		return false
	}
	if followsSorter(before, was) && !followsSorter(now, is) { // the records of that queue would overtake them
		return true
	}
	inputs := &paths{from: before, to: now, stopAtAggregates: true}
	readers := &paths{from: now, to: before, stopAtAggregates: true}
	return !inputs.sameInputs(was.From, is.From) && !readers.sameReader(is, was)
}

// replacedWhen says when o no longer has the records that it has stored so far.
func replacedWhen(o *blueprint.OperatorBlueprint) string {
	switch o.StateKind {
	case stage.Order:
		return "the watermark has passed those records"
	case stage.Rows:
		return "each key has a new row"
	}
	return "those records have left its state"
}

// bothSidesChanged reports whether a is a join, and the paths to both of its sides differ from those of b.
func (p *paths) bothSidesChanged(a, b *blueprint.OperatorBlueprint) bool {
	aLeft, aRight := joinSides(a)
	bLeft, bRight := joinSides(b)
	return aRight != nil && bRight != nil && !p.sameInputs(aLeft, bLeft) && !p.sameInputs(aRight, bRight)
}

// readAsBefore reports whether each path that the stored records of a take is also one of those of b.
func (p *paths) readAsBefore(a, b *blueprint.OperatorBlueprint) bool {
	switch a.StateKind {
	case stage.Rows, stage.Merge:
		return p.sameReaders(stepname.Owner(a.Name), stepname.Owner(b.Name))
	case stage.Order:
		a, b = p.from.Operator(stepname.Owner(a.Name)), p.to.Operator(stepname.Owner(b.Name))
	}
	return a != nil && b != nil && p.sameReader(a, b)
}

// note adds a remark to the change of the operator itself.
func (t *Transition) note(remark string) {
	t.Changes[0].Reason += "; " + remark
	t.remarked = true
}
