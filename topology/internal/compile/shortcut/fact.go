package shortcut

import (
	"slices"

	"github.com/weirstream/weir/internal/sql/expr"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/runtime/skip"
	"github.com/weirstream/weir/topology/verb"
)

// filterFact tests the conditions on a table before the first of its joins by primary keys. That
// table is the fact. Below, a small shop is in no result, so the join neither stores nor follows it.
// The original conditions still run too.
//
// The source keeps all rows, so a backfill computes the joins again after an edit of the condition.
// A join starts with the shortcut only if all its results go to aggregates. That edit recomputes
// those in any case, so no sink can tell that the joins were recomputed too.
//
// Example of filter_fact:
//
//	INSERT INTO report SELECT b.city, COUNT(*) FROM shops a JOIN shops b ON a.code = b.id
//	WHERE a.seats > 100 GROUP BY b.city;
//
// Before:
//
//	shops.rows <- shops
//	report-join-b <- shops.rows
//	report-join-b.merge <- report-join-b
//	report-join-b.rows <- report-join-b.merge
//	report-group <- report-join-b.rows
//	report-group.rows <- report-group
//
// After:
//
//	shops.rows <- shops
//	report-join-b <- shops.rows
//	    skips the left rows that fail (seats > 100)
//	report-join-b.merge <- report-join-b
//	report-join-b.rows <- report-join-b.merge
//	report-group <- report-join-b.rows
//	report-group.rows <- report-group
func filterFact(g *graph, o *dag.OperatorNode) (offers []offer) {
	if !joinsByRowKey(o) || !g.repeatsSourceRows(o.From) || !g.isMadeOfSourceTables(g.lastJoin(o)) {
		return nil
	}

	j := anyJoin(o)
	j.passesTables = true
	for _, c := range g.conditionsOn(j, verb.Left) {
		s, programs, ok := j.skipping(verb.Left, c.Expr)
		if !ok || c.afterError || c.CanFail() {
			continue
		}
		s.Skips.Unless = c.Text
		s.Test = skip.ChangesUnless{Condition: programs[0]}
		s.OfTable = true
		s.Off = !g.isFreeToRecompute(o)
		offers = append(offers, offer{Shortcut: s})
	}
	return offers
}

// AreFreeToRecompute reports whether no output could tell that a backfill has computed some joins
// again. Only aggregates may read their FROM clauses, and a backfill must be able to compute those.
func AreFreeToRecompute(g *dag.Graph, joins []string) bool {
	indexed := newGraph(g)
	return !slices.ContainsFunc(joins, func(name string) bool { return !indexed.isFreeToRecompute(g.Operator(name)) })
}

func (g *graph) isFreeToRecompute(o *dag.OperatorNode) bool {
	return !o.Out.Timed && g.feedsOnlyAggregates(g.lastJoin(o)) &&
		g.takesScan(o) && g.readersFollow(o) && !g.seesLatePairs(o)
}

// joinsByRowKey reports whether o, which may be nil, joins two tables by the key of the right one.
func joinsByRowKey(o *dag.OperatorNode) bool {
	j := anyJoin(o)
	return j != nil && j.state.JoinsByRowKey()
}

// repeatsSourceRows reports whether from is one stream of maps and filters over a source, in which
// the old row of a change has the values that it had when it was new.
func (g *graph) repeatsSourceRows(from []string) bool {
	p := g.longestPathTo(from[0])
	return len(from) == 1 && g.Source(p.start) != nil && slices.ContainsFunc(p.steps, isMap) &&
		!slices.ContainsFunc(p.steps, func(o *dag.OperatorNode) bool { return slices.ContainsFunc(o.Expressions, mayVary) })
}

// mayVary reports whether an expression may have another value for a row when that is the old row of
// a change.
func mayVary(own dag.VerbExpression) bool {
	isMetadata := func(e *expr.Expr) bool { return e.Op == expr.Part && !expr.ReadsKey(e) }
	e := own.Program.SQL()
	return e == nil || !e.Repeatable() || e.Contains(isMetadata)
}

// lastJoin returns the last join of the FROM clause that has the join o. It takes the same way as
// graph.conditions.
func (g *graph) lastJoin(o *dag.OperatorNode) *dag.OperatorNode {
	next := g.onlyReader(o)
	for isFilter(next) {
		next = g.onlyReader(next)
	}
	if isMap(next) && anyJoin(g.onlyReader(next)) != nil {
		return g.lastJoin(g.onlyReader(next))
	}
	return o
}

// isMadeOfSourceTables reports whether only tables lie before o. A TTL for the whole job leaves
// their rows alone.
func (g *graph) isMadeOfSourceTables(o *dag.OperatorNode) bool {
	streams := inputs(o)
	for i := 0; i < len(streams); i++ {
		before := g.Operator(streams[i])
		switch {
		case before == nil && g.RowsOf(streams[i]) == nil, before != nil && !before.Out.Table:
			return false
		case before != nil:
			streams = dag.Union(streams, inputs(before))
		}
	}
	return true
}

// feedsOnlyAggregates reports whether each path from o leads through maps and filters to an aggregate.
func (g *graph) feedsOnlyAggregates(o *dag.OperatorNode) bool {
	return !slices.ContainsFunc(g.readers[o.Name], func(reader *dag.OperatorNode) bool {
		if isMap(reader) || isFilter(reader) {
			return !g.feedsOnlyAggregates(reader)
		}
		return reader == nil || reader.Op != dag.Aggregate
	})
}
