package check

import (
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/written"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/verb"
)

// One instant has many texts, such as 08:00:00Z and 08:00:00.000Z. The form of a time is its kind
// and its number of digits. Keys and sort orders go by the text, so a join of two forms would
// silently match nothing. That is an error if the pipeline declares a form. If all forms come from
// schemas, it is only a warning, because running jobs may have such pipelines.

const mixedTimes = "times of different forms would be compared as text; " +
	"declare all of them with one type in the fields of their sources, such as timestamp(6), or use toMillis()"

// warnOfMixedTimes warns that times of different forms are compared as text.
func (c *compilation) warnOfMixedTimes(path string) {
	c.graph.Warnings = append(c.graph.Warnings, written.Fault{Path: path, Message: mixedTimes})
}

// refusedAsText reports whether comparing two operands as texts would give wrong results, as for
// timestamps with different numbers of digits. The expression's scope then compares them as times.
// That changes the results of no existing job, because no job has ever run such a comparison as
// text. sides has the two operands, and its Path is the compared field.
func (v *verbCompilation) refusedAsText(sides expression.Comparison) bool {
	return len(v.faults) == 0 && sides.Path != "" && textMismatch(copiedTypesOf(v.graph), v.node, sides) != ""
}

// compares is the callback by which a verb says that it compares the values of e with each other.
// They then need one form. The blueprint stores the declared forms from node.Compared.
func (v *verbCompilation) compares(a verb.Arg, e verb.Expression) {
	t := dag.ProgramOf(e).StaticType()
	v.node.Compared = append(v.node.Compared, t)
	v.requireOneForm(a, t)
}

// checkKeyForms reports keys that have several texts for one time. For a join, it takes the keys of
// both sides together.
func (v *verbCompilation) checkKeyForms(path string) {
	if !v.node.Keyed {
		return
	}
	t := v.node.In.Types.Key
	if v.node.Sides != nil {
		right := &v.node.Sides[verb.Right]
		other := right.Shape.Types.Key
		if right.Key != nil {
			other = right.Key.Program.StaticType()
		}
		if scalar.IsTime(t) && scalar.IsTime(other) {
			// The type that covers both keys is Mixed if their forms differ.
			t = scalar.Either(t, other)
		}
	}
	v.requireOneForm(verb.Arg{Path: path + ".key"}, t)
}

// requireOneForm reports at a that the values of type t are times of several forms (Mixed), if they
// are. That is an error if one comes from a field that its source declares as a time (Declared),
// and otherwise a warning.
func (v *verbCompilation) requireOneForm(a verb.Arg, t *scalar.Type) {
	switch {
	case t == nil || !t.Mixed:
	case len(t.Declared) > 0:
		v.errorf(a, mixedTimes)
	default:
		v.warnOfMixedTimes(a.Path)
	}
}
