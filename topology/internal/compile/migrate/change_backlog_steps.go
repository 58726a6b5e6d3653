package migrate

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// A step with event time describes its input even if it takes records on arrival. Its queue then has
// records only in a backlog, or just after an edit has ended its sorting. The backlogRules judge those.

// queuer is a verb.State that has input records nowhere but in its queue.
type queuer interface {
	OnlyQueuesRecords()
}

// queuesOnlyBacklog reports whether the stored step is a queuer that takes records on arrival.
func (p operatorPair) queuesOnlyBacklog() bool {
	if p.was == nil || !p.was.Step.Arrival || p.was.Copied || len(p.was.Step.Inputs) != 1 {
		return false
	}
	state, _ := blueprint.StateOf(blueprint.VerbsOf(p.now), p.was) // Compare reports the error
	_, queues := state.(queuer)
	return queues && blueprint.GraphOf(p.now) != nil
}

// isArrivalStage reports whether o is a stage Order that takes records on arrival. o may be nil.
func isArrivalStage(o *blueprint.OperatorBlueprint) bool {
	return o != nil && o.StateKind == stage.Order && o.Step.Arrival && !o.Copied
}

// backlogOf is blueprint.BacklogIn, and also describes the records in the stage before such a step.
// Unread includes the columns that earlier edits have left null or outdated.
func backlogOf(b *blueprint.Blueprint, step string) (blueprint.Backlog, bool) {
	backlog, found := blueprint.BacklogIn(b, step)
	if !found && isArrivalStage(b.Operator(step)) {
		backlog, found = blueprint.BacklogIn(b, stepname.Owner(step))
	}
	backlog.Unread = slices.Concat(backlog.Unread, blueprint.LackingOf(b)[step])
	return backlog, found
}

func (r *backlogRules) pairOf(t *Transition) operatorPair {
	return operatorPair{r.before, r.now, r.before.Operator(t.From), r.now.Operator(t.To)}
}

// judgesStage reports whether the rules apply to a stage Order that sorts nothing.
func (r *backlogRules) judgesStage(t *Transition) bool {
	_, precedesBacklog := backlogOf(r.before, t.From)
	return isArrivalStage(r.before.Operator(t.From)) && (precedesBacklog || t.misfits())
}

func (t *Transition) misfits() bool { return len(t.Losses())+len(t.Nulls()) > 0 }

// leftovers is judge for a step with queuesOnlyBacklog in which no record waits for a TTL.
func (r *backlogRules) leftovers(t *Transition) *waitingRecords {
	p := r.pairOf(t)
	stored := blueprint.Backlog{Values: p.was.Step.Inputs[0], Unread: blueprint.LackingOf(r.before)[t.From]}
	input := blueprint.DescribeInput(r.now, r.graph.Operator(stepname.Owner(t.To)))

	w := &waitingRecords{step: t.source()}
	w.columns, w.obstacle = r.fit(p.was, p.is, stored, input)
	r.noteLacking(w, t, t)
	if w.obstacle == "" && !w.rewrites() {
		return nil
	}
	return w
}

// noteLacking adds the unread columns that are null or outdated in the records of w to those for LackingAfter.
func (r *backlogRules) noteLacking(w *waitingRecords, from, to *Transition) {
	if w.obstacle != "" {
		return
	}
	o := r.graph.Operator(stepname.Owner(to.To))
	is := r.now.Operator(o.Name)
	columns := cmp.Or(w.columns, new(keyed.Reshaping))
	if to.inputs != nil && showsNoStoredRow(r.now, is) {
		columns = to.inputs[0]
	}

	earlier, read := blueprint.LackingOf(r.before)[from.From], readFromStored(r.now, is, verb.Left)
	owners := r.pairOf(to).owners()
	onlyBacklog := !o.In.Table && o.Sides == nil && r.storesOnlyBacklog(to)
	for _, c := range o.In.Fields.Columns {
		isNull := columns.Lacks(c.Name) || slices.Contains(earlier, columns.StoredName(c.Name))
		if !read.Has(c.Name) && (isNull || onlyBacklog && owners.redefines(columns, c.Name)) {
			to.lacking = dag.AppendNew(to.lacking, c.Name)
		}
	}
}

// storesOnlyBacklog reports whether the new step of t reads no stored records but those of a backlog.
func (r *backlogRules) storesOnlyBacklog(t *Transition) bool {
	is := r.now.Operator(t.To)
	return !storesRecords(r.graph.Verbs, is) || isArrivalStage(is) || showsNoStoredRow(r.now, is) ||
		operatorPair{r.now, r.now, is, is}.queuesOnlyBacklog()
}
