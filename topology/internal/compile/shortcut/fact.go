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
// An edit to seats > 50 would need the skipped shops. The table before the join still has all rows,
// whether it is that of a source or of a group, so a backfill can compute the joins again. A new
// join takes the shortcut only if such an edit recomputes its readers anyway; see isFreeToRecompute.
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
	// The left side is tested only in the first join of a chain. The later ones get no failing row,
	// and may be part of a star, which has no step for their left sides.
	if g.repeatsStoredRows(o.From) && !joinsByRowKey(g.leftTable(o)) {
		offers = g.filterSide(o, verb.Left)
	}
	if g.repeatsStoredRows(o.Sides[verb.Right].From) {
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

// TakeDimensionsFirst reports whether a new job may run some joins of facts after their dimensions
// have been joined with each other. A backfill must be free to restore the written order. Before a
// ranking, the facts must also be the rows of a source: a group or another ranking often has fewer rows
// than the dimensions, and joining those first would then store more.
func TakeDimensionsFirst(g *dag.Graph, joins []string) bool {
	indexed := newGraph(g)
	return !slices.ContainsFunc(joins, func(name string) bool {
		o := g.Operator(name)
		gains := indexed.feedsOnly(indexed.lastJoin(o), isAggregate) || indexed.joinsSource(o)
		return !gains || !indexed.isFreeToRecompute(o)
	})
}

// leftTable returns the operator that stores the table on the left side of the join o. It returns
// nil if that is the table of a source.
func (g *graph) leftTable(o *dag.OperatorNode) *dag.OperatorNode {
	return g.Operator(g.longestPathTo(o.From[0]).start)
}

// joinsSource reports whether the chain of joins that ends with o begins with the rows of a source.
func (g *graph) joinsSource(o *dag.OperatorNode) bool {
	left := g.leftTable(o)
	return left == nil || joinsByRowKey(left) && g.joinsSource(left)
}

// isFreeToRecompute reports whether a backfill can compute the join o again without an effect on
// any output. The last join of the FROM clause must feed only aggregates and rankings, which an edit of
// the clause recomputes anyway. No reader may notice that the join forms a pair only after the edit,
// instead of when its rows arrived (seesLatePairs).
//
// A sink that reads the joins does not qualify. An edit of its WHERE needs no backfill, and is accepted
// even if the topic must not be rewritten, as with a second writer or a service.
func (g *graph) isFreeToRecompute(o *dag.OperatorNode) bool {
	if !g.canRecompute(o) || g.seesLatePairs(o) {
		return false
	}
	last := g.lastJoin(o)
	return g.feedsOnly(last, isAggregate) || g.feedsOnly(last, isAggregateOrRanking) && g.recomputesUnnoticed(o)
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

// repeatsStoredRows reports whether only repeatable maps and filters lie between a stored table and
// a side of a join. The test of an old row then has the verdict that the row got when it was new.
func (g *graph) repeatsStoredRows(from []string) bool {
	return g.repeatsRows(from) && g.RowsOf(g.longestPathTo(g.beforeRekeying(from)[0]).start) != nil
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
// A join among dimensions (dimensions_first) needs no map before the next join.
func (g *graph) lastJoin(o *dag.OperatorNode) *dag.OperatorNode {
	next := g.onlyReader(o)
	for isFilter(next) {
		next = g.onlyReader(next)
	}
	if isMap(next) {
		next = g.onlyReader(next)
	}
	if anyJoin(next) != nil {
		return g.lastJoin(next)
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

// feedsOnly reports whether each path from o leads through maps and filters to a wanted operator.
func (g *graph) feedsOnly(o *dag.OperatorNode, isWanted func(*dag.OperatorNode) bool) bool {
	return !slices.ContainsFunc(g.readers[o.Name], func(reader *dag.OperatorNode) bool {
		if isMap(reader) || isFilter(reader) {
			return !g.feedsOnly(reader, isWanted)
		}
		return reader == nil || !isWanted(reader)
	})
}

func isAggregate(o *dag.OperatorNode) bool { return o.Op == dag.Aggregate }

func isAggregateOrRanking(o *dag.OperatorNode) bool {
	return isAggregate(o) || o.Op == dag.TopN && !o.Compiled.Traits.Ranked.OnlyRekeys
}
