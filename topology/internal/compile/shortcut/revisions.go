package shortcut

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/written"
	"github.com/weirstream/weir/topology/verb"
)

// WHERE price > (SELECT AVG(price) FROM orders) joins all stored orders with one changing row. Each
// new order changes the average, and so revises the result for every stored order. The rule
// compare_in_join in pairs.go usually avoids that. Where it cannot, the user gets a warning.

// warnOfRevisions warns of a comparison with a running aggregate that compareInJoin does not make cheap.
func warnOfRevisions(g *graph, o *dag.OperatorNode) {
	j := g.asScanningJoin(o)
	// TakesFilter is true for a left join with a table, which is how SQL joins such a subquery.
	// j.later has the conditions downstream of the join.
	if j == nil || !j.state.TakesFilter() || !g.isRunningAggregate(o.Sides[verb.Right].From[0]) {
		return
	}
	compares := func(c condition) bool { return newTermFinder(j.storingJoin).comparison(c.Expr) != nil }
	if !slices.ContainsFunc(j.later, compares) {
		return
	}

	// No warning is needed if compareInJoin has an offer that a new job would take. If any of its
	// offers is on, the first one is.
	if offers := compareInJoin(g, o); offers != nil && !offers[0].Off {
		return
	}
	g.Warnings = append(g.Warnings, written.Fault{
		Path: "operators." + o.Name + "." + o.Verb,
		Message: "each change of this aggregate revises all stored rows that are compared with it, " +
			"so ten times those rows can cost a hundred times the work; use a top-N, or OVER for the value so far",
	})
}

// isRunningAggregate reports whether a stream has the rows of an aggregate without a window. It
// looks upstream through plain stateless operators, such as maps. o.State is set only for such an
// aggregate over a stream, and the trait RunningRows also covers one over a table.
func (g *graph) isRunningAggregate(stream string) bool {
	o := g.Operator(stream)
	for isPlain(o) {
		o = g.Operator(o.From[0])
	}
	return o != nil && (o.State != nil || o.Compiled.Traits.Results == verb.RunningRows)
}
