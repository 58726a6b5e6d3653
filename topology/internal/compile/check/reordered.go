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
// graph of its own. The state of a running job fits only the join order that stored it, so
// topology.GraphFor chooses among the graphs when the job starts.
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
//	report-join-c.rows <- report-join-c, shops.rows
//	report-join-b <- report-join-c.rows, shops.rows
//	report-join-b.rows <- report-join-b, report-join-c.rows

// offerReordered compiles each alternative join order, and adds its graph to Graph.Reordered. It
// leaves an order out if that does not compile.
//
// A new job runs the graph that is marked Preferred. No graph gets that mark while the optimizer is
// off (NoRules). MovesOn marks an order that moves a join with an ON clause. topology.GraphFor
// considers such an order for a running job only if the job has already left the written order.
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
		// A fact table, such as orders, refers to dimensions, such as shops and their cities. If
		// this order joins the dimensions with each other first, FactJoins names the last join of
		// each fact table. The order is then preferred only if a backfill could compute those joins
		// again; dimensions.go gives the reason.
		other.Preferred = form.Preferred && !spec.NoRules && shortcut.TakeDimensionsFirst(other, form.FactJoins)
		g.Reordered = append(g.Reordered, other)
		if other.Preferred && form.FactJoins != nil {
			explainFactJoins(g, form.FactJoins)
		} else if other.Preferred {
			explainReordered(g, other)
		}
	}
}

// explainReordered adds the note for weir plan, at the first join that differs in the new order. The
// note says "if they start empty" because joins that already have state keep their order.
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
