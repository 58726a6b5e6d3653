package provenance

import (
	"fmt"

	"github.com/weirstream/weir/internal/sql/types"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/steps"
	"github.com/weirstream/weir/topology/verb"
)

// AnyDigits returns a lineage that ignores the precisions of timestamps.
func (l *Lineage) AnyDigits() *Lineage {
	other := NewLineage(l.plan, l.ignored)
	other.anyDigits = true
	return other
}

// withoutDigits removes the precision from the root of t. A cast that cuts milliseconds stays.
func withoutDigits(t steps.Tree) steps.Tree {
	root := t.Untyped()
	switch result := root.SQLType(); {
	case root.Copied() != "":
		return root
	case !result.IsTimestamp(), root.Op == steps.Cast && result.Precision < 3:
		return t
	case root.Op == steps.Cast && root.Arg(0).SQLType().Kind == result.Kind:
		return withoutDigits(root.Arg(0))
	default:
		root.Type = types.Of(result.Kind).String()
		return root
	}
}

// Selection returns the identity of the sources and the options that decide which records reach some streams.
func (l *Lineage) Selection(streams []string) Identity {
	var parts []Identity
	sources := blueprint.Skipping(l.plan, streams, func(o *blueprint.OperatorBlueprint) bool {
		for _, option := range o.Step.Effective() {
			parts = append(parts, derived(option.Path, l.values(o, option.Values)))
		}
		return true
	})
	return derived(fmt.Sprint(sources), parts...)
}

// Definition returns an expression that has the SQL type of a column of in. It is zero if the streams do
// not state one type.
func (in Input) Definition(column string) (definition steps.Tree) {
	passes := func(o *blueprint.OperatorBlueprint) bool { return o.Step.Passes && o.Step.Origins.Fields == nil }
	for i, name := range blueprint.Skipping(in.Pipeline, in.Streams, passes) {
		t := definitionIn(in.Pipeline, in.Pipeline.Operator(name), column)
		if t.Type == "" || i > 0 && t.Type != definition.Type {
			return steps.Tree{}
		}
		definition = t
	}
	return definition
}

// definitionIn is Definition for the results of o, which is nil for a source.
func definitionIn(b *blueprint.Blueprint, o *blueprint.OperatorBlueprint, column string) steps.Tree {
	if o == nil {
		return steps.Tree{}
	}
	emitsStoredRows := o.Step.Kind != steps.Added && o.Step.Columns == nil && len(o.Step.Inputs) == 1
	if emitsStoredRows || o.Step.PassesOn(column) {
		return Input{b, o.From}.Definition(column)
	}

	t := o.Step.Column(column).Tree
	side, field := verb.Left, t.Copied()
	if joins(o) {
		side, field = expression.SideOf(field)
	}
	if side < 0 || field == "" {
		return t
	}
	return Input{b, blueprint.Sides(o)[side]}.Definition(field)
}
