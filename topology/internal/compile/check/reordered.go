package check

import (
	"slices"
	"strconv"

	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/shortcut"
	"github.com/weirstream/weir/topology/internal/compile/written"
)

// In the query below, no condition connects the first two tables, so the written order would store
// all their pairs. The SQL front end provides other orders, and this file compiles each into a
// graph of its own. A running job must keep the order of its state, so topology.GraphFor chooses
// among them when the job starts.
//
// Example of reorder_joins:
//
//	INSERT INTO report SELECT a.id, b.seats FROM shops a, shops b, cities c
//	WHERE a.city = c.id AND b.id = c.country;
//
// Before:
//
//	shops.rows <- shops
//	cities.rows <- cities
//	report-join-b <- shops.rows
//	report-join-b.rows <- report-join-b
//	report-join-c-key <- cities.rows
//	report-join-c-key.rows <- report-join-c-key
//	report-join-c <- report-join-b.rows, report-join-c-key.rows
//	report-join-c.merge <- report-join-c
//	report-join-c.rows <- report-join-c.merge
//	report-upsert-top <- report-join-c.rows
//	report-upsert-top.rows <- report-upsert-top
//
// After:
//
//	shops.rows <- shops
//	cities.rows <- cities
//	report-join-c <- shops.rows, cities.rows
//	report-join-c.merge <- report-join-c
//	report-join-c.rows <- report-join-c.merge
//	report-join-b <- report-join-c.rows, shops.rows
//	report-join-b.merge <- report-join-b
//	report-join-b.rows <- report-join-b.merge

// offerReordered sets Graph.Reordered to the other orders of the joins that compile.
//
// A new job runs the order that is Preferred. The optimizer must be on for that, and an order that
// joins dimensions first must meet the condition in dimensions.go. MovesOn marks an order that
// moves a join with an ON clause. An order is left out if a Go program has changed the operators
// that it would replace.
func (c *compilation) offerReordered() {
	g := c.graph
	for i, form := range c.spec.Reordering {
		spec, ok := written.InForm(c.spec, form)
		if !ok {
			continue
		}
		other, _ := Compile(g.Verbs, spec, c.schemas)
		if other == nil {
			continue
		}

		for _, moved := range inAllOrders(other) {
			moved.JoinOrder, moved.MovesOn = strconv.Itoa(i), form.MovesOn
		}
		// FactJoins is set if this order joins dimensions first, and names the last join of each
		// fact table. AreFreeToRecompute tests the condition of dimensions.go for those joins.
		other.Preferred = form.PreferredFor(c.spec) && !spec.NoRules && shortcut.AreFreeToRecompute(other, form.FactJoins)
		g.Reordered = append(g.Reordered, other)
		if other.Preferred && form.FactJoins != nil {
			explainFactJoins(g, form.FactJoins)
		} else if other.Preferred {
			explainReordered(g, other)
		}
	}
}

// explainReordered adds the note for weir plan, at the first join that differs in the new order.
func explainReordered(g, reordered *dag.Graph) {
	isMoved := func(o dag.OperatorNode) bool {
		other := reordered.Operator(o.Name)
		return o.Op == dag.Join && (other == nil || other.KeyedBy != o.KeyedBy)
	}
	if i := slices.IndexFunc(g.Operators, isMoved); i >= 0 {
		g.Explanation.Rules = append(g.Explanation.Rules, dag.Note{
			Rule: "reorder_joins", Node: g.Operators[i].Name,
			Did: "and the joins after it follow their equalities, if they start empty",
		})
	}
}

// inAllOrders returns g and, recursively, its alternatives Reordered and InKeyOrder. It returns nil
// if g is nil.
func inAllOrders(g *dag.Graph) []*dag.Graph {
	if g == nil {
		return nil
	}
	all := []*dag.Graph{g}
	for _, other := range dag.OtherOrders(g) {
		all = append(all, inAllOrders(other)...)
	}
	return all
}
