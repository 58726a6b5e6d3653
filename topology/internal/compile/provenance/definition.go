package provenance

import (
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/steps"
	"github.com/weirstream/weir/topology/verb"
)

// A stored row tells only how its columns are stored, and a TIMESTAMP(3) looks like any integer. To
// convert the row after an edit, the comparison needs the SQL type. This file walks upstream
// through the steps that pass a column on unchanged, to the expression that has computed it.

// Definition returns the expression that computes the given column of the input, and so has its SQL
// type. The result is zero unless all streams of the input state the same type.
func (in Input) Definition(column string) (definition steps.Tree) {
	// A step such as a filter keeps the fields of its input (Passes), and edits none
	// (Origins.Fields). Skipping returns the nearest streams upstream of such steps. A union gives
	// several.
	passes := func(o *blueprint.OperatorBlueprint) bool { return o.Step.Passes && o.Step.Origins.Fields == nil }
	for i, name := range in.Pipeline.Skipping(in.Streams, passes) {
		t := definitionIn(in.Pipeline, in.Pipeline.Operator(name), column)
		// All streams must state a type, and the same one.
		if t.Type == "" || i > 0 && t.Type != definition.Type {
			return steps.Tree{}
		}
		definition = t
	}
	return definition
}

// definitionIn returns the expression that computes a column of the results of o. o is nil for a
// source. The result is then zero. A column that only copies a field, such as left.ts in a join, is
// followed into that input.
func definitionIn(b *blueprint.Blueprint, o *blueprint.OperatorBlueprint, column string) steps.Tree {
	if o == nil {
		return steps.Tree{}
	}
	// A built-in verb that stores its input and computes no column, such as a top, keeps the types.
	emitsStoredRows := o.Step.Kind != steps.Added && o.Step.Columns == nil && len(o.Step.Inputs) == 1
	if emitsStoredRows || o.Step.PassesOn(column) {
		return Input{b, o.From}.Definition(column)
	}

	t := o.Step.Column(column).Tree
	// field is "" if t does more than copy a field. In a join, side is negative if the field's name
	// lacks the prefix left or right. In both cases, t itself is the definition.
	side, field := verb.Left, t.Copied()
	if joins(o) {
		side, field = expression.SideOf(field)
	}
	if side < 0 || field == "" {
		return t
	}
	return Input{b, o.Sides()[side]}.Definition(field)
}
