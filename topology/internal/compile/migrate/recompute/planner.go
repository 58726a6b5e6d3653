package recompute

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/contracts/backfill"
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
)

// A reader's state must reflect exactly the rows of its table, or it would later take back a row
// that it never had. If a count over shops is new or has lost its state, there are two ways to get
// there: a backfill sends it all rows of shops.rows, or the table starts empty too. This file tries
// the first way on a copy of the transitions, and falls back to the second.
//
// ../../doc.go defines "backfill", "transition" and "stage".

// reconcileTables makes the state of each reader agree with its tables. If a backfill cannot
// compute a new or changed reader, its tables start empty with it. reconcileTables returns the
// readers that could not be computed, each with the reason.
//
// keepTablesWhole runs after the backfill is planned. It gives up each table or reader that would
// still lack rows, and spares only the readers that the backfill computes.
func reconcileTables(before, now *blueprint.Blueprint, list decision.List) Obstacles {
	// The checkpoint may be from the middle of an earlier backfill; see unfinished.go.
	if resumeBackfill(before, now, list) {
		return nil
	}
	abandonBackfill(before, now, list)

	planned, blocked := bestBackfill(before, now, list, nil)
	if blocked == nil {
		// Joins that share their state as a star must be computed together; see stars.go.
		copy(list, withWholeJoins(before, now, list, planned))
		keepTablesWhole(before, now, list)
		return nil
	}

	// An obstacle is a reader that cannot be computed. It starts empty, and so must its tables and
	// their other readers (tiedSteps). Plan a backfill for the remaining steps. If that fails too,
	// compute no operator at all. whole_tables.go has spreadEmptiness and keepTablesWhole.
	spreadEmptiness(diff.NamesOf(before, now), list, blocked.tiedSteps(now))
	rest, further := bestBackfill(before, now, list, nil)
	if further != nil {
		spreadEmptiness(diff.NamesOf(before, now), list, now.Operators)
		// No operator is computed any more, so this plans only the sinks of the remaining tables.
		// refresh is false, because it would make operators computed again.
		rest, further = planBackfill(before, now, list, false, nil)
	}
	if further == nil {
		copy(list, withWholeJoins(before, now, list, rest))
	}

	keepTablesWhole(before, now, list)
	blocked.explain(now, list, planned)
	return blocked
}

// bestBackfill plans a backfill that also refreshes outdated results. If that meets an obstacle, it
// plans one for only the readers that cannot continue. forced is as in planner.
func bestBackfill(before, now *blueprint.Blueprint, list decision.List, forced []string) (decision.List, Obstacles) {
	if planned, blocked := planBackfill(before, now, list, true, forced); blocked == nil {
		return planned, nil
	}
	return planBackfill(before, now, list, false, forced)
}

// tableFate tells whether a table has rows after the edit, and where they come from.
type tableFate uint8

const (
	// emptyTable starts empty, so its readers get all rows as changes.
	emptyTable tableFate = iota
	// keptTable continues with its stored rows, which a scan can send.
	keptTable
	// recomputedTable is the result of a computed reader. All its readers are computed too.
	recomputedTable
)

// planner decides on a backfill. It visits each operator after its inputs. It edits the transitions
// in list, and collects the tables, readers and sinks of the backfill in work.
type planner struct {
	before, now *blueprint.Blueprint
	list        decision.List
	work        *backfill.Work
	// tables has the fates so far, by the name of the stage Rows. A missing name means emptyTable.
	tables map[string]tableFate
	// refresh also computes the readers whose state could continue, but whose stored results would
	// stay outdated until their rows change.
	refresh bool
	// forced names operators that are computed although they could continue; see withWholeJoins.
	forced []string
	// byStep and byMirrored have the indexes in list, by the name of each step and by those in its
	// Mirrors. They are nil until stepsOf needs them.
	byStep, byMirrored map[string][]int
}

// planBackfill returns a copy of list in which new and changed readers are computed from the stored
// tables. That copy is valid only without obstacles. refresh and forced are as in planner. If now
// has no graph, the result is list itself.
func planBackfill(
	before, now *blueprint.Blueprint, list decision.List, refresh bool, forced []string,
) (decision.List, Obstacles) {
	if now.Graph() == nil {
		return list, nil
	}
	p := planner{
		before: before, now: now, list: slices.Clone(list), refresh: refresh, forced: forced,
		work: &backfill.Work{Version: backfill.Version}, tables: map[string]tableFate{},
	}
	for i, t := range list {
		p.list[i].Changes = slices.Clone(t.Changes)
		if t.Continues() && now.Operator(t.To).StateKind == stage.Rows {
			p.tables[t.To] = keptTable
		}
	}

	var blocked Obstacles
	for i := range now.Graph().Operators {
		o := &now.Graph().Operators[i]
		if err := p.operator(o); err != nil {
			blocked = append(blocked, Obstacle{o.Name, err})
		}
	}
	for _, sink := range now.Sinks {
		for _, from := range sink.From {
			if err := p.sink(&sink, from); err != nil {
				blocked = append(blocked, Obstacle{from, err})
			}
		}
	}
	return p.list, blocked
}

// operator adds o to the backfill if it needs one. It returns an error if no backfill can compute
// o.
func (p *planner) operator(o *dag.OperatorNode) error {
	// stored has the inputs whose tables will have rows, and recomputed is one whose table the
	// backfill replaces. o is intact if it keeps its state, and all its tables keep theirs.
	var stored []string
	intact, recomputed := p.keepsState(o), ""
	for _, input := range o.Inputs() {
		table := inspect.TableOf(p.now, input)
		if table == "" {
			continue
		}
		intact = intact && p.tables[table] == keptTable
		if p.tables[table] != emptyTable {
			stored = append(stored, input)
		}
		if p.tables[table] == recomputedTable {
			recomputed = input
		}
	}

	readsOnlyKept := len(stored) > 0 && recomputed == ""
	switch {
	// The readers of a stream would take all recomputed rows for new events. PassesTable is true
	// for a verb that handles each row alone, such as a filter.
	case !o.Keyed && recomputed != "" && (o.Unpacks || !o.PassesTable()):
		return fmt.Errorf("%s reads the changes of %s as a stream", p.name(o.Name), p.name(recomputed))
	// There is no state to compute.
	case !o.Keyed || intact:
	// windows.go and lookups.go explain the next two cases.
	case readsOnlyKept && windowsTable(o):
		p.refillWindows(o)
	case readsOnlyKept && p.needsOwnRows(o, stored[0]):
		p.rekey(o)
	// This is the usual backfill, as for a count with a new key.
	case len(stored) > 0:
		return p.computeOrLose(o, stored)
	// No input table has rows, so the table of the results starts empty too.
	case o.Compiled.MakesTable:
		p.tables[o.Name+stepname.Rows] = emptyTable
	}
	return nil
}

// stepsOf returns the transitions of the steps that a backfill computes together: o, and the stages
// that store its results, such as total and total.rows. The stage Rows may belong to the next
// operator; see positions.go.
func (p *planner) stepsOf(o *dag.OperatorNode) (parts []*decision.Transition) {
	rows := ""
	if store := p.storeOf(o); store != o {
		rows = store.Name + stepname.Rows
	}

	if p.byStep == nil {
		p.indexList()
	}
	// A stage that is made from the state of o, such as total.rows, has o in its Mirrors.
	found := slices.Concat(p.byStep[o.Name], p.byStep[rows], p.byMirrored[o.Name])
	slices.Sort(found)
	for _, i := range slices.Compact(found) {
		parts = append(parts, &p.list[i])
	}
	return parts
}

// indexList sets p.byStep and p.byMirrored.
func (p *planner) indexList() {
	p.byStep, p.byMirrored = map[string][]int{}, map[string][]int{}
	for i := range p.list {
		name := p.list[i].To
		p.byStep[name] = append(p.byStep[name], i)
		if step := p.now.Operator(name); step != nil {
			for _, mirrored := range step.Mirrors {
				p.byMirrored[mirrored] = append(p.byMirrored[mirrored], i)
			}
		}
	}
}

// keepsState reports whether the state of o needs no backfill, provided that its inputs need none.
func (p *planner) keepsState(o *dag.OperatorNode) bool {
	return p.continues(o) && !p.outdated(o) && !slices.Contains(p.forced, o.Name)
}

// continues reports whether o has state, and all its steps keep theirs.
func (p *planner) continues(o *dag.OperatorNode) bool {
	return o.Keyed && !slices.ContainsFunc(p.stepsOf(o), func(t *decision.Transition) bool { return !t.Continues() })
}

// outdated reports whether p.refresh applies to o, which could keep its state. It does if the
// inputs and the results of o are all tables (TableMaker), and o now computes other results, as
// when a join selects another column. Call it only if o continues, so that it has a stored step.
func (p *planner) outdated(o *dag.OperatorNode) bool {
	was := p.before.Operator(p.list.To(o.Name).From)
	return p.refresh && p.kindOf(p.now, o.Name) == action.TableMaker &&
		!was.Step.SameResults(p.now.Operator(o.Name).Step)
}

// scan adds the table of a stream to the backfill, and returns the table's owner, such as shops. It
// lists the stateless operators in between as Changed if they have not processed these rows before,
// or have not finished doing so in an earlier backfill.
//
// The list matters for errors: an unchanged map has already sent its failing rows to on_error, and
// must not report them again.
func (p *planner) scan(stream string) string {
	table, steps := inspect.TablePath(p.now, stream)
	t := p.list.To(table)
	t.Do(action.Backfill{Work: p.work})
	p.work.Tables = dag.AppendNew(p.work.Tables, table)
	// The restore marks the stored rows, so that the scan knows which rows it has to send.
	if p.tables[table] == keptTable {
		t.Do(action.MarkRows{Marking: stage.MarkRows})
	}
	for _, o := range steps {
		unfinished := p.before.Backfill != nil && slices.Contains(p.before.Backfill.Changed, o.Name)
		if unfinished || !p.sameRows(o.Name, o.Name) {
			p.work.Changed = dag.AppendNew(p.work.Changed, o.Name)
		}
	}
	return stepname.Owner(table)
}

// scanAll adds the tables of several streams to the backfill. It returns the sentence that tells
// the user from which tables their reader is computed.
func (p *planner) scanAll(streams []string) string {
	var names []string
	for _, stream := range streams {
		names = dag.AppendNew(names, p.name(p.scan(stream)))
	}
	return "its state is computed from the stored rows of " + strings.Join(names, " and ")
}

// sameTable reports whether a stored stream and a current one come from the same table.
func (p *planner) sameTable(was, is string) bool {
	former, _ := inspect.TablePath(p.before, was)
	return former != "" && former == p.list.To(inspect.TableOf(p.now, is)).From
}

// sameRows reports whether a stored stream and a current one have the same rows: their table
// continues, and the steps downstream are unchanged.
func (p *planner) sameRows(was, is string) bool {
	_, did := inspect.TablePath(p.before, was)
	table, does := inspect.TablePath(p.now, is)
	return p.tables[table] == keptTable && p.sameTable(was, is) && slices.EqualFunc(did, does, diff.SameStep) &&
		!p.list.To(table).RenamesColumns()
}

// name returns the words for a step in messages, which for a SQL job are those of its script.
func (p *planner) name(step string) string { return diff.NamesOf(p.before, p.now).Step(step) }
