package shortcut

import (
	"slices"
	"strconv"

	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/internal/compile/dag"
)

// A top may change one row several times in quick succession, although a sink with net changes
// writes only the last state. If only copying maps lie between the two, the top may merge those
// changes itself. The sink gets a row only if a column that it writes has changed, so the top must
// know those columns, or it could merge away every change that the sink would see. This file finds
// them.
//
// For a top 3 of players by score with a sink of (rank, name), the only such column is name,
// because the rank is part of the row's key. To merge changes is to leave out the rows that a later
// change replaces. Net changes are the last change of each key in a checkpoint; see package
// netting.
//
// ../doc.go defines "top".

// netColumns returns the columns of the top o that reach its sink, or nil if the top must emit each
// change. The maps between its table and the sink may only copy, because a computation could fail
// for a row that the top leaves out. The input of the top must be a map too, because the names and
// types of the top's columns are taken from its expressions. Returning nil is always safe: it costs
// only the optimization.
func (g *graph) netColumns(o *dag.OperatorNode) []string {
	input := g.Operator(o.From[0])
	if len(o.From) != 1 || !isMap(input) {
		return nil
	}

	// Start with each input column as a copy of itself, and follow those through the maps
	// downstream of o.
	row := copies{}
	for name, value := range columnsOf(input) {
		row[name] = copied{value, name}
	}

	key, _ := keyParts(o.Key)
	if o.Compiled.Traits.Ranked.Numbered {
		// A top that keeps several rows of a key appends a number to the key of each, to tell them
		// apart. Only its type matters here, so 1 stands in.
		key = append(slices.Clip(key), expr.IntLiteral(1))
	}
	last := o
	for row != nil && isMap(g.onlyReader(last)) {
		last = g.onlyReader(last)
		row = row.through(last, key)
	}
	// Give up if a map does more than copy, if no map follows the top, or if the last map feeds
	// anything but one sink with net changes.
	if row == nil || last == o || !g.goesOnlyToNetSink(last) {
		return nil
	}

	var names []string
	for _, c := range row {
		if c.of != "" {
			names = append(names, c.of)
		}
	}
	slices.Sort(names)
	return names
}

// goesOnlyToNetSink reports whether the only reader of o is a sink with a fixed topic (no
// topic_from), for which the user has asked for net changes. Net changes that package netting turns
// on by itself do not count. They are decided later, when the plan is built, and such a sink also
// writes a row that has changed and changed back (lower/sink_net.go).
func (g *graph) goesOnlyToNetSink(o *dag.OperatorNode) bool {
	return len(g.readers[o.Name]) == 1 && slices.ContainsFunc(g.Sinks, func(k dag.SinkNode) bool {
		return slices.Contains(k.From, o.Name) && k.Encoding.NetChanges && k.Route == nil
	})
}

// copies describes the columns of a map downstream of a top, by their names.
type copies map[string]copied

// copied is a column that changes exactly when one column of the top does.
type copied struct {
	// value is nil if the column is not SQL.
	value *expr.Expr
	// of names the column of the top. It is empty if the key of the row determines the value.
	of string
}

// through returns the columns of the map o, whose input has the columns c. It returns nil if o does
// more than copy. key has the parts of the row's key.
func (c copies) through(o *dag.OperatorNode, key []*expr.Expr) copies {
	next := copies{}
	for name, value := range columnsOf(o) {
		of, ok := c.original(value, key)
		if !ok {
			return nil
		}
		next[name] = copied{value, of}
	}
	return next
}

// original returns the column of the top that e copies, or "" for a constant or a part of the key.
// ok is false for any other e. It is also false for a nested value: two different texts can stand
// for the same value, so the top could see a change where the sink sees none. JSON_TIME only
// formats a time, and counts as a copy. key has the parts of the row's key.
func (c copies) original(e *expr.Expr, key []*expr.Expr) (of string, ok bool) {
	switch {
	case e == nil || e.Type.IsComposite():
		return "", false
	case e.Op == expr.Call && e.Name == "JSON_TIME":
		return c.original(e.Args[0], key)
	case e.Op == expr.Field:
		read := c[e.Name]
		return read.of, read.value != nil && read.value.Type.String() == e.Type.String()
	}

	// KEY(n) copies the nth part of the key, counted from 1, if it reads that part in its own type.
	for i, part := range key {
		if e.Op == expr.Part && e.Name == "KEY" && len(e.Args) == 1 && e.Args[0].Text == strconv.Itoa(i+1) {
			return "", e.Type.String() == part.Type.String()
		}
	}
	return "", e.Constant()
}
