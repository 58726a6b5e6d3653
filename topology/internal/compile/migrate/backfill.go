package migrate

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/backfill"
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// Computed is the fate of a reader that gets all stored rows of its tables in a backfill.
const Computed verb.Fate = "computed"

// BackfillOf returns the backfill that the result of Compare requires, or nil.
func BackfillOf(list []Transition) *backfill.Work {
	for i := range list {
		if list[i].backfill != nil {
			return list[i].backfill
		}
	}
	return nil
}

// reconcileTables makes the state of each reader agree with its tables. If a backfill cannot compute a
// new or changed reader, its tables start empty with it. The result has those readers.
func reconcileTables(before, now *blueprint.Blueprint, list []Transition) obstacles {
	if resumeBackfill(before, now, list) {
		return nil
	}
	abandonBackfill(before, now, list)

	planned, blocked := bestBackfill(before, now, list)
	if blocked == nil {
		copy(list, planned)
		keepTablesWhole(before, now, list)
		return nil
	}

	spreadEmptiness(namesOf(before, now), list, blocked.tiedSteps(now))
	rest, further := bestBackfill(before, now, list)
	if further != nil {
		spreadEmptiness(namesOf(before, now), list, now.Operators)
		rest, further = planBackfill(before, now, list, false) // only the sinks of the remaining tables are left
	}
	if further == nil {
		copy(list, rest)
	}

	keepTablesWhole(before, now, list)
	blocked.explain(now, list, planned)
	return blocked
}

// bestBackfill is planBackfill with a refresh, unless that meets an obstacle.
func bestBackfill(before, now *blueprint.Blueprint, list []Transition) ([]Transition, obstacles) {
	if planned, blocked := planBackfill(before, now, list, true); blocked == nil {
		return planned, nil
	}
	return planBackfill(before, now, list, false)
}

// tableFate is what a backfill can expect of a table.
type tableFate uint8

const (
	// emptyTable starts empty, so its readers get all rows as changes.
	emptyTable tableFate = iota
	keptTable
	// recomputedTable is the result of a computed reader. All its readers are computed too.
	recomputedTable
)

// backfillPlanner decides on a backfill. It visits each operator after its inputs.
type backfillPlanner struct {
	before, now *blueprint.Blueprint
	list        []Transition
	work        *backfill.Work
	// tables has the fate of each stage Rows so far.
	tables map[string]tableFate
	// refresh also computes the readers whose state could continue, but whose stored results would
	// stay outdated until their rows change.
	refresh bool
}

// planBackfill returns a copy of list in which new and changed readers are computed from the stored
// tables. That copy is valid only without obstacles.
func planBackfill(before, now *blueprint.Blueprint, list []Transition, refresh bool) ([]Transition, obstacles) {
	if blueprint.GraphOf(now) == nil {
		return list, nil
	}
	p := backfillPlanner{
		before: before, now: now, list: slices.Clone(list), refresh: refresh,
		work: &backfill.Work{Version: backfill.Version}, tables: map[string]tableFate{},
	}
	for i, t := range list {
		p.list[i].Changes = slices.Clone(t.Changes)
		if t.continues && now.Operator(t.To).StateKind == stage.Rows {
			p.tables[t.To] = keptTable
		}
	}

	var blocked obstacles
	for i := range blueprint.GraphOf(now).Operators {
		o := &blueprint.GraphOf(now).Operators[i]
		if err := p.operator(o); err != nil {
			blocked = append(blocked, obstacle{o.Name, err})
		}
	}
	for _, sink := range now.Sinks {
		for _, from := range sink.From {
			if err := p.sink(&sink, from); err != nil {
				blocked = append(blocked, obstacle{from, err})
			}
		}
	}
	return p.list, blocked
}

func (p *backfillPlanner) operator(o *dag.OperatorNode) error {
	var stored []string
	intact, recomputed := p.continues(o) && !p.outdated(o), ""
	for _, input := range o.Inputs() {
		table := tableOf(p.now, input)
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
	case !o.Keyed && recomputed != "" && (o.Unpacks || !o.PassesTable()):
		return fmt.Errorf("%s reads the changes of %s as a stream", p.name(o.Name), p.name(recomputed))
	case !o.Keyed || intact:
	case readsOnlyKept && windowsTable(o):
		p.refillWindows(o)
	case readsOnlyKept && p.needsOwnRows(o, stored[0]):
		p.rekey(o)
	case len(stored) > 0:
		return p.computeOrLose(o, stored)
	case o.Compiled.MakesTable:
		p.tables[o.Name+stepname.Rows] = emptyTable
	}
	return nil
}

// parts returns the transitions of o and of the stages that store what it has made of its tables.
func (p *backfillPlanner) parts(o *dag.OperatorNode) (parts []*Transition) {
	rows := ""
	if store := p.storeOf(o); store != o {
		rows = store.Name + stepname.Rows
	}

	for i := range p.list {
		if t := &p.list[i]; t.To == o.Name || t.To == rows || slices.Contains(p.now.Operator(t.To).Mirrors, o.Name) {
			parts = append(parts, t)
		}
	}
	return parts
}

func (p *backfillPlanner) continues(o *dag.OperatorNode) bool {
	return o.Keyed && !slices.ContainsFunc(p.parts(o), func(t *Transition) bool { return !t.continues })
}

// outdated reports whether the results of o, which continues, are to be refreshed.
func (p *backfillPlanner) outdated(o *dag.OperatorNode) bool {
	was := p.before.Operator(transitionTo(p.list, o.Name).From)
	return p.refresh && p.kindOf(p.now, o.Name) == tableMaker &&
		!was.Step.SameResults(p.now.Operator(o.Name).Step)
}

// scan adds the table of a stream to the backfill, and returns the name that users know it by.
func (p *backfillPlanner) scan(stream string) string {
	table, steps := tablePath(p.now, stream)
	t := transitionTo(p.list, table)
	t.backfill, p.work.Tables = p.work, dag.AppendNew(p.work.Tables, table)
	if p.tables[table] == keptTable {
		t.marking = stage.MarkRows
	}
	for _, o := range steps {
		unfinished := p.before.Backfill != nil && slices.Contains(p.before.Backfill.Changed, o.Name)
		if unfinished || !p.sameRows(o.Name, o.Name) {
			p.work.Changed = dag.AppendNew(p.work.Changed, o.Name)
		}
	}
	return stepname.Owner(table)
}

// scanAll is scan for several streams. It returns the reason for the fate of their reader.
func (p *backfillPlanner) scanAll(streams []string) string {
	var names []string
	for _, stream := range streams {
		names = dag.AppendNew(names, p.name(p.scan(stream)))
	}
	return "its state is computed from the stored rows of " + strings.Join(names, " and ")
}

// sameTable reports whether a stored stream and a current one come from the same table.
func (p *backfillPlanner) sameTable(was, is string) bool {
	former, _ := tablePath(p.before, was)
	return former != "" && former == transitionTo(p.list, tableOf(p.now, is)).From
}

// sameRows reports whether they also have the same rows.
func (p *backfillPlanner) sameRows(was, is string) bool {
	_, did := tablePath(p.before, was)
	table, does := tablePath(p.now, is)
	return p.tables[table] == keptTable && p.sameTable(was, is) && slices.EqualFunc(did, does, sameStep) &&
		!transitionTo(p.list, table).renamesColumns()
}

// tableOf returns the stage that stores the rows of a stream, or "" if the stream is no table.
func tableOf(now *blueprint.Blueprint, stream string) string {
	if o := blueprint.GraphOf(now).Operator(stream); o != nil && !o.Out.Table {
		return ""
	}
	table, _ := tablePath(now, stream)
	return table
}

// tablePath returns the nearest stage Rows before a stream, and the stateless operators in between.
func tablePath(b *blueprint.Blueprint, stream string) (table string, steps []*blueprint.OperatorBlueprint) {
	for b.Operator(stream+stepname.Rows) == nil {
		o := b.Operator(stream)
		if o == nil || o.HasState() || len(o.From) != 1 {
			return "", nil
		}
		stream, steps = o.From[0], append(steps, o)
	}
	return stream + stepname.Rows, steps
}
