package check

import (
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/logical"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/row"
)

// traceElements gives each field of an unpacked list element a meaning of its own. The meaning of the
// whole value quotes all fields, so a further column would change every key downstream.
// Checkpoints store the wording.
func (v *verbCompilation) traceElements(made map[string]string) {
	node := v.node
	if !v.graph.Settings.TraceElements || len(node.Expressions) != 1 || len(node.From) != 1 {
		return
	}
	switch p, before := node.Expressions[0].Program, v.graph.Operator(node.From[0]); {
	case node.Op == logical.Unnest:
		for field, source := range node.Scope.UnnestSources(p) {
			made[field] = field + " of UNNEST from " + node.MeaningOf(source)
		}
	case node.Op == logical.Project && before != nil && before.Op == logical.TopN && isFirstElement(p.Scalar().Root):
		for _, c := range before.In.Fields.Columns {
			made[c.Name] = "top of " + dag.Meaning(&before.In, c.Name)
		}
	}
}

// isFirstElement reports whether n reads the first element of a field that is a list.
func isFirstElement(n scalar.Node) bool {
	if whole, ok := n.(scalar.Opaque); ok {
		n = whole.Syntax
	}
	call, ok := n.(scalar.Call)
	if !ok || call.Fn != "member" {
		return false
	}

	list, _ := call.Args[0].(scalar.Column)
	index, _ := call.Args[1].(scalar.Const)
	return list.Kind == scalar.Field && index == scalar.Const{Type: row.Int, Text: "0"}
}
