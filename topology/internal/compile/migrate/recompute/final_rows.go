package recompute

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/internal/compile/steps"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/ordering"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// A backfill lacks the rows that have expired from a table, so a count over that table would lose
// them; see expired.go. This file has the readers that lose nothing, because they pass single rows
// on:
//
//	join with a TTL -> map -> last_row by the sink's key -> sink
//
// After an edit of the map, the scan gives last_row the open rows, which are those that have not
// expired. The results of the expired rows are in the sink, and only have to stay there.
//
// Two things can go wrong. The last change of an expired row may still be on its way, and no scan
// can repeat it. And an expired row may share its key with an open one, so last_row must keep it.
//
// ../../doc.go defines "backfill".

// needsNoExpiredRows reports whether o passes single rows on, and has done so for the same table
// before the edit. It is either a last_row operator with an unchanged key, or one that only stores
// a table (stage.TableState) and has no waiting changes. All its steps must have existed, and none
// may have a sorted copy.
func (p *planner) needsNoExpiredRows(o *dag.OperatorNode) bool {
	table := inspect.TableOf(p.now, o.From[0])
	// The table must keep its rows, or be the result of another such reader. Those are recognized by
	// the action RefuseInFlight, which computeOpenRows gives them.
	if table == "" || p.tables[table] != keptTable && !action.Has[action.RefuseInFlight](p.list.To(table).Actions) {
		return false
	}

	// A new step has passed no rows on so far. A sorted copy would not get the action
	// KeepFinalRows; see sorted_copies.go.
	unfit := func(t *decision.Transition) bool {
		stored := p.before.Operator(t.From)
		return stored == nil || stored.Copied || p.now.Operator(t.To).Copied
	}
	if slices.ContainsFunc(p.stepsOf(o), unfit) {
		return false
	}

	was := p.before.Operator(p.list.To(o.Name).From) // not nil, because no step is unfit
	if !p.sameTable(was.From[0], o.From[0]) {
		return false
	}
	if p.keptLatest(o) { // o is a last_row, and was one with the same options and columns
		return was.Key == p.now.Operator(o.Name).Key
	}

	_, stores := o.Compiled.State.(*stage.TableState)
	_, stored := p.storedState(was.Name).(*stage.TableState)
	return stores && stored && !p.mayHoldChanges(o)
}

// mayHoldChanges reports whether changes may wait in the stored state of o. Such a change may be
// the last one of a row that the table no longer has.
func (p *planner) mayHoldChanges(o *dag.OperatorNode) bool {
	return slices.ContainsFunc(p.stepsOf(o), func(t *decision.Transition) bool {
		return inspect.WaitingIn(p.now.Verbs(), p.before, t.From) != ordering.Never
	})
}

// computeOpenRows computes a reader for which needsNoExpiredRows holds, from the rows that have not
// expired. A last_row operator, whose state is a FinalCarrier, also keeps the final rows that it
// still needs.
//
// The restore normally drops the in-flight records of a computed reader, because the scan repeats
// their effect. Here one may be the last change of an expired row, which the scan lacks. The action
// RefuseInFlight keeps the restore from dropping it silently.
func (p *planner) computeOpenRows(o *dag.OperatorNode) error {
	if err := p.compute(o, o.From); err != nil {
		return err
	}

	for _, t := range p.stepsOf(o) {
		t.Do(action.RefuseInFlight{})
	}
	if carrier, ok := o.Compiled.State.(action.FinalCarrier); ok {
		p.carryFinalRows(o, carrier)
	}
	return nil
}

// carryFinalRows makes the restore drop the state of o, except for the final rows that share their
// keys with open rows; see ../convert/final_rows.go. It reports a loss if those final rows cannot
// be converted, and one if the last change of an expired row may still wait in o.
//
// The table of the results of o gets the same action KeepFinalRows. It needs the results of those
// final rows, and must send no tombstones for their keys. If an earlier backfill of o is Unfinished,
// the open rows of a key may still be to come, so all final rows are kept.
func (p *planner) carryFinalRows(o *dag.OperatorNode, carrier action.FinalCarrier) {
	t, rows := p.list.To(o.Name), p.list.To(o.Name+stepname.Rows)
	f := &action.KeepFinalRows{
		Operator: o.Name, Step: t.From, Results: rows.From, Carrier: carrier, Columns: p.finalColumns(o),
		Unfinished: p.before.Backfill.Computes(t.From),
	}
	// The restore must read the entries before it drops them, so the step is not Empty. Regroup
	// lets them follow a change in the number of key groups.
	t.Empty = false
	t.Do(action.Regroup{Tables: o.Tables}, action.DropEntries(), f)
	rows.Do(f)

	// With UniqueKey, no rows share a key, so no final row has to fit the new columns.
	if f.Columns == nil && !o.Compiled.Traits.UniqueKey {
		t.Lose(recomputedStateNeedsNoExpiredRows, verb.Incompatible,
			"it would forget the expired rows that share a key with other rows, because they do not fit the new columns")
	}

	switch {
	// No change can wait in o, so none is lost.
	case !p.mayHoldChanges(o):
	// The table has waited for the watermark itself, so its changes seldom wait again in o. With
	// Strict, the restore fails if a change that makes a row final still waits. A start with
	// --drop-state for this step (Unconverted) must always succeed, so it gets the loss instead.
	case p.wasSorted(o.From[0]) && !slices.Contains(p.before.Unconverted, t.From):
		f.Strict = true
		t.Do(action.CheckValues{}) // declares that the restore can fail for a stored entry
		t.Note(decision.NeedsStop)
	default:
		t.Lose(recomputedStateNeedsNoExpiredRows, verb.Incompatible,
			"it would lose the changes of expired rows that wait for the watermark")
	}
}

// finalColumns returns the conversion of the final rows of o. It returns nil if a value may not fit
// its new type (Checked), or could end up in another column. It also returns nil if columns are both
// added and removed, because that may be a rename, which would lose the values.
func (p *planner) finalColumns(o *dag.OperatorNode) *keyed.Reshaping {
	was, is := p.before.Operator(p.list.To(o.Name).From), p.now.Operator(o.Name)
	were, are := was.Step.Inputs, is.Step.Inputs
	if len(were) != 1 || len(are) != 1 {
		return nil
	}

	in, ok := keyed.NewReshaping(were[0], are[0])
	if !ok || len(in.Checked) > 0 || len(in.Added) > 0 && len(in.Removed) > 0 {
		return nil
	}
	// With the same set of columns, none has moved to make room for another.
	if len(in.Added)+len(in.Removed) == 0 {
		return in
	}

	// SQL names a column by its position, so a further column can take the name of another.
	did, does := lastProjection(p.before, was), lastProjection(p.now, is)
	for _, c := range did.Columns {
		if now := does.Column(c.Name); now.Given() && !now.Same(c) {
			return nil
		}
	}
	return in
}

// lastProjection returns the last step that computes columns between a table and o, or an empty
// one.
func lastProjection(b *blueprint.Blueprint, o *blueprint.OperatorBlueprint) *steps.Step {
	_, path := inspect.TablePath(b, o.From[0])
	for _, earlier := range path {
		if earlier.Step.Columns != nil {
			return earlier.Step
		}
	}
	return new(steps.Step)
}
