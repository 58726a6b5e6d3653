package shortcut

import (
	"slices"
	"strconv"

	"github.com/weirstream/weir/internal/sql/expr"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/internal/verbs/top"
	"github.com/weirstream/weir/topology/row"
)

// storeOnce lets a top keep the table that its only reader makes of its rows.
func storeOnce(g *graph, o *dag.OperatorNode) []offer {
	state, isTop := o.Compiled.State.(*top.State)
	if !isTop || !state.CanKeepTable(o.Stored.Args) || !g.runsAlone(o) || len(g.readers[o.Name]) != 1 {
		return nil
	}

	table := g.readers[o.Name][0]
	if table == nil || !storesOneValue(table) || table.Demand.Sorted {
		return nil
	}

	var keys top.RowKeys
	switch value := dag.ProgramOf(table.Compiled.Output.Origin.From[0]).Scalar().Root; {
	case state.Changes && isField(value, top.ElementColumn) && table.Key != nil:
		keys = keysByPosition(o, table.Key.Program)
	case !state.Changes && isFirstOfList(value) && table.Key == nil:
		keys = top.SameKeys
	}

	if keys == "" {
		return nil
	}
	return []offer{{Shortcut: dag.Shortcut{
		Operator: o.Name, Keeps: table.Name, RowKeys: string(keys), NetColumns: g.netColumns(o, table),
	}}}
}

// runsAlone reports whether the results of the verb of o go to the readers of o, and nowhere else.
func (g *graph) runsAlone(o *dag.OperatorNode) bool {
	shares := func(s *dag.Shortcut) bool { return s.Operator == o.Name || s.SameAs == o.Name }
	return o.Rows == nil && o.NeededSequence() == nil && !o.Pace.Copied && !slices.ContainsFunc(g.Shortcuts, shares)
}

// storesOneValue reports whether o maps each record to a single expression, and stores nothing but that
// value, on arrival.
func storesOneValue(o *dag.OperatorNode) bool {
	if o.Op != dag.Project || len(o.From) != 1 || o.Rows == nil || o.Rows.Dates != nil || o.Out.Format != format.JSON {
		return false
	}
	if out := o.Compiled.Output; out == nil || out.Origin == nil || len(out.Origin.From) != 1 {
		return false
	}
	return o.NeededSequence() == nil && !o.Pace.Copied && (!o.Out.Timed || o.Pace.ImmediateRows)
}

func isField(n scalar.Node, name string) bool {
	c, ok := n.(scalar.Column)
	return ok && c.Kind == scalar.Field && len(c.Path) == 1 && c.Name() == name
}

// operands returns the two arguments of an expression that the machine runs, if it is a call of fn.
func operands(n scalar.Node, fn string) (first, second scalar.Node) {
	whole, _ := n.(scalar.Opaque)
	call, _ := whole.Syntax.(scalar.Call)
	if call.Fn != fn || len(call.Args) != 2 {
		return nil, nil
	}
	return call.Args[0], call.Args[1]
}

func isFirstOfList(n scalar.Node) bool {
	list, index := operands(n, "member")
	return isField(list, top.ListColumn) && index == scalar.Const{Type: row.Int, Text: "0"}
}

// keysByPosition returns "" unless key lists the key of the top o, and then the position.
func keysByPosition(o *dag.OperatorNode, key *expression.Program) top.RowKeys {
	if o.Key != nil && extendsKey(key.SQL(), o.Key.Program.SQL()) {
		return top.PartsAndPosition
	}

	first, second := operands(key.Scalar().Root, "list")
	named, _ := first.(scalar.Column)
	switch {
	case named.Kind != scalar.NamedKey || len(named.Path) != 1 || !isField(second, top.PositionColumn):
	case named.Type == row.Int:
		return top.IntAndPosition
	case named.Type == row.String:
		return top.TextAndPosition
	}
	return ""
}

// extendsKey reports whether the row key has each part of the row former unchanged, and then the
// position. Either may be nil.
func extendsKey(key, former *expr.Expr) bool {
	isRow := func(e *expr.Expr) bool { return e != nil && e.Op == expr.Call && e.Name == "ROW" }
	if !isRow(key) || !isRow(former) || len(key.Args) != len(former.Args)+1 {
		return false
	}

	for i, value := range former.Args {
		if !rereads(key.Args[i], i+1, value) {
			return false
		}
	}

	last := key.Args[len(former.Args)]
	return last.Op == expr.Field && last.Name == top.PositionColumn && last.Type.IsInteger()
}

// rereads reports whether e reads part n of the key, and gets the value that was written there.
func rereads(e *expr.Expr, n int, written *expr.Expr) bool {
	isPart := e.Op == expr.Part && e.Name == "KEY" && len(e.Args) == 1 && e.Args[0].Text == strconv.Itoa(n)
	return isPart && written.Op == expr.Field && e.Type.String() == written.Type.String() && !e.Type.IsNested()
}
