package shortcut

import (
	"slices"

	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/runtime/skip"
	"github.com/weirstream/weir/topology/verb"
)

// filterFact applies to a query that joins one table, called the fact table, with others by their
// primary keys. It tests the conditions on the fact table before the first join. In the example
// below, a shop with at most 100 seats is in no result, so the join neither stores it nor looks up
// its partner. The original conditions still run too. They may also be in a query that reads the
// joins as a view, if nothing else reads that view. The conditions on any other of the tables are
// tested before its join, so that the facts which refer to a failing row have no stored result.
//
// An edit to seats > 50 would need the skipped shops. The source still has all rows, so a backfill
// can compute the joins again. A new join takes the shortcut only if all its results go to
// aggregates. The edited condition changes the input of those aggregates, so they are recomputed
// with or without the shortcut. Recomputing the joins as well then makes no difference to any sink.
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
//	report-join-b.rows <- report-join-b, shops.rows
//	report-group <- report-join-b.rows
//	report-group.rows <- report-group
func filterFact(g *graph, o *dag.OperatorNode) (offers []offer) {
	// No TTL may expire the rows of any joined table.
	if !joinsByRowKey(o) || !g.isMadeOfSourceTables(g.lastJoin(o)) {
		return nil
	}
	// Only repeatable maps and filters may lie between a source and the side. So the left side
	// qualifies only in the first join of the clause.
	if g.repeatsSourceRows(o.From) {
		offers = g.filterSide(o, verb.Left)
	}
	if g.repeatsSourceRows(g.beforeRekeying(o.Sides[verb.Right].From)) {
		offers = append(offers, g.filterSide(o, verb.Right)...)
	}
	return offers
}

// filterSide returns an offer for each condition that the rows of one side of the join o must meet.
func (g *graph) filterSide(o *dag.OperatorNode, side int) (offers []offer) {
	j := anyJoin(o)
	// WHERE follows the last join, so the search for conditions must continue through the later ones.
	j.passesTables = true
	for _, c := range g.conditionsOn(j, side) {
		s, programs, ok := j.skipping(side, c.Expr)
		// The early test must not hide the error of something that is computed before the condition
		// (afterError), nor cause one of its own.
		if !ok || c.afterError || c.CanFail() {
			continue
		}
		s.Skips.Unless = c.Text
		s.Test = skip.ChangesUnless{Condition: programs[0]}
		// Off keeps a new join from taking the shortcut. A join whose state was built with it would
		// normally stop skipping rows then. But the side is a table, so the test must go on, or the
		// join could get an update of a row that it has never stored.
		s.OfTable = true
		// A further reader of a view would need the skipped rows. The backfill must then give the present
		// readers the same results, and the join should get the rows back before that is impossible.
		s.Off = !g.isFreeToRecompute(o) || c.behindView && !g.recomputesUnnoticed(o)
		s.Retires = c.behindView && !g.canRecompute(o)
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

// isFreeToRecompute reports whether a backfill can compute the join o again without an effect on
// any output. The results must have no event time, and the last join of the FROM clause must feed
// only aggregates. A backfill must be able to compute o and the state downstream, and no reader may
// notice that the join forms a pair only after the edit, instead of when its rows arrived
// (seesLatePairs).
func (g *graph) isFreeToRecompute(o *dag.OperatorNode) bool {
	return g.canRecompute(o) && g.feedsOnlyAggregates(g.lastJoin(o)) && !g.seesLatePairs(o)
}

// canRecompute reports whether a backfill can compute the join o and the state downstream of it. The
// results must have no event time.
func (g *graph) canRecompute(o *dag.OperatorNode) bool {
	return !o.Out.Timed && g.takesScan(o) && g.readersFollow(o)
}

// joinsByRowKey reports whether o, which may be nil, joins two tables by the key of the right one.
func joinsByRowKey(o *dag.OperatorNode) bool {
	j := anyJoin(o)
	return j != nil && j.state.JoinsByRowKey()
}

// repeatsSourceRows reports whether from is one stream that leads back to a source through maps and
// filters, with at least one map. Their expressions must give the same values each time that they
// see a row. When the row changes later, the join tests its old version again, and must reach the
// same verdict as the first time.
func (g *graph) repeatsSourceRows(from []string) bool {
	p := g.longestPathTo(from[0])
	return len(from) == 1 && g.Source(p.start) != nil && slices.ContainsFunc(p.steps, isMap) &&
		!slices.ContainsFunc(p.steps, func(o *dag.OperatorNode) bool { return slices.ContainsFunc(o.Expressions, mayVary) })
}

// mayVary reports whether an expression may give another value when it sees a row for the second
// time, as the old row of a change. That is so for a random number, for metadata such as the
// offset, and for any expression that is not SQL.
func mayVary(own dag.VerbExpression) bool {
	isMetadata := func(e *expr.Expr) bool { return e.Op == expr.Part && !expr.ReadsKey(e) }
	e := own.Program.SQL()
	return e == nil || !e.Repeatable() || e.Contains(isMetadata)
}

// lastJoin returns the last join of the FROM clause that has the join o. Between two joins of one
// clause lie any number of filters and then one map, and each of those streams has only one reader.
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

// isMadeOfSourceTables reports whether all sources and operators upstream of o are tables. A TTL
// for the whole job does not expire the rows of such tables.
func (g *graph) isMadeOfSourceTables(o *dag.OperatorNode) bool {
	streams := inputs(o)
	for i := 0; i < len(streams); i++ {
		before := g.Operator(streams[i])
		switch {
		// The stream is either a source that stores no table, or an operator whose results are no
		// table.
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
