package rankings

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/steps"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/packed"
	"github.com/weirstream/weir/topology/internal/verbs/flatmap"
	"github.com/weirstream/weir/topology/row"
)

// In plans of version 0, an UNNEST emits each element as a JSON object. In later versions it emits
// typed rows. The UNNEST has no state, but a step downstream may have stored those objects, for
// example while they wait for the watermark. They need the same conversion as the objects of an old
// ranking.

// unnestsRows reports whether o is an UNNEST that emits typed rows. It is false in an old plan,
// which has neither expression trees (Step) nor the option flatmap.RowsOption.
func unnestsRows(o blueprint.OperatorBlueprint) bool {
	return o.Step != nil && o.Step.Value(flatmap.RowsOption).Given()
}

// retypedUnnests names the operators of the stored plan that are an UNNEST and have emitted JSON
// objects. It omits those that still emit objects in the new plan (now). It returns nil if no
// UNNEST of the new plan emits typed rows.
func retypedUnnests(stored, now *blueprint.Blueprint) (names []string) {
	if !slices.ContainsFunc(now.Operators, unnestsRows) {
		return nil
	}

	for i := range stored.Operators {
		was := &stored.Operators[i]
		if is := now.Operator(was.Name); unnestedColumns(was) != nil && (is == nil || unnestsRows(*is)) {
			names = append(names, was.Name)
		}
	}
	return names
}

// unnestedColumns returns the columns of the JSON objects that an old UNNEST emits. It returns nil
// for any other operator.
func unnestedColumns(o *blueprint.OperatorBlueprint) []row.Column {
	list, isFlatMap := strings.CutPrefix(o.Does, "flat_map ")
	if !isFlatMap || unnestsRows(*o) {
		return nil
	}
	return expression.UnnestColumns(steps.SQL(list))
}

// convertUnnest gives o the option unnest_output: rows. It also updates the readers whose state
// quotes the description of o (TableArg), and converts the objects that are stored downstream.
func (c *Conversion) convertUnnest(o *blueprint.OperatorBlueprint) {
	shape := format.Shape{Format: format.Row, Fields: row.Schema{Columns: unnestedColumns(o)}}
	rows := packed.FormerRows{Form: packed.InObject, From: objects, To: keyed.ValuesOf(&shape)}
	if c.readsTable(o) {
		rows.Carrier = packed.InChange
	}

	does := o.Does + flatmap.RowsSuffix
	// A reader may quote an equal UNNEST that is converted already. The first pair keeps that text
	// from getting the suffix twice.
	described := strings.NewReplacer(does, does, o.Does, does)
	o.Does = does
	for _, reader := range c.downstream(o.Name) {
		if did, reads := reader.StateArgs[dag.TableArg]; reads {
			reader.StateArgs[dag.TableArg] = described.Replace(did)
		}
	}
	c.convertReaders(o.Name, rows)
}

// readsTable reports whether a stateless operator gets the changes of a table.
func (c *Conversion) readsTable(o *blueprint.OperatorBlueprint) bool {
	// Prefer the new graph. A stored plan does not record the option "table: false", which turns a
	// table into a stream, so the search below could be wrong.
	if g := c.now.Graph(); g != nil && g.Operator(o.Name) != nil {
		return g.Operator(o.Name).In.Table
	}

	// The new graph lacks o. Look upstream, past stateless operators, for a stage Rows.
	stores := func(name string) bool { return c.plan.Operator(name+stepname.Rows) != nil }
	passes := func(o *blueprint.OperatorBlueprint) bool { return !o.HasState() && !stores(o.Name) }
	return slices.ContainsFunc(c.plan.Skipping(o.From, passes), stores)
}
