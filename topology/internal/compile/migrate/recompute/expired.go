package recompute

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// Suppose that a table of sessions has a TTL, and a count reads it. An expired session leaves the
// table, but stays in the count. A backfill would count only the remaining sessions, and silently
// give a lower number. This file makes that a loss of state for an existing reader, and a warning
// for a new one. final_rows.go has the readers that do not need expired rows.
//
// ../../doc.go defines "backfill", "final row" and "lookup".

// A reader whose state includes expired rows cannot be computed again, because no table has them.
const recomputedStateNeedsNoExpiredRows decision.Rule = "RecomputedStateNeedsNoExpiredRows"

// forgetter is a verb.State that tells whether rows leave its stored table while readers keep them.
// planner.forgets tests for it. A state without the method counts as keeping all its rows.
type forgetter interface {
	Forgets() bool
}

// lacksExpired reports whether a scan of a stream misses rows that its readers have received.
func (p *planner) lacksExpired(stream string) bool {
	table := inspect.TableOf(p.now, stream)
	rows := p.list.To(table).From

	// The state of a stage Rows says that rows leave it only if its flag Final is set, and some
	// tables with final rows lack that flag. So the operator that makes the table is asked too.
	o := p.now.Graph().Operator(stepname.Owner(table))
	if rows != "" && o != nil && o.Compiled.MakesFinal && o.Rows != nil && !o.Rows.State.Final {
		return true
	}
	return p.forgets(p.before.Operator(rows)) || p.forgets(p.before.Operator(stepname.Owner(rows)))
}

// followsExpiry reports whether rows expire anywhere on the way to a stream of the plan b: in the
// operator that makes the stream, in one upstream, or in a stage of those.
func (p *planner) followsExpiry(b *blueprint.Blueprint, stream string) bool {
	return slices.ContainsFunc(b.Operators, func(o blueprint.OperatorBlueprint) bool {
		return b.Reaches(stepname.Owner(o.Name), []string{stream}) && p.forgets(&o)
	})
}

// forgets reports whether rows leave the state of an operator or a stage while its readers keep
// them, as after a TTL. o may be nil.
func (p *planner) forgets(o *blueprint.OperatorBlueprint) bool {
	if o == nil {
		return false
	}
	// The error can be ignored: a table whose stored description cannot be read does not keep its
	// state, and so is not scanned.
	state, _ := blueprint.StateOf(p.now.Verbs(), o)
	f, ok := state.(forgetter)
	return ok && f.Forgets()
}

// dropsExpired reports whether o is a lookup that removes a row when it expires from the table of
// the given stream. A scan then lacks only rows that o lacks too. That does not hold for the
// results of a regular join (table.Pairs), which may expire without a message to the readers.
func (p *planner) dropsExpired(o *dag.OperatorNode, stream string) bool {
	table, stored := p.storedState(p.list.To(inspect.TableOf(p.now, stream)).From).(*stage.State)
	return stored && !table.Pairs && p.kindOf(p.now, o.Name) == action.Lookup
}

// computeOrLose plans the backfill of o. stored lists the inputs whose tables have rows. If rows
// have expired from those tables and o needs them, it also reports that: as a loss if o had state,
// and as a warning if o is new.
func (p *planner) computeOrLose(o *dag.OperatorNode, stored []string) error {
	i := slices.IndexFunc(stored, p.lacksExpired)
	// No scan lacks a row, or o lacks the expired rows anyway.
	if i < 0 || p.dropsExpired(o, stored[i]) {
		return p.compute(o, stored)
	}
	if p.needsNoExpiredRows(o) {
		return p.computeOpenRows(o)
	}

	table := stepname.Owner(inspect.TableOf(p.now, stored[i]))
	// o could keep its state, and is computed only to bring its stored results up to date. That is
	// not worth a loss. The error makes bestBackfill plan again without such readers.
	if p.refresh && p.continues(o) {
		return fmt.Errorf("%s no longer has its expired rows", p.name(table))
	}
	if err := p.compute(o, stored); err != nil {
		return err
	}
	t := p.list.To(o.Name)
	// A new reader has never had the expired rows, so it loses nothing.
	if was := p.before.Operator(t.From); was == nil || !was.HasState() {
		t.Report(decision.Computed, "it does not get the rows of %s that have expired", p.name(table))
		t.Changes[len(t.Changes)-1].Warning = true
		return nil
	}
	t.Lose(recomputedStateNeedsNoExpiredRows, verb.Incompatible,
		"it would lose the rows of %s that have expired, because they are no longer stored", p.name(table))
	// A recomputed table normally keeps its former keys, to delete those that get no new row. An
	// expired row never gets one, so its tombstone would delete a final result from the sinks. The
	// table must therefore forget its keys.
	if t.ComputedAs() == action.TableMaker {
		rows := p.list.To(p.storeOf(o).Name + stepname.Rows)
		rows.Do(action.DropEntries())
		rows.Note("its former keys get no tombstones")
	}
	return nil
}
