package check

import (
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/written"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/verb"
)

const mixedTimes = "times of different forms would be compared as text; " +
	"declare all of them with one type in the fields of their sources, such as timestamp(6), or use toMillis()"

// warnOfMixedTimes is for the times of schemas, with which earlier releases run the pipeline.
func (c *compilation) warnOfMixedTimes(path string) {
	c.graph.Warnings = append(c.graph.Warnings, written.Fault{Path: path, Message: mixedTimes})
}

// refusedAsText reports whether release 049076b refuses a comparison in an expression of the verb.
func (v *verbCompilation) refusedAsText(sides expression.Comparison) bool {
	return len(v.faults) == 0 && sides.Path != "" && textMismatch(copiedTypesOf(v.graph), v.node, sides) != ""
}

// compares implements verb.Compiler.Compares.
func (v *verbCompilation) compares(a verb.Arg, e verb.Expression) {
	t := dag.ProgramOf(e).StaticType()
	v.node.Compared = append(v.node.Compared, t)
	v.requireOneForm(a, t)
}

// checkKeyForms reports keys that have several texts for one time.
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
			t = scalar.Either(t, other)
		}
	}
	v.requireOneForm(verb.Arg{Path: path + ".key"}, t)
}

func (v *verbCompilation) requireOneForm(a verb.Arg, t *scalar.Type) {
	switch {
	case t == nil || !t.Mixed:
	case len(t.Declared) > 0:
		v.errorf(a, mixedTimes)
	default:
		v.warnOfMixedTimes(a.Path)
	}
}
