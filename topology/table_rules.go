package topology

import (
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/stage"
	"github.com/weirstream/weir/topology/verb"
)

// asStream is the fix for whatever cannot be done with a table.
const asStream = `to read its changes as a stream, put an operator with filter: "true" and table: false in between`

// boolean checks a key whose value is true or false, and reports whether it is true.
func (c *compilation) boolean(path, text string) bool {
	if text != "" && text != "true" && text != "false" {
		c.fault(path, "%q is not a valid value, expected true or false", text)
	}
	return text == "true"
}

// sourceTable makes a source a table.
func (c *compilation) sourceTable(path string, s SourceSpec, node *SourceNode) {
	if implied := s.Table == "" && node.decoding.IsTable(); !c.boolean(path+".table", s.Table) && !implied {
		return
	}
	if s.OnLate != "" {
		c.fault(path+".on_late", "has no effect on a table, whose changes are never late")
	}
	var disorder time.Duration
	if node.Time != nil {
		disorder = node.Time.Disorder
	}
	graph, name := c.graph, node.Name
	node.rows = rowsStage(node.Shape, func(ctx *verb.Context) (Operator, error) {
		return stage.NewSourceRows(ctx, disorder, graph.onlyLookedUp(name))
	})
	node.Shape.Table = true
}

// onlyLookedUp reports whether a table serves nothing but joins with at: latest, directly or through
// verbs that work row by row. These joins want the current rows, so nothing waits for its watermark.
func (g *Graph) onlyLookedUp(table string) bool {
	if slices.ContainsFunc(g.Sinks, func(s SinkNode) bool { return slices.Contains(s.From, table) }) {
		return false
	}
	for i := range g.Operators {
		o := &g.Operators[i]
		if !slices.Contains(o.inputs(), table) {
			continue
		}
		looksUp := o.sides != nil && o.compiled.TwoInputs.AwaitsTable && !slices.Contains(o.From, table)
		passes := o.sides == nil && o.passesTable() && o.Out.Table && o.rows == nil
		if !looksUp && !(passes && g.onlyLookedUp(o.Name)) {
			return false
		}
	}
	return true
}

// checkTableUse reports what an operator cannot do with its input if that is a table.
func (v *verbCompilation) checkTableUse(path string, o OperatorSpec) {
	node := v.node
	v.boolean(path+".table", o.Table)
	if node.sides != nil {
		v.checkSides(path)
		return
	}
	if !node.In.Table {
		return
	}
	switch use := node.compiled.Tables; {
	case len(o.From) > 1:
		v.fault(path+".from", "a table cannot be merged with another input; %s", asStream)
	case use == verb.NoTables:
		v.fault(path+".from", "%s is a table, which %s cannot read; %s", o.From[0], node.Verb, asStream)
	case use == verb.RowByRow && node.Key != nil:
		v.fault(path+".key", "%s is a table, and a new key could give it several rows for one key; aggregate by the new key, or, %s", o.From[0], asStream)
	}
	if node.Key != nil {
		v.checkRowExpression(path+".key", node.Key.program)
	}
	for _, e := range node.expressions {
		v.checkRowExpression(e.arg.Path, e.program)
	}
}

// checkRowExpression refuses an expression over a table that may give another result when the row is
// taken back than it gave when the row was new.
func (c *compilation) checkRowExpression(path string, p *expression.Program) {
	names := slices.DeleteFunc(p.Names(), func(name string) bool { return !expression.Attribute(name) || name == recordKey || name == wholeValue })
	if expression.Lint(p.Source()).Clock {
		names = append(names, "now()")
	}
	if len(names) > 0 {
		c.fault(path, "%s is not part of a row, and the input is a table; expected an expression of the key and the value", names[0])
	}
}

// refusePreloadedStreams reports each operator that measures time and reads the rows of a preloaded
// table as a stream. Those rows are all due at record.Beginning, whatever their event times are.
func (c *compilation) refusePreloadedStreams() {
	if len(c.faults) > 0 {
		return
	}
	for i := range c.graph.Operators {
		o := &c.graph.Operators[i]
		if !o.usesWatermarks() || !o.In.Timed {
			continue
		}
		for _, name := range o.inputs() {
			if s := c.preloadedBehind(name); s != nil && !c.streams[name].Table {
				c.fault("operators."+o.Name+".from", "%s preloads the table %s (at: latest always does), so its first rows have no place "+
					"in time when %s passes them on as a stream; read the topic with a second source", s.preloadSetBy, s.Name, name)
			}
		}
	}
}

// preloadedBehind returns a preloaded table whose due times the records of a stream have, or nil.
func (c *compilation) preloadedBehind(stream string) *SourceNode {
	o := c.graph.operator(stream)
	if o == nil {
		if s := c.graph.source(stream); s.Time != nil && s.Time.Preload {
			return s
		}
		return nil
	}
	inputs := o.From
	if o.compiled.MakesTable { // the result of a lookup has the due time of its stream
		inputs = o.inputs()
	}
	for _, name := range inputs {
		if s := c.preloadedBehind(name); s != nil {
			return s
		}
	}
	return nil
}

// tableArg is the entry of OperatorBlueprint.StateArgs that tells what was done to the rows of the
// tables that the operator reads. An old row could not be taken back after a change of that.
const tableArg = "the table"

// tablesOf returns the stages that store the tables that o reads, and what is done to their rows.
func (g *Graph) tablesOf(o *OperatorNode) (stages []string, does string) {
	var steps []string
	for _, name := range o.inputs() {
		before := g.operator(name)
		switch source := g.source(name); {
		case source != nil && source.rows != nil, before != nil && before.Out.Table && before.rows != nil:
			stages, steps = append(stages, name+stepname.Rows), append(steps, "rows")
		case before != nil && before.Out.Table:
			further, did := g.tablesOf(before)
			stages, steps = append(stages, further...), append(steps, did+", then "+before.Does)
		}
	}
	return stages, strings.Join(steps, "; ")
}

// refuseOtherTables gives up the state of a reader that has moved to another stored table.
func refuseOtherTables(before, now *Blueprint, list []Transition) {
	for i := range list {
		reader := &list[i]
		if !reader.continues {
			continue
		}
		were, are := before.operator(reader.From).Mirrors, now.operator(reader.To).Mirrors
		for side := range min(len(were), len(are)) {
			if table := transitionTo(list, are[side]); table.continues && table.From != were[side] {
				reader.giveUp("its state is made from %s, and it now reads %s", were[side], table.To)
				break
			}
		}
	}
}

// transitionTo returns the transition of an operator of the pipeline.
func transitionTo(list []Transition, name string) *Transition {
	return &list[slices.IndexFunc(list, func(t Transition) bool { return t.To == name })]
}

// keepTablesWhole gives up the state on one side of a table if the other side starts empty. A reader
// that starts empty would take back rows that it never had, and one that continues while the table
// starts empty would keep rows that nobody takes back.
func keepTablesWhole(before, now *Blueprint, list []Transition) {
	find := func(name string) *Transition { return transitionTo(list, name) }
	for changed := true; changed; {
		changed = false
		for _, o := range now.Operators {
			for _, name := range o.Mirrors {
				switch reader, table := find(o.Name), find(name); {
				case reader.continues && !table.continues:
					reader.giveUp("its state is made from %s, which starts empty", name)
				case table.continues && !reader.continues:
					table.giveUp("%s starts empty and would miss the stored rows", o.Name)
				default:
					continue
				}
				changed = true
			}
		}
	}
	refuseIncompleteTables(before, now, list)
	explainMissingRows(before, now, list)
}

// refuseIncompleteTables reports a table that starts empty behind a source or an operator that continues.
func refuseIncompleteTables(before, now *Blueprint, list []Transition) {
	for _, t := range list {
		if name := t.To + stepname.Rows; t.continues && now.operator(name) != nil && transitionTo(list, name).From == "" {
			transitionTo(list, name).giveUp("%s continues with its state, so the table would lack its earlier results", t.To)
		}
	}
	for _, s := range now.Sources {
		if name := s.Name + stepname.Rows; before.resumes(s.Name) && now.operator(name) != nil && before.operator(name) == nil {
			transitionTo(list, name).giveUp("the source continues from its offsets, so the table would lack the earlier rows")
		}
	}
}

// explainMissingRows sets Transition.Resuming of each table that loses its rows permanently.
func explainMissingRows(before, now *Blueprint, list []Transition) {
	for i := range list {
		t := &list[i]
		table := now.operator(t.To)
		if !t.Empty || table.StateKind != stage.Rows {
			continue
		}
		for _, s := range now.Sources {
			if before.resumes(s.Name) && now.reaches(s.Name, table.From) {
				t.Resuming = append(t.Resuming, s.Name)
			}
		}
		for _, other := range list {
			// Such an operator would count the records twice, or drop them as duplicates or as late.
			if other.continues && now.reaches(other.To, table.From) {
				t.Resuming = append(t.Resuming, other.To)
			}
		}
		if len(t.Resuming) > 0 {
			t.note("its input is not read again, so without its state the table lacks each row until that row changes")
		}
	}
}

func (t *Transition) giveUp(reason string, args ...any) {
	*t = Transition{From: t.From, To: t.To, Empty: true}
	t.add("", Incompatible, true, reason, args...)
}
