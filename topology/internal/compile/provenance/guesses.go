package provenance

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/steps"
	"github.com/weirstream/weir/topology/verb"
)

// If an edit changes a filter from price > 100 to price > 200, a count downstream continues, and
// mixes both. The user should get a warning, even if a join lies in between. A wrong guess here
// only causes a missing or a needless warning. It never decides whether state is kept.
//
// A Term is exact if equal terms prove equal values; provenance.go builds those. The results of an
// aggregate, a flat_map or a join have no exact term, except for the left fields that a lookup
// copies. Their guessed terms only list what they depend on, so that a change upstream of the
// operator still shows downstream.

// Input is the input of an operator: the union of Streams, which are sources or operators of
// Pipeline.
type Input struct {
	Pipeline *blueprint.Blueprint
	Streams  []string
}

// HasOtherRecords reports whether the input seems to receive a different subset of the sources'
// records than before the edit, as after a change of a filter. was is the input before the edit.
func (in Input) HasOtherRecords(was Input) bool {
	return differs(in.tracer().selection(in.Streams), was.tracer().selection(was.Streams))
}

// HasOtherValues reports whether the expression e seems to give different values for this input
// than for was, the input before the edit.
func (in Input) HasOtherValues(was Input, e steps.Tree) bool {
	return differs(in.tracer().value(in.Streams, e), was.tracer().value(was.Streams, e))
}

// tracer returns a tracer that guesses where it finds no exact term.
func (in Input) tracer() *tracer { return &tracer{pipeline: in.Pipeline, guesses: true} }

// differs reports whether two terms show a change. Two unknown terms do not, but a known and an
// unknown one do.
func differs(is, was *Term) bool { return (was != nil || is != nil) && !is.Continues(was) }

// dependsOn returns a term that differs if its name or one of its known parts does. Without parts,
// it is a constant, which no edit upstream changes.
func dependsOn(name string, parts ...*Term) *Term {
	unknown := func(t *Term) bool { return t == nil }
	return call("results "+name, slices.DeleteFunc(parts, unknown)...)
}

// joins reports whether o has a second input.
func joins(o *blueprint.OperatorBlueprint) bool { return o.Sides()[verb.Right] != nil }

// pairsSuffix follows the name of a join in the name of the stream that its expressions read. That
// stream has fields such as left.id.
const pairsSuffix = ".pairs"

// pairsOf returns the made-up stream that the expressions of a join read.
func pairsOf(join *blueprint.OperatorBlueprint) []string { return []string{join.Name + pairsSuffix} }

// joinOf is the inverse of pairsOf. It returns nil for any other streams.
func (r *tracer) joinOf(streams []string) *blueprint.OperatorBlueprint {
	if len(streams) != 1 || r.pipeline.Operator(streams[0]) != nil {
		return nil
	}
	return r.pipeline.Operator(strings.TrimSuffix(streams[0], pairsSuffix))
}

// sideField returns the Term of a field such as left.id. A missing right row makes its fields null,
// so those also depend on which right rows exist.
func (r *tracer) sideField(join *blueprint.OperatorBlueprint, path, as string) *Term {
	side, name, _ := strings.Cut(path, ".")
	inputs := join.Sides()
	if side == dag.SideNames[verb.Left] {
		return r.field(inputs[verb.Left], name, as)
	}
	return dependsOn(side, r.field(inputs[verb.Right], name, as), r.selection(inputs[verb.Right]))
}

// element returns the expression on which a field of the results of a flat_map depends, or, for an
// empty name, the one that decides how many results there are. UNNEST_ROWS takes a list, whether
// an empty list gives a row of nulls, and the name and the value of each column that it copies.
func element(s *steps.Step, name string) steps.Tree {
	list := s.Own().Tree
	if list.Op != steps.Call || list.Name != "UNNEST_ROWS" {
		return list
	}
	for i := 2; i+1 < len(list.Args); i += 2 {
		if list.Args[i].Name == name {
			return list.Args[i+1]
		}
	}
	return steps.Tree{Op: steps.Call, Name: list.Name, Args: []steps.Tree{list.Arg(0), list.Arg(1)}}
}

// guessSelection returns a term for all that decides which results o has: the conditions upstream,
// the type, the ON and the ORDER BY of a join, the list of a flat_map, and options such as the
// interval of a join. It is for the operators that have no exact term.
func (r *tracer) guessSelection(o *blueprint.OperatorBlueprint) *Term {
	parts := []*Term{r.selection(o.From)}
	switch {
	case joins(o):
		parts = append(parts, r.value(pairsOf(o), o.Step.Value(steps.JoinOn).Tree))
	case o.Step.Kind == steps.FlatMap:
		parts = append(parts, r.value(o.From, element(o.Step, "")))
	}
	for _, option := range o.Step.Options {
		for _, v := range option.Values {
			if option.Role == verb.RoleSelection {
				parts = append(parts, r.value(o.From, v.Tree))
			} else if option.Path == steps.JoinBest {
				parts = append(parts, r.value(pairsOf(o), v.Tree))
			}
		}
	}
	return dependsOn(o.Step.Value(steps.JoinType).Text, parts...)
}

// guessResult lists what a field of the results of o depends on, if it has no exact term. as is the
// SQL type with which the field is read, or "". A field that o computes depends on its expression.
// Any other is taken for the input field of that name, unless o makes new rows without it.
func (r *tracer) guessResult(o *blueprint.OperatorBlueprint, name, as string) *Term {
	switch s, c := o.Step, o.Step.Column(name); {
	// o has the verb `set`, which edits only some fields (OnlyEdits), and this is not one of them.
	case s.OnlyEdits() && !c.Given():
		return r.field(o.From, name, as)
	// A set or a map computes the field, and it is read without a SQL type.
	case as == "" && (s.OnlyEdits() || s.Kind == steps.Map):
		return r.value(o.From, c.Tree)
	case s.Kind == steps.FlatMap:
		return dependsOn("", r.value(o.From, element(s, name)))
	// o makes new rows that lack the field. After a count by shop, for example, the rows have no
	// column shop, and that name reads the record's key. PassesOn("") exempts the verbs set and over,
	// which pass each input record on.
	case !c.Given() && s.Columns != nil && !s.PassesOn(""):
		return dependsOn("")
	// o does not compute the field, so it is taken for the input field of that name.
	case !c.Given():
		return dependsOn("", r.field(o.From, name, as))
	case joins(o):
		return dependsOn("", r.value(pairsOf(o), c.Tree))
	default:
		return dependsOn("", r.value(o.From, c.Tree))
	}
}
