package migrate

import (
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/formats/backfill"
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/verb"
)

// refiller is the verb.State of windows over a table. It ignores the removal of a row that it never
// had, so it can start empty while its table continues.
type refiller interface {
	// Refills reports whether the current rows of the table determine the open windows for now.
	Refills(now verb.State) bool
	// Emptying returns the migration that keeps only which windows have closed. Unless closing is nil,
	// it fails with that error if the checkpoint was taken while a window was closing.
	Emptying(closing error) verb.Migration
}

func windowsTable(o *dag.OperatorNode) bool {
	_, ok := o.Compiled.State.(refiller)
	return ok
}

// refillWindows fills the open windows of o from its table. A new operator starts empty.
func (p *backfillPlanner) refillWindows(o *dag.OperatorNode) {
	t := transitionTo(p.list, o.Name)
	stored, hadWindows := p.storedState(t.From).(refiller)
	if !hadWindows {
		t.computedAs = tableWindow
		t.warn("", verb.New, fmt.Sprintf("it gets a stored row of %s only when that row changes, so its first windows "+
			"are incomplete", p.name(stepname.Owner(tableOf(p.now, o.From[0])))))
		return
	}

	var closing error
	lack := p.lackOfWindows(o, stored)
	if lack == "" {
		closing = prematureError{step: o.Name, moment: "a window was closing", loss: "leaves that window incomplete"}
	}

	*t = Transition{
		From: t.From, To: t.To, tables: o.Tables, computedAs: tableWindow, cutoff: p.before.Cutoffs[t.From],
		needsInFlight: lack == "", checks: lack == "",
		migrate: func(_, _ time.Time) verb.Migration { return stored.Emptying(closing) },
	}
	p.work.Readers = append(p.work.Readers, o.Name)
	p.work.Version = backfill.SecondVersion

	t.add("", Computed, false, "%s, for the open windows", p.scanAll(o.From))
	if lack == "" {
		t.note(needsStop)
	} else {
		t.add("", verb.Incompatible, true, "its open windows may be incomplete, because %s", lack)
	}
}

// storedState describes the state of a stored step. It returns nil if that is absent or unknown.
func (p *backfillPlanner) storedState(step string) verb.State {
	was := p.before.Operator(step)
	if was == nil {
		return nil
	}

	state, _ := blueprint.StateOf(blueprint.VerbsOf(p.now), was) // Compare reports the error
	return state
}

// lackOfWindows tells why the table of o may not have the rows of the open windows, or returns "".
func (p *backfillPlanner) lackOfWindows(o *dag.OperatorNode, stored refiller) string {
	was := p.before.Operator(transitionTo(p.list, o.Name).From)
	switch {
	case !p.sameTable(was.From[0], o.From[0]):
		return "it reads another table"
	case !stored.Refills(o.Compiled.State):
		return "they are sessions or have other bounds"
	case p.lacksExpired(o.From[0]):
		return "the table no longer has its expired rows"
	case !p.wasSorted(o.From[0]):
		return "the table is ahead of the watermark"
	case slices.Contains(p.before.Unconverted, was.Name):
		return "a window may have been closing"
	}
	return ""
}

// wasSorted reports whether the stored table of a stream has waited for the watermark.
func (p *backfillPlanner) wasSorted(stream string) bool {
	table := p.before.Operator(transitionTo(p.list, tableOf(p.now, stream)).From)
	return table.Copied || !table.Step.Immediate
}
