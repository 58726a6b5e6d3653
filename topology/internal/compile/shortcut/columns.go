package shortcut

import (
	"slices"

	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/internal/compile/dag"
)

// The rules must recognize a value under other names. In
//
//	orders -> map: {p: price} -> filter -> map: {l_p: p} -> join
//
// the column l_p of the join's input is the price of an order. A path is such a run of maps and
// filters, and path.atStart translates l_p back to price.

// columns has the expression of each column of a map. The expression is nil for a column that is
// not SQL.
type columns map[string]*expr.Expr

func columnsOf(o *dag.OperatorNode) columns {
	all := columns{}
	for _, e := range o.Expressions {
		all[e.Arg.Name] = e.Program.SQL()
	}
	return all
}

// canFail reports whether a column may cause an error. One that is not SQL always may.
func (c columns) canFail() bool {
	for _, e := range c {
		if e == nil || e.CanFail() {
			return true
		}
	}
	return false
}

// fieldOf returns the name of the field if e is a bare field, and else "". e may be nil.
func fieldOf(e *expr.Expr) string {
	if e == nil || e.Op != expr.Field {
		return ""
	}
	return e.Name
}

// keyParts returns a and b for a key of the form ROW(a, b), which is how SQL writes the key of
// GROUP BY a, b or of a join. ok is false for any other key, and if k is nil.
func keyParts(k *dag.KeyChange) (parts []*expr.Expr, ok bool) {
	if k == nil {
		return nil, false
	}

	e := k.Program.SQL()
	if e == nil || e.Op != expr.Call || e.Name != "ROW" {
		return nil, false
	}
	return e.Args, true
}

// same reports whether two expressions, which may be nil, are known to have one value for a record.
// Equal texts are not enough for an expression that is not repeatable, such as a random number.
func same(a, b *expr.Expr) bool { return a != nil && b != nil && a.Text == b.Text && a.Repeatable() }

// path leads back from a stream through maps and filters.
type path struct {
	// steps lists the operators against the flow of records: steps[0] is the furthest downstream.
	// start names the stream that enters the path.
	steps []*dag.OperatorNode
	start string
}

// pathsTo returns the paths that end with a stream, from the empty one to the longest.
func (g *graph) pathsTo(stream string) []path {
	all := []path{{start: stream}}
	var steps []*dag.OperatorNode
	for o := g.Operator(stream); isMap(o) || isFilter(o); o = g.Operator(o.From[0]) {
		steps = append(steps, o)
		all = append(all, path{steps, o.From[0]})
	}
	return all
}

// longestPathTo returns the whole run of maps and filters that ends with a stream.
func (g *graph) longestPathTo(stream string) path {
	all := g.pathsTo(stream)
	return all[len(all)-1]
}

// atStart rewrites e, which reads the results of p, so that it reads the stream p.start. Behind
// map: {p: price * 2} and map: {l_p: p}, it turns l_p into price * 2.
//
// Only a bare field can be followed through a map, and only if it keeps its type. So the result is
// nil for l_p + 1, and for a value that is computed downstream of another map.
func (p path) atStart(e *expr.Expr) *expr.Expr {
	for _, o := range p.steps {
		if !isMap(o) {
			continue
		}

		value := columnsOf(o)[fieldOf(e)]
		if value == nil || value.Type != e.Type {
			return nil
		}
		e = value
	}
	return e
}

// computes reports whether the first map that records pass in p has e as a column. A record for
// which e fails then never leaves p. A column with a guard does not count, because a guard excuses
// errors.
func (p path) computes(e *expr.Expr) bool {
	for _, o := range slices.Backward(p.steps) {
		if isMap(o) {
			return slices.ContainsFunc(o.Expressions, func(own dag.VerbExpression) bool {
				return own.Program == own.Program.Unguarded() && same(own.Program.SQL(), e)
			})
		}
	}
	return false
}
