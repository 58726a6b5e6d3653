package check

import (
	"github.com/weirstream/weir/topology/internal/compile/dag"
)

// In the query below, the city depends only on table b. If the joins run in the written order, each
// change of table a passes both joins, and both store its rows. It is cheaper to join b with its city
// first. Table a is called the fact table, and the tables that it refers to are its dimensions.
//
// The SQL front end provides that order, and reordered.go compiles it as one of Graph.Reordered. A
// running job keeps the order in which it has stored its state.
//
// A new job takes the cheaper order only if aggregates or rankings read all such joins. That order
// gives the last join another join key: a.code instead of b.city in the example. A sink that read the
// join directly would depend on that key. A later edit could change the key, and a backfill cannot
// correct the rows of every kind of sink. shortcut.TakeDimensionsFirst has the exact conditions.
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
//	report-join-c-early.rows <- report-join-c-early, shops.rows
//	report-join-c <- shops.rows, report-join-c-early.rows
//	report-join-c.rows <- report-join-c, shops.rows
//	report-group <- report-join-c.rows
//	report-group.rows <- report-group

// explainFactJoins adds a note for weir plan to each of the joins, which says that the cheaper
// order applies.
func explainFactJoins(g *dag.Graph, joins []string) {
	for _, name := range joins {
		g.Explanation.Rules = append(g.Explanation.Rules, dag.Note{
			Rule: "dimensions_first", Node: name, Did: "has its dimensions joined first, if the joins start empty",
		})
	}
}
