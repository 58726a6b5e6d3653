package waiting

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/internal/compile/released"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// A step that takes records on arrival normally has an empty queue. The queue has records only
// while the job catches up on a backlog, or if an earlier edit has just ended its sorting. Refusing
// each change of its input for that would be too strict. These functions recognize such steps, so
// that their records are converted if possible, and the restore fails only if it finds one that
// does not fit.
//
// For example, a first edit sets the option "order: arrival" on a deduplication, and the job stops
// again before it has released all sorted records. Those are its leftovers. A second edit that
// reads a new column is accepted, and fails only if any remain.
//
// ../../doc.go defines "backlog" and "stage".

// backlogOf describes the records that can wait for a TTL in a step, and reports whether any can.
// For a stage Order that passes records on as they arrive, it falls back to the description of its
// operator. The field Unread of the result also lists the columns that earlier edits have left null
// or outdated.
func backlogOf(b *blueprint.Blueprint, step string) (blueprint.Backlog, bool) {
	backlog, found := b.BacklogIn(step)
	if !found && inspect.IsArrivalStage(b.Operator(step)) {
		backlog, found = b.BacklogIn(stepname.Owner(step))
	}
	backlog.Unread = slices.Concat(backlog.Unread, b.Lacking()[step])
	return backlog, found
}

// pairOf returns the stored and the new step of t, with their blueprints.
func (r *planner) pairOf(t *decision.Transition) diff.Pair {
	return diff.NewPair(r.before, r.now, r.before.Operator(t.From), r.now.Operator(t.To))
}

// isAffectedStage reports whether t is a stage Order that passes records on as they arrive, and
// needs a decision here. A decision is needed if the stage or its owner can queue a backlog, or if
// the edit does not fit its records.
func (r *planner) isAffectedStage(t *decision.Transition) bool {
	_, precedesBacklog := backlogOf(r.before, t.From)
	return inspect.IsArrivalStage(r.before.Operator(t.From)) && (precedesBacklog || misfits(t))
}

// misfits reports whether the comparison so far has found that the step would lose state, or would
// read a column that is null in its stored records.
func misfits(t *decision.Transition) bool { return len(t.Losses())+len(t.Nulls()) > 0 }

// leftovers plans the conversion of the records that remain from a time when the step still sorted.
// It returns nil if they fit as they are. If they cannot be converted, the result has an Obstacle.
func (r *planner) leftovers(t *decision.Transition) *action.WaitingRecords {
	p := r.pairOf(t)
	stored := blueprint.Backlog{Values: p.Was.Step.Inputs[0], Unread: r.before.Lacking()[t.From]}
	input := r.now.DescribeInput(r.graph.Operator(stepname.Owner(t.To)))

	w := &action.WaitingRecords{Step: t.Source()}
	w.Columns, w.Obstacle = r.conversionOf(p.Was, p.Is, stored, input)
	r.noteLacking(w, t, t)
	if w.Obstacle == "" && !w.Rewrites() {
		return nil
	}
	return w
}

// noteLacking makes later checkpoints remember which columns are null or outdated in the records of
// w, among the columns that nothing reads yet. If an edit adds the column tip and nothing reads it,
// the records continue with null there. A second edit that reads tip must know that. from is the
// step that has stored the records, and to is the step that gets them.
func (r *planner) noteLacking(w *action.WaitingRecords, from, to *decision.Transition) {
	if w.Obstacle != "" {
		return
	}
	o := r.graph.Operator(stepname.Owner(to.To))
	is := r.now.Operator(o.Name)
	columns := cmp.Or(w.Columns, new(keyed.Reshaping))
	// A top that keeps only the last row of each key, and never emits it again, has its queue
	// converted along with its other state. That conversion is in to.Inputs, and not in w.
	if to.Inputs() != nil && inspect.ShowsNoStoredRow(r.now, is) {
		columns = to.Inputs()[0]
	}

	earlier, read := r.before.Lacking()[from.From], inspect.ReadFromStored(r.now, is, verb.Left)
	owners := r.pairOf(to).Owners()
	// Outdated columns are noted only for an operator over one stream (no table and no join) whose
	// only stored records are those of a backlog.
	onlyBacklog := !o.In.Table && o.Sides == nil && r.storesOnlyBacklog(to)
	for _, c := range o.In.Fields.Columns {
		// A column is null if this edit or an earlier one has added it. It is outdated if its
		// formula changes (redefines).
		isNull := columns.Lacks(c.Name) || slices.Contains(earlier, columns.StoredName(c.Name))
		if !read.Has(c.Name) && (isNull || onlyBacklog && redefines(owners, columns, c.Name)) {
			lacking := action.Get[action.RememberNulls](to.Actions).Columns
			to.Do(action.RememberNulls{Columns: dag.AppendNew(lacking, c.Name)})
		}
	}
}

// storesOnlyBacklog reports whether the new step of t reads no stored records but those of a
// backlog. That holds for a step that stores no records, for a stage Order or another queue that
// takes records on arrival, and for a top that never emits a stored row again. QueuesOnlyBacklog
// looks at the stored step of a pair, so the new step is paired with itself.
func (r *planner) storesOnlyBacklog(t *decision.Transition) bool {
	is := r.now.Operator(t.To)
	return !inspect.StoresRecords(r.graph.Verbs, is) || inspect.IsArrivalStage(is) ||
		inspect.ShowsNoStoredRow(r.now, is) || diff.NewPair(r.now, r.now, is, is).QueuesOnlyBacklog()
}

// RemovedArrivalSteps returns the stages Order that pass records on as they arrive, and that only
// the stored plan has. Such a stage has entries only in a backlog, or just after it has stopped
// sorting.
func RemovedArrivalSteps(before, now *blueprint.Blueprint) (names []string) {
	// A plan of version 0 lacks the field Step, which WithSteps fills in.
	before, now = released.WithSteps(before, now)
	for _, o := range before.Operators {
		if o.StateKind == stage.Order && o.Step.Arrival && now.Operator(o.Name) == nil {
			names = append(names, o.Name)
		}
	}
	return names
}
