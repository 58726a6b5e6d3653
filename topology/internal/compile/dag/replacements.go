package dag

import "slices"

// A left join first emits (order, null). When the match arrives, it deletes that result and inserts
// (order, payment). If the sink has the order as its key, a consumer would see the row vanish for a
// moment. So the join marks such a deletion, and the operator that sets the sink's key waits for
// the replacement, at most until the next checkpoint barrier. This file finds those operators.

// findReplacements sets AwaitsReplacements for the operators that wait, and MarksMoves for the
// joins whose deletions they wait for. An operator does not wait if its result is one of
// urgentTables. Nor does it wait downstream of a table with event time, which merges the two
// changes itself.
func (g *Graph) findReplacements() {
	urgent := g.urgentTables()
	// joins lists, for each table, the regular joins whose deletions reach it. A regular join has
	// one result row for each matching pair (ByPair).
	joins := map[string][]string{}
	for i := range g.Operators {
		o := &g.Operators[i]
		var upstream []string
		for _, input := range o.Inputs() {
			upstream = Union(upstream, joins[input])
		}

		// LatestWins marks the verbs that give a table a new key, and keep the latest row of each.
		o.AwaitsReplacements = o.Compiled.Traits.LatestWins && len(upstream) > 0 && !urgent[o.Name]
		switch {
		case o.AwaitsReplacements:
			for _, name := range upstream {
				g.Operator(name).MarksMoves = true
			}
		// If o makes a stream or a table with event time, joins[o.Name] stays empty, so no operator
		// downstream waits. Otherwise a regular join adds itself to the list, and other joins,
		// filters and maps (PassesTable) pass the list on.
		case !o.Out.Table || o.Out.Timed:
		case o.Op == Join && o.Compiled.TwoInputs != nil && o.Compiled.TwoInputs.ByPair:
			joins[o.Name] = Union(upstream, []string{o.Name})
		case o.Op == Join, o.PassesTable():
			joins[o.Name] = upstream
		}
	}
}

// urgentTables returns the tables whose changes must not wait for a barrier. There are two reasons.
// A reader with state may depend on when the changes arrive. In a topic with several writers, a
// delayed tombstone could delete the row of another input.
//
// So a table may wait only if nothing but steps such as filters and maps lie between it and its
// sinks, and each sink has a topic of its own.
func (g *Graph) urgentTables() map[string]bool {
	urgent := map[string]bool{}
	for i := range g.Sinks {
		for _, input := range g.Sinks[i].From {
			urgent[input] = urgent[input] || g.HasOtherWriters(&g.Sinks[i])
		}
	}
	for i := range slices.Backward(g.Operators) {
		o := &g.Operators[i]
		for _, input := range o.Inputs() {
			urgent[input] = urgent[input] || urgent[o.Name] || !o.PassesTable() || !o.Out.Table
		}
	}
	return urgent
}
