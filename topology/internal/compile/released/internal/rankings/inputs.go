package rankings

import (
	"encoding/json"
	"maps"
	"slices"

	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/steps"
	"github.com/weirstream/weir/topology/internal/eval/prune"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/packed"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// An old ranking has emitted JSON objects such as {"id":7,"price":30}, and today's emits typed
// rows. The steps downstream may have stored those objects. For one such step, this file changes
// the description in the stored plan, and registers the conversion of its entries. A
// packed.FormerRows has the old and the new form of the rows.
//
// The converted plan is later compared with that of the new pipeline, like any stored plan. So a
// step that cannot be converted is left as it is, and that comparison reports the difference.

// convertInput converts the records that wait for an operator with one input, and those that it
// stores. A state that is a keyed.Reshaper converts its own entries. In any other, only the waiting
// records are converted.
func (c *Conversion) convertInput(o *blueprint.OperatorBlueprint, rows packed.FormerRows) {
	// described is true if the state of o may contain input values. input then has their format and
	// their columns.
	input, described := o.StateArgs[dag.InputArg]
	// The stored columns are not the expected ones, so they cannot be converted. That happens if
	// the edit also changes the call of a function upstream, which adds columns to the rows.
	if described && input != rows.From.String() {
		return
	}

	c.describeInput(o, verb.Left, rows)
	// Backlogs lists the steps in which records can wait because of a TTL.
	_, sorts := c.plan.Backlogs[o.Name]
	if described {
		o.StateArgs[dag.InputArg] = rows.To.String()
	}

	state, _ := blueprint.StateOf(c.now.Verbs(), o) // the comparison reports the error
	switch r, reshapes := state.(keyed.Reshaper); {
	// Reshaped returns the new description of the state, or nil if the state does not convert its
	// own entries for this change.
	case described && reshapes && r.Reshaped(rows.Inputs()) != nil:
		o.SetState(r.Reshaped(rows.Inputs()))
		c.reshape(o.Name, r, rows)
	case described || sorts:
		c.rewrite(o.Name, func(stored keyed.Entries) keyed.Entries {
			return stored.Migrated(rows.Records().Migration(nil))
		})
	}
}

// convertStage converts the rows that a stage stores. It does nothing if the plan lacks the stage.
func (c *Conversion) convertStage(step string, rows packed.FormerRows) {
	o, state := c.plan.Operator(step), new(stage.State)
	if o == nil || json.Unmarshal(o.StateSpec, state) != nil || state.Values.String() != rows.From.String() {
		return // the comparison judges it
	}

	state.Values = rows.To
	o.SetState(state)
	c.describeInput(o, verb.Left, rows)
	c.reshape(step, state, rows)
}

// reshape makes a state convert the rows in the entries of its step.
func (c *Conversion) reshape(step string, state keyed.Reshaper, rows packed.FormerRows) {
	c.rewrite(step, func(stored keyed.Entries) keyed.Entries { return stored.Migrated(state.Reshape(rows.Inputs())) })
}

// describeInput registers the conversion of the in-flight records for one side of o. It also
// updates the columns of the records that wait in o because of a TTL (its backlog), and the two
// lists of the columns that o stores. Kept is the normal list. Pruned replaces it if an
// optimization (dag/shortcuts.go) has dropped further columns.
func (c *Conversion) describeInput(o *blueprint.OperatorBlueprint, side int, rows packed.FormerRows) {
	c.inputs[o.Name] = rows
	if backlog := c.plan.Backlogs[o.Name]; backlog.Values.Format != "" {
		backlog.Values = rows.To
		c.plan.Backlogs[o.Name] = backlog
	}
	o.Kept = c.keptColumns(o, o.Kept, side, rows.To)
	o.Pruned = c.keptColumns(o, o.Pruned, side, rows.To)
}

// keptColumns converts the list of the fields that pruning has left of one input. nil stands for
// all.
//
// Pruning removes every unread field from a JSON object. From a typed row it removes only the
// columns whose removal saves space (prune.Shrinks). So an unread number joins the list, although
// the stored objects lack it, and the converted rows have null there. noteLacking records that for
// later edits. Its list is only for columns that nothing reads, so a column that the key of o reads
// is left out.
func (c *Conversion) keptColumns(
	o *blueprint.OperatorBlueprint, kept [][]string, side int, to keyed.Values,
) [][]string {
	if side >= len(kept) || kept[side] == nil {
		return kept
	}

	names := []string{}
	for _, column := range to.Writer().Schema().Columns {
		had := slices.Contains(kept[side], column.Name)
		if !had && prune.Shrinks(column.Type) {
			continue
		}
		names = append(names, column.Name)
		if !had && !keyReads(o, column.Name) {
			c.noteLacking(o.Name, column.Name)
		}
	}

	// A side that keeps all columns is noted as nil, and so is a list of only such sides.
	kept[side] = names
	if len(names) == len(to.Columns) {
		kept[side] = nil
	}
	if !slices.ContainsFunc(kept, func(names []string) bool { return names != nil }) {
		return nil
	}
	return kept
}

// keyReads reports whether the SQL key of o reads a column.
func keyReads(o *blueprint.OperatorBlueprint, column string) bool {
	return steps.SQL(o.Key).Contains(func(e *expr.Expr) bool { return e.Op == expr.Field && e.Name == column })
}

// noteLacking records that the converted rows of a step have null in a column.
func (c *Conversion) noteLacking(step, column string) {
	lacking := blueprint.Lacking{}
	maps.Copy(lacking, c.plan.Lacking())
	lacking[step] = append(slices.Clip(lacking[step]), column)
	c.plan.SetLacking(lacking)
}
