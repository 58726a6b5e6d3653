package shortcut

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/facts/needed"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/rewrite"
	"github.com/weirstream/weir/topology/row"
)

// pruneRanked lets a top that lends its rows emit null for the columns that no later step reads or
// stores. It applies if at least one column is read, and at most half of them. The top still stores
// whole rows, so an edit can read any column, and the rule needs no dag.Shortcut. The rule takes
// effect only with aligned checkpoints. Unaligned ones store in-flight records, which an edited
// reader might need whole.
//
// A top lends its rows if its table stores no copy of them; see dag/ranked.go. Below, the sum needs
// only two columns of the ranked orders.
//
// Example of prune_ranked:
//
//	INSERT INTO report SELECT shop, SUM(price) FROM (
//	  SELECT *, ROW_NUMBER() OVER (PARTITION BY shop ORDER BY price DESC) AS place FROM orders
//	) WHERE place <= 3 GROUP BY shop;
//
// Before:
//
//	report-from-top <- orders
//	report-from-top.rows <- report-from-top
//	report-group <- report-from-top.rows
//	report-group.rows <- report-group
//
// After:
//
//	report-from-top <- orders
//	    emits only price, shop
//	report-from-top.rows <- report-from-top
//	report-group <- report-from-top.rows
//	report-group.rows <- report-group
func pruneRanked(g *graph) {
	needs := g.Needs(g.readInPassing)
	for i := range g.Operators {
		o := &g.Operators[i]
		if isMap(o) {
			g.skipNullCopies(o)
		}
		// With Unpacks, each change of any column is a record for the readers, so all columns
		// matter.
		if !o.Lends() || o.Unpacks {
			continue
		}

		var read []string
		columns := slices.Clone(o.Out.Fields.Columns)
		for n, c := range columns {
			if needs[o.Name].Has(c.Name) {
				read = append(read, c.Name)
			} else {
				columns[n].Unread = true
			}
		}
		// A top copies a whole row faster than it builds one that lacks only a few columns.
		if len(read) == 0 || 2*len(read) > len(columns) {
			continue
		}

		o.PrunedOutput = &row.Schema{Columns: columns}
		did := "emits only " + strings.Join(read, ", ") + ", if checkpoints are aligned"
		g.Explanation.Rules = append(g.Explanation.Rules, dag.Note{Rule: "prune_ranked", Node: o.Name, Did: did})
	}
}

// skipNullCopies lets the map o skip the columns that only copy a column which a top has left null.
func (g *graph) skipNullCopies(o *dag.OperatorNode) {
	input := g.Operator(o.From[0])
	for isFilter(input) {
		input = g.Operator(input.From[0])
	}
	if input == nil || input.PrunedOutput == nil {
		return
	}

	values, columns := columnsOf(o), slices.Clone(o.Out.Fields.Columns)
	for i, c := range columns {
		field := fieldOf(values[c.Name])
		from := input.PrunedOutput.Index(field)
		columns[i].Unread = field != "" && from >= 0 && input.PrunedOutput.Columns[from].Unread
	}
	o.PrunedOutput = &row.Schema{Columns: columns}
}

// readInPassing returns the columns of one side that o needs, given the columns of its results that
// its readers need. Only a map, a filter or an aggregate over a table can do with less than all.
// The aggregate must meet two conditions. It must not queue its input rows, which it does with
// event time (Timed) or to sort a backlog (BacklogStep): a checkpoint stores queued rows, and an
// edit could read any of their columns. And it must not react to a change in which only unread
// columns differ (seesRewrites), because such a change is invisible once those columns are null. An
// operator that writes dead letters or late records needs whole rows.
func (g *graph) readInPassing(o *dag.OperatorNode, side int, results needed.Columns) needed.Columns {
	sums := o.Op == dag.Aggregate && o.In.Table && !o.In.Timed && g.BacklogStep(o) == "" && !seesRewrites(o, side)
	if !sums && !isMap(o) && !isFilter(o) || o.WritesRejected() {
		return needed.All()
	}
	return rewrite.ReadByKey(g.Graph, o, side).Union(usedByExpressions(o, side, results))
}
