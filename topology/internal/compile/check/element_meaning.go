package check

import (
	"slices"

	"github.com/weirstream/weir/internal/facts/needed"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/eval/recipe"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/row"
)

// Some operators pass rows on inside a list: a top can emit its rows as one list, and UNNEST takes
// a list apart. The expressions alone say only that each result column depends on the whole list.
// Adding one column to the list would then change the meaning of all others, and the edit would be
// refused. This file follows single columns through such lists.
//
// For an UNNEST of the items of an order, the result column shop gets a meaning that mentions only
// the order's shop. A count by shop then keeps its state if an edit also selects the note of the
// order.
//
// ../doc.go defines "top".

// traceElements gives each field of an unpacked list element a meaning of its own. Otherwise a field
// would have the meaning of the whole element, which mentions all its fields. An added column would
// then change the meaning of every key downstream, and the stored state would not match. The meanings
// go into made, by field. Checkpoints store their text, so it must not change. Nothing is added
// without the setting TraceElements.
func (v *verbCompilation) traceElements(made map[string]string) {
	node := v.node
	if !v.graph.Settings.TraceElements || len(node.Expressions) != 1 || len(node.From) != 1 {
		return
	}
	switch p, before := node.Expressions[0].Program, v.graph.Operator(node.From[0]); {
	case node.Op == dag.Unnest:
		// UnnestSources gives the argument of SQL's UNNEST that each result field comes from.
		for field, source := range node.Scope.UnnestSources(p) {
			made[field] = recipe.UnnestMeans(field, node.MeaningOf(source))
		}
	// This is map: top[0] downstream of a top, which takes the best row out of its list.
	case node.Op == dag.Project && before != nil && before.Op == dag.TopN && isFirstElement(p.Scalar().Root):
		for _, c := range before.In.Fields.Columns {
			made[c.Name] = "top of " + dag.Meaning(&before.In, c.Name)
		}
	}
}

// TracedColumns returns the input columns of one side of o that can affect a result. An edit may
// change the other columns of stored rows.
//
// A top emits whole rows, so it seems to need all columns. But if it ranks by price and its reader
// takes only the id, TracedColumns returns just id and price. For an operator other than a top, it
// returns o.NeededColumns.
func TracedColumns(g *dag.Graph, o *dag.OperatorNode, side int) (columns needed.Columns) {
	writes := func(s dag.SinkNode) bool { return slices.Contains(s.From, o.Name) }
	traces := g.Settings.TraceElements && o.Op == dag.TopN && !slices.ContainsFunc(g.Sinks, writes)
	// With Ranked.Rows, a top emits each row as it is, without a list. If it emits lists, its
	// columns can be followed only if no sink writes those lists whole.
	if !traces && !o.Compiled.Traits.Ranked.Rows {
		return o.NeededColumns(side)
	}

	// The top itself needs the columns that its key and its ranking read. Demand.Columns, below,
	// has the columns that the readers of an operator need.
	for _, p := range o.Programs() {
		if p != nil {
			columns = columns.WithPaths(p.Paths()...)
		}
	}
	if o.Compiled.Traits.Ranked.Rows {
		return columns.Union(o.Demand.Columns)
	}
	// The top emits lists. If any reader does more than take one row out, all columns may matter.
	for i := range g.Operators {
		switch reader := &g.Operators[i]; {
		case !slices.Contains(reader.Inputs(), o.Name):
		case unpacksRow(reader):
			columns = columns.Union(reader.Demand.Columns)
		default:
			return needed.All()
		}
	}
	return columns
}

// unpacksRow reports whether o is map: top[0] or map: element, which make one ranked row the value
// of the record. The columns that the readers of o need are then columns of that row.
func unpacksRow(o *dag.OperatorNode) bool {
	if o.Op != dag.Project || len(o.Expressions) != 1 || o.Out.Format != format.JSON || o.KeepsFields() {
		return false
	}

	p := o.Expressions[0].Program
	field, isColumn := p.Scalar().Root.(scalar.Column)
	isElement := isColumn && field.Kind == scalar.Field && field.Name() == elementField
	if !isElement && !isFirstElement(p.Scalar().Root) {
		return false
	}
	// If o also computes a new key from the row, that key needs columns which o.Demand does not list.
	// Report false then, so that the caller assumes that all columns matter.
	return o.Key == nil || !slices.ContainsFunc(p.Names(), needed.Columns{}.WithPaths(o.Key.Program.Paths()...).Has)
}

// elementField names the field that holds the ranked row in each result of a top with the option
// "output: changes".
const elementField = "element"

// isFirstElement reports whether the expression tree n reads the first element of a field, as
// top[0] does. Indexing is a call of "member". An Opaque node only wraps the tree in Syntax.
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
