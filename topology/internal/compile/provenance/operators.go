package provenance

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/sql/expr"
	"github.com/weirstream/weir/internal/sql/types"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/described"
	"github.com/weirstream/weir/topology/verb"
)

// The results of a join, an aggregate or a flat_map have no exact term. Their terms list what they
// depend on, so that a change before the operator still shows behind it.

// dependsOn returns a term that differs if one of its known parts does.
func dependsOn(name string, parts ...*Term) *Term {
	unknown := func(t *Term) bool { return t == nil }
	return &Term{op: expr.Call, name: "results " + name, args: slices.DeleteFunc(parts, unknown)}
}

func joins(o *blueprint.OperatorBlueprint) bool {
	_, hasSecond := o.StateArgs[dag.SecondInputArg]
	return hasSecond && len(o.From) > 1
}

// pairsSuffix follows the name of a join in the name of the stream that its expressions read. That
// stream has fields such as left.id.
const pairsSuffix = ".pairs"

func pairsOf(join *blueprint.OperatorBlueprint) []string { return []string{join.Name + pairsSuffix} }

// joinOf is the inverse of pairsOf. It returns nil for any other streams.
func (r *tracer) joinOf(streams []string) *blueprint.OperatorBlueprint {
	if len(streams) != 1 || r.pipeline.Operator(streams[0]) != nil {
		return nil
	}
	return r.pipeline.Operator(strings.TrimSuffix(streams[0], pairsSuffix))
}

// sideField is field for the pairs of a join. A missing right row makes its fields null.
func (r *tracer) sideField(join *blueprint.OperatorBlueprint, path string, as types.Type) *Term {
	side, name, _ := strings.Cut(path, ".")
	last := len(join.From) - 1
	if side == dag.SideNames[verb.Left] {
		return r.field(join.From[:last], name, as)
	}
	return dependsOn(side, r.field(join.From[last:], name, as), r.selection(join.From[last:]))
}

// element returns what a field of the results of a flat_map depends on, or with an empty name, their
// number. UNNEST_ROWS takes a list, a flag, and the name and the value of each column that it copies.
func (r *tracer) element(o *blueprint.OperatorBlueprint, name string) *Term {
	list := described.SQL(described.List(o))
	if list == nil || list.Name != "UNNEST_ROWS" {
		return r.expression(o.From, described.List(o))
	}

	for i := 2; i+1 < len(list.Args); i += 2 {
		if strings.Trim(list.Args[i].Text, "'") == name {
			return r.value(o.From, list.Args[i+1])
		}
	}
	return dependsOn("", r.value(o.From, list.Args[0]), r.value(o.From, list.Args[1]))
}

// otherSelection is selection for an operator that is neither a filter nor a projection.
func (r *tracer) otherSelection(o *blueprint.OperatorBlueprint) *Term {
	if !r.guesses {
		return nil
	}

	if joins(o) {
		fields := described.FieldsOf(o)
		condition := r.expression(pairsOf(o), described.JoinOption(o, "on"))
		return dependsOn(described.JoinOption(o, "type")+fields.Selection, r.selection(o.From), condition)
	}
	if described.Expands(o) {
		return dependsOn("", r.selection(o.From), r.element(o, ""))
	}
	return dependsOn("", r.selection(o.From))
}

// otherField is field for an operator whose results have no exact term.
func (r *tracer) otherField(o *blueprint.OperatorBlueprint, name string, as types.Type) *Term {
	fields := described.FieldsOf(o)
	text := fields.Expression(name)

	switch {
	case described.Expands(o):
		return dependsOn("", r.element(o, name))
	case text == "" && len(fields.Formulas) > 0 && !fields.PassesOn(""):
		return dependsOn("")
	case text == "":
		return dependsOn("", r.field(o.From, name, as))
	case joins(o):
		return dependsOn("", r.expression(pairsOf(o), text))
	}
	return dependsOn("", r.expression(o.From, text))
}
