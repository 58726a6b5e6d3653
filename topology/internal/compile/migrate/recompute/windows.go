package recompute

import (
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/contracts/backfill"
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/convert"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/verb"
)

// An operator can put the rows of a table into windows by their time. After an edit, its open
// windows can be filled again from the table, while the closed ones must stay closed. So the
// restore keeps only which windows have closed, and a backfill provides the rest. That does not
// work if the table has applied changes that the windows have not reached yet, or if the windows
// get other bounds; lackOfWindows has all cases.
//
// Take an hourly count over a table of orders, and an edit of the filter before it at 10:20. The
// scan counts the orders from 10:00 again. It also brings those of 9:30, which the operator
// ignores.
//
// ../../doc.go defines "backfill".

// Windows over a table are filled from its current rows, which must be those of the open windows.
const tableHasTheRowsOfOpenWindows decision.Rule = "TableHasTheRowsOfOpenWindows"

// refiller is the verb.State of windows over a table. It ignores the removal of a row that it never
// had, so it can start empty while its table continues.
type refiller interface {
	// Refills reports whether the current rows of the table determine the open windows after the
	// edit. The receiver is the stored state, and the parameter is the new one.
	Refills(now verb.State) bool
	// Emptying returns the migration that keeps only which windows have closed. Unless closing is nil,
	// it fails with that error if the checkpoint was taken while a window was closing.
	Emptying(closing error) verb.Migration
}

// windowsTable reports whether o puts the rows of a table into windows.
func windowsTable(o *dag.OperatorNode) bool {
	_, ok := o.Compiled.State.(refiller)
	return ok
}

// refillWindows fills the open windows of o from its table. An operator that had no such windows
// starts empty, with a warning. It gets no scan, and its action Recompute only lets the table keep
// its rows.
func (p *planner) refillWindows(o *dag.OperatorNode) {
	t := p.list.To(o.Name)
	stored, hadWindows := p.storedState(t.From).(refiller)
	if !hadWindows {
		t.Do(action.Recompute{As: action.TableWindow})
		t.Warn("", verb.New, fmt.Sprintf("it gets a stored row of %s only when that row changes, so its first windows "+
			"are incomplete, and it skips them", p.name(stepname.Owner(inspect.TableOf(p.now, o.From[0])))))
		return
	}

	// Even if the table has the right rows, the restore must fail if the checkpoint was taken in
	// the middle of closing a window, because that window would stay incomplete. If the table lacks
	// rows, the user must accept incomplete windows anyway, so there is no such check.
	var closing error
	lack := p.lackOfWindows(o, stored)
	if lack == "" {
		closing = convert.PrematureError{
			Operator: o.Name, Moment: "a window was closing", Loss: "leaves that window incomplete",
		}
	}

	// The cutoff marks the windows whose input was incomplete from the start, which they remain.
	t.Replace(
		action.Recompute{As: action.TableWindow},
		action.Regroup{Tables: o.Tables},
		action.KeepCutoff{Cutoff: p.before.Cutoffs[t.From]},
		action.Migrate{Start: func(_, _ time.Time) verb.Migration { return stored.Emptying(closing) }},
	)
	p.work.Readers = append(p.work.Readers, o.Name)
	p.work.Version = backfill.SecondVersion

	t.Report(decision.Computed, "%s, for the open windows", p.scanAll(o.From))
	if lack == "" {
		// A backfill normally drops the in-flight changes of a reader, because the scanned rows
		// include them. But a window emits its rows as they were when it closed, and the scan has
		// only their latest versions. So RefuseInFlight forbids dropping those changes. CheckValues
		// announces that the migration can fail.
		t.Do(action.RefuseInFlight{}, action.CheckValues{})
		t.Note(decision.NeedsStop)
	} else {
		t.Lose(tableHasTheRowsOfOpenWindows, verb.Incompatible, "its open windows may be incomplete, because %s", lack)
	}
}

// storedState describes the state of a stored step. It returns nil if that is absent or unknown.
func (p *planner) storedState(step string) verb.State {
	was := p.before.Operator(step)
	if was == nil {
		return nil
	}

	state, _ := blueprint.StateOf(p.now.Verbs(), was) // Compare reports the error
	return state
}

// lackOfWindows tells why the table of o may not have the rows of the open windows, or returns "".
//
// If the user has named o in --drop-state (Blueprint.Unconverted), the restore must not fail on its
// entries. It then cannot check whether a window was closing, so that counts as a reason too.
func (p *planner) lackOfWindows(o *dag.OperatorNode, stored refiller) string {
	was := p.before.Operator(p.list.To(o.Name).From)
	switch {
	case !p.sameTable(was.From[0], o.From[0]):
		return "it reads another table"
	case !stored.Refills(o.Compiled.State):
		return "they are sessions or have other bounds"
	case p.lacksExpired(o.From[0]):
		return "the table no longer has its expired rows"
	// A table on arrival may have replaced a row that an open window has yet to count.
	case !p.wasSorted(o.From[0]):
		return "the table is ahead of the watermark"
	case slices.Contains(p.before.Unconverted, was.Name):
		return "a window may have been closing"
	}
	return ""
}

// wasSorted reports whether the stored table of a stream has waited for the watermark. A table that
// applies changes on arrival (Step.Immediate) has not, but counts as sorted if it had a sorted
// copy.
func (p *planner) wasSorted(stream string) bool {
	table := p.before.Operator(p.list.To(inspect.TableOf(p.now, stream)).From)
	return table.Copied || !table.Step.Immediate
}
