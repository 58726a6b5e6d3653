package migrate

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/borrowed"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// An aggregate or a top with a TTL has no stage Rows unless a reader needs its old rows. If an edit
// adds that stage, the checkpoint is read as if it had the table. The restore makes the rows from the
// entries of the operator, and the rules of a backfill apply as they do without a TTL.

// omittedTable is a table that a checkpoint has only through its operator.
type omittedTable struct {
	// owner is the transition of that operator. state and results describe it after the edit.
	owner   Transition
	state   stage.RowHolder
	results keyed.Values
}

// omittedTables has such tables by their names in the stored plan.
type omittedTables map[string]*omittedTable

// rowHolderOf returns the state of o if that can stand in for a table, and otherwise nil. o may be nil.
func rowHolderOf(now *blueprint.Blueprint, o *blueprint.OperatorBlueprint) stage.RowHolder {
	if o == nil {
		return nil
	}
	state, _ := blueprint.StateOf(blueprint.VerbsOf(now), o) // judge reports the error
	if complete := withFormulas(now, o); complete != nil {
		state = complete
	}
	if holder, ok := state.(stage.RowHolder); ok && holder.KeysTable() != "" {
		return holder
	}
	return nil
}

// withFormulas returns verb.Compiled.WithFormulas of a step of now, or nil.
func withFormulas(now *blueprint.Blueprint, o *blueprint.OperatorBlueprint) verb.State {
	g := blueprint.GraphOf(now)
	if g == nil || g.Operator(o.Name) == nil {
		return nil
	}
	return g.Operator(o.Name).Compiled.WithFormulas
}

// keysExpire reports whether o is an aggregate over a stream or a top whose keys expire.
func keysExpire(o *blueprint.OperatorBlueprint) bool {
	ranking := topOf(o)
	return o.State != nil && o.State.Life != nil || ranking != nil && ranking.HasTTL()
}

// addOmittedTables adds the omitted tables that the pipeline needs to the stored plan.
func (c *comparison) addOmittedTables() {
	c.omitted = omittedTables{}
	for _, owner := range continuing(c.list) {
		was, table := c.before.Operator(owner.From), c.now.Operator(owner.To+stepname.Rows)
		isNew := table != nil && transitionTo(c.list, table.Name).From == ""
		if isNew && keysExpire(was) && !was.Copied && rowHolderOf(c.now, c.now.Operator(owner.To)) != nil {
			c.addOmittedTable(owner, table)
		}
	}
	c.pairs = pairsOf(c.before, c.now)
}

func (c *comparison) addOmittedTable(owner *Transition, table *blueprint.OperatorBlueprint) {
	state := stageStateOf(table)
	state.Final, state.Borrowed = true, false // it lacks the expired rows

	stored := *table
	stored.Name, stored.From = owner.From+stepname.Rows, []string{owner.From}
	stored.Previously, stored.Mirrors, stored.Copied = "", nil, false
	blueprint.SetState(&stored, state)
	blueprint.InsertBeforeReaders(c.before, stored)
	c.assumeSinkKeys(stored.Name)
	c.renameHiddenNulls(owner)

	is := c.now.Operator(owner.To)
	holder := rowHolderOf(c.now, is)
	c.omitted[stored.Name] = &omittedTable{state: holder, results: state.Values}
	if is.State != nil && is.State.Final { // only a timer removes an expired row from the table
		owner.timers = &keyTimers{table: holder.KeysTable()}
	}

	t := transitionTo(c.list, table.Name)
	*t = Transition{From: stored.Name, To: t.To, continues: true, keyForm: stored.KeyForm, tables: state.Tables()}
	t.add("", verb.Migrated, false, "it gets the rows of all keys of %s that have not expired", c.name(owner.To))

	hasFormulas := withFormulas(c.now, is) != nil // a formula can fail, and can read any accumulator
	t.mayRefuse = hasFormulas
	for _, field := range emptyFields(owner) {
		if hasFormulas || is.State != nil && readFromStored(c.now, table, verb.Left).Has(field) {
			t.add(field, verb.New, false, "the stored keys lack this field, so their rows have its result for no records")
			t.Changes[len(t.Changes)-1].Nulls = true
		}
	}
}

// emptyFields returns the fields of a step that have no value for its stored keys.
func emptyFields(t *Transition) (fields []string) {
	for _, c := range t.Changes {
		if c.Field != "" && !c.Warning && (c.Fate == verb.New || c.Fate == verb.Incompatible) {
			fields = append(fields, c.Field)
		}
	}
	for _, in := range t.inputs {
		fields = append(fields, in.Added...)
	}
	return fields
}

// assumeSinkKeys gives the stored sinks of an omitted table the keys that their topics have now. A
// plan describes the key of a sink only behind a table.
func (c *comparison) assumeSinkKeys(table string) {
	ofTable := func(stream string) bool {
		found, _ := tablePath(c.before, stream)
		return found == table
	}
	for i := range c.before.Sinks {
		was := &c.before.Sinks[i]
		for _, is := range c.now.Sinks {
			if is.Topic == was.Topic && slices.ContainsFunc(was.From, ofTable) {
				was.TableKey = is.TableKey
			}
		}
	}
}

// withOmittedTables returns a copy of the stored plan with the steps that addOmittedTables has added.
func (c *comparison) withOmittedTables(stored *blueprint.Blueprint) *blueprint.Blueprint {
	plan := blueprint.Clone(stored)
	for _, o := range c.before.Operators {
		if c.omitted[o.Name] != nil {
			blueprint.InsertBeforeReaders(plan, o)
		}
	}
	return plan
}

// noteOmittedTables lets the finished transitions read the omitted tables. A table that borrows its
// rows needs a copy only for a scan.
func (c *comparison) noteOmittedTables() {
	for _, t := range c.list {
		if table := c.omitted[t.From+stepname.Rows]; table != nil && t.continues {
			table.owner = t
		}
	}
	for i := range c.list {
		if t := &c.list[i]; !borrowed.IsTable(c.now, t.To) || t.marking != stage.KeepMarks {
			t.omitted = c.omitted
		}
	}
}

// reading returns a Walk that also has the omitted tables. It makes them from the converted entries
// of their operators.
func (all omittedTables) reading(walk Walk, c *Converter) Walk {
	return func(step string, visit func(verb.Entry) error) error {
		table := all[step]
		if table == nil {
			return walk(step, visit)
		}

		converter := table.owner.Converter(c.from, c.from, c.taken, c.taken)
		converter.UseScratch(c.scratch)
		entries := func(emit func(verb.Entry) error) error { return ConvertAll(&table.owner, converter, walk, emit) }
		return stage.SettledRows(table.state.CurrentRows(entries, table.results, c.from))(visit)
	}
}
