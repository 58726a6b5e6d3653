package migrate

import (
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/formats/backfill"
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/described"
	"github.com/weirstream/weir/topology/verb"
)

// refiller is the verb.State of windows over a table. It ignores the removal of a row that it never
// had, so it can start empty while its table continues.
type refiller interface {
	// Refills reports whether the current rows of the table determine the open windows of stored.
	Refills(stored verb.State) bool
	// Emptying returns the migration that keeps only which windows have closed. It fails with behind
	// if the operator had not caught up with its table.
	Emptying(behind error) verb.Migration
}

func windowsTable(o *dag.OperatorNode) bool {
	_, ok := o.Compiled.State.(refiller)
	return ok
}

// refillWindows fills the open windows of o from its table, or else lets o alone start empty.
func (p *backfillPlanner) refillWindows(o *dag.OperatorNode) {
	t := transitionTo(p.list, o.Name)
	state, _ := o.Compiled.State.(refiller)

	if !p.hasOpenWindows(o, state) {
		t.computedAs = tableWindow
		t.warn("", verb.New, fmt.Sprintf("it gets a stored row of %s only when that row changes, so its first windows "+
			"are incomplete", stepname.Owner(tableOf(p.now, o.From[0]))))
		return
	}

	behind := prematureError{fmt.Errorf("the checkpoint was taken while %s was behind its table", t.From)}
	*t = Transition{
		From: t.From, To: t.To, tables: o.Tables, computedAs: tableWindow, needsInFlight: true, checks: true,
		cutoff:  p.before.Cutoffs[t.From],
		migrate: func(_, _ time.Time) verb.Migration { return state.Emptying(behind) },
	}
	p.work.Readers = append(p.work.Readers, o.Name)
	p.work.Version = backfill.SecondVersion
	t.add("", Computed, false, "%s, for the open windows", p.scanAll(o.From))
}

// hasOpenWindows reports whether the table of o has the rows of the open windows, in the versions that
// o had reached. A table that does not wait for the watermark has later ones.
func (p *backfillPlanner) hasOpenWindows(o *dag.OperatorNode, state refiller) bool {
	was := p.before.Operator(transitionTo(p.list, o.Name).From)
	if was == nil || !p.sameTable(was.From[0], o.From[0]) || p.lacksExpired(o.From[0]) {
		return false
	}

	stored, _ := blueprint.StateOf(blueprint.VerbsOf(p.now), was) // Refills refuses an unknown state
	table := p.before.Operator(transitionTo(p.list, tableOf(p.now, o.From[0])).From)
	sorted := table.Copied || !described.Immediate(table)
	return sorted && state.Refills(stored) && !slices.Contains(p.before.Unconverted, was.Name)
}
