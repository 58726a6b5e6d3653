package check

import (
	"github.com/weirstream/weir/topology/internal/compile/dag"
)

// In the query below, the city depends only on b. The written order still sends each change of a
// through both joins, and stores a in both. The SQL front end provides an order that joins b with
// its city first. That order is one of Graph.Reordered, so a running job keeps the order of its state.
//
// A new job takes the order only if aggregates read all such joins. A sink that read one would depend
// on another join key, and a backfill cannot follow an edit of that key for every sink.
//
// Example of dimensions_first:
//
//	INSERT INTO report SELECT country, COUNT(*) FROM shops a
//	JOIN shops b ON a.code = b.id JOIN cities c ON b.city = c.id GROUP BY country;
//
// Before:
//
//	shops.rows <- shops
//	cities.rows <- cities
//	report-join-b <- shops.rows
//	report-join-b.merge <- report-join-b
//	report-join-b.rows <- report-join-b.merge
//	report-join-c-key <- cities.rows
//	report-join-c-key.rows <- report-join-c-key
//	report-join-c <- report-join-b.rows, report-join-c-key.rows
//	report-join-c.merge <- report-join-c
//	report-join-c.rows <- report-join-c.merge
//	report-group <- report-join-c.rows
//	report-group.rows <- report-group
//
// After:
//
//	shops.rows <- shops
//	cities.rows <- cities
//	report-join-c-early <- shops.rows, cities.rows
//	report-join-c-early.merge <- report-join-c-early
//	report-join-c-early.rows <- report-join-c-early.merge
//	report-join-c <- shops.rows, report-join-c-early.rows
//	report-join-c.merge <- report-join-c
//	report-join-c.rows <- report-join-c.merge
//	report-group <- report-join-c.rows
//	report-group.rows <- report-group

// explainFactJoins adds the notes for weir plan.
func explainFactJoins(g *dag.Graph, joins []string) {
	for _, name := range joins {
		g.Explanation.Rules = append(g.Explanation.Rules, dag.Note{
			Rule: "dimensions_first", Node: name, Did: "has its dimensions joined first, if the joins start empty",
		})
	}
}
