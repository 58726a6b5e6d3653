package recompute

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/borrowed"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// A GROUP BY with a TTL can write straight to its sink. Adding HAVING needs the old row of each
// group, to delete a group that no longer passes:
//
//	stored:  total ------------------------> sink
//	now:     total -> total.rows -> having -> sink
//
// An aggregate or a top with a TTL has no stage Rows unless a reader needs its old rows. If an edit
// adds that stage, the checkpoint is read as if it had the table. The restore makes the rows from
// the entries of the operator, and the rules of a backfill apply as they do without a TTL.
//
// ../../doc.go defines "stage", "backfill", "top" and "transition".

// addOmittedTables adds a table to the stored plan for each operator with a TTL that continues and
// gains a stage Rows. The operator must have had no sorted copy, and its state must be able to
// provide the rows (RowHolderOf).
func addOmittedTables(c *decision.Comparison) {
	c.Omitted = decision.OmittedTables{}
	for _, owner := range c.List.Continuing() {
		was, table := c.Before.Operator(owner.From), c.Now.Operator(owner.To+stepname.Rows)
		isNew := table != nil && c.List.To(table.Name).From == ""
		if isNew && inspect.KeysExpire(was) && !was.Copied && inspect.RowHolderOf(c.Now, c.Now.Operator(owner.To)) != nil {
			addOmittedTable(c, owner, table)
		}
	}
	// The new tables now have stored predecessors, with which they must be paired.
	c.Pairs = diff.PairsOf(c.Before, c.Now)
}

// addOmittedTable inserts one table into the stored plan, and lets the new table continue from it.
// owner is the transition of the operator, and table is its new stage Rows.
func addOmittedTable(c *decision.Comparison, owner *decision.Transition, table *blueprint.OperatorBlueprint) {
	state := inspect.StageStateOf(table)
	// Final tells the planner that the table lacks the rows that have expired so far. Borrowed is
	// false because the table is read as if it had entries of its own.
	state.Final, state.Borrowed = true, false

	// Describe the table as if the checkpoint had it: as a copy of the new table, named after the
	// stored name of its operator.
	stored := *table
	stored.Name, stored.From = owner.From+stepname.Rows, []string{owner.From}
	stored.Previously, stored.Mirrors, stored.Copied = "", nil, false
	stored.SetState(state)
	c.Before.InsertBeforeReaders(stored)
	assumeSinkKeys(c, stored.Name)
	// The plan lists the columns that older rows of a table lack (blueprint.Lacking). The restore
	// makes this table from converted entries, so that list must use the new column names.
	renameHiddenNulls(c, owner)

	is := c.Now.Operator(owner.To)
	holder := inspect.RowHolderOf(c.Now, is)
	c.Omitted[stored.Name] = &decision.OmittedTable{State: holder, Results: state.Values}
	// An aggregate with Final must now tell the table when a key expires. That takes a timer for
	// each stored key, which WakeKeys sets.
	if is.State != nil && is.State.Final {
		owner.Do(action.WakeKeys{Table: holder.KeysTable()})
	}

	t := c.List.To(table.Name)
	t.From = stored.Name
	t.Replace(action.Continue{KeyForm: stored.KeyForm}, action.Regroup{Tables: state.Tables()})
	t.Report(verb.Migrated, "it gets the rows of all keys of %s that have not expired", c.Name(owner.To))

	// A formula is a column that is computed from accumulators, such as sum(a) / count(). It can
	// fail, and can read any accumulator.
	hasFormulas := inspect.WithFormulas(c.Now, is) != nil
	if hasFormulas {
		// Run the conversion once before the edit is accepted.
		t.Do(action.TryFirst{})
	}
	// An accumulator that the same edit adds is empty in these rows. Reading it needs consent.
	for _, field := range owner.EmptyFields() {
		if hasFormulas || is.State != nil && inspect.ReadFromStored(c.Now, table, verb.Left).Has(field) {
			t.Break(storedRowsHaveTheColumnsInUse, decision.Change{
				Operator: t.To, Field: field, Fate: verb.New, Nulls: true,
				Reason: "the stored keys lack this field, so their rows have its result for no records",
			})
		}
	}
}

// assumeSinkKeys copies the key expression of each new sink to the stored sink of the same topic,
// if that reads the omitted table. The stored sink has read a stream, for which a plan notes no
// key. Without the copy, the key would seem to have changed.
func assumeSinkKeys(c *decision.Comparison, table string) {
	ofTable := func(stream string) bool {
		found, _ := inspect.TablePath(c.Before, stream)
		return found == table
	}
	for i := range c.Before.Sinks {
		was := &c.Before.Sinks[i]
		for _, is := range c.Now.Sinks {
			if is.Topic == was.Topic && slices.ContainsFunc(was.From, ofTable) {
				was.TableKey = is.TableKey
			}
		}
	}
}

// withOmittedTables returns a copy of the stored plan with the steps that addOmittedTables has
// added.
func withOmittedTables(c *decision.Comparison, stored *blueprint.Blueprint) *blueprint.Blueprint {
	plan := stored.Clone()
	for _, o := range c.Before.Operators {
		if c.Omitted[o.Name] != nil {
			plan.InsertBeforeReaders(o)
		}
	}
	return plan
}

// noteOmittedTables tells the restore how to make the omitted tables. It sets the Owner of each
// such table to the finished transition of its operator, and gives every transition the list of
// those tables (Checkpoint.Omitted).
//
// The exception is a new table that reads its rows from its top (borrowed.IsTable). It needs no
// rows of its own, except in a backfill, for which the restore marks each row that the scan must
// send. With the marking KeepMarks the restore marks no row, so the table does not get the list.
func noteOmittedTables(c *decision.Comparison) {
	for _, t := range c.List {
		if table := c.Omitted[t.From+stepname.Rows]; table != nil && t.Continues() {
			table.Owner = t
		}
	}
	for i := range c.List {
		if t := &c.List[i]; !borrowed.IsTable(c.Now, t.To) || t.Marking() != stage.KeepMarks {
			t.Checkpoint.Omitted = c.Omitted
		}
	}
}
