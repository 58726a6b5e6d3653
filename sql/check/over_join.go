package check

import (
	"maps"
	"slices"

	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/check/ranks"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// The verb over computes a call with OVER as the rows of a stream arrive, so it needs an ORDER BY
// on time. A call with another order is computed as a subquery would be: each row is joined with
// the aggregates of the rows in its frame. This file decides which calls need that, and rewrites
// their query. over_frame.go builds the joins.

// overJoins rewrites a query with such calls.
type overJoins struct {
	c *checker
	q clause.Context
	// def has the checked input as its FROM, and in is a copy of that input.
	def syntax.Select
	in  *clause.Input
	// ranksAll is true if ranks, too, may be computed by a join. It is false while the only rank of
	// the query may still get a limit, and so become a top-N.
	ranksAll bool
}

// withWindowCalls checks a query that may have calls with OVER. in is its checked FROM.
//
// A join is costly, so it is a fallback, which is allowed only if the statement is invalid without
// it; see streams.go. A single RANK may yet get a limit from an outer query, and so become a top-N.
// In case it gets none, Numbering.ByJoin can build the join later.
func withWindowCalls(c *checker, q clause.Context, s *syntax.Select, in *clause.Input) *relation.Relation {
	// c.checked.from wraps a checked input as a FROM clause, and open returns a copy of that input.
	// The join gets a copy, so that it sees no change that selectFrom makes to in.
	j := overJoins{c: c, q: q, def: *s, in: c.checked.open(c.checked.from(in), in.Where)}
	j.def.With, j.def.From, j.def.Where = nil, c.checked.from(j.in), in.Where
	j.ranksAll = !j.mayBeTopN()
	if s.Contains(j.needsJoin) && c.Forms.FallBack() {
		return j.check()
	}

	r := selectFrom(c, q, s, in)
	j.ranksAll = true
	// The query has a rank column that waits for its limit (Number is its index). sharedRows builds
	// the join on first use, and only once for all readers.
	if r != nil && r.Numbering != nil && r.Numbering.Number >= 0 && s.Contains(j.needsJoin) {
		r.Numbering.ByJoin = sharedRows(c, r, func() *relation.Relation {
			end := c.Forms.Isolate(true) // allows fallbacks, and does not count them for the current statement
			defer end()
			return ranks.Complete(c.Builder, j.check())
		})
	}
	return r
}

// mayBeTopN reports whether the query has one rank by another order than time, as a column of its own.
func (j *overJoins) mayBeTopN() bool {
	found := slices.DeleteFunc(slices.Clone(j.def.WindowCalls), func(e *syntax.Expr) bool {
		return e.Over == nil || j.followsTime(e)
	})
	return len(found) == 1 && !j.def.Distinct &&
		slices.ContainsFunc(j.def.Items, func(item syntax.Item) bool { return item.Expr == found[0] })
}

// followsTime reports whether the verb over can compute the call e as the rows come in the order of
// time. The call must be ordered by one ascending value, which is PROCTIME() or has a known
// distance from the event time. Unless it is PROCTIME(), a RANGE must not include later rows.
func (j *overJoins) followsTime(e *syntax.Expr) bool {
	f := e.Frame
	// An aggregate over the whole partition needs all later rows, whatever its order.
	if f == nil || len(f.By) != 1 || f.By[0].Descending || f.CoversPartition() && e.Over == nil && joinsFrame(e) {
		return false
	}

	time, columns := j.in.Names.Try(f.By[0].Expr), j.in.TimedColumns()
	if relation.IsProcTime(time, columns) {
		return true
	}
	// bound is ROWTIME for a call such as TUMBLE_ROWTIME, which is the time of a window's result.
	_, bound := syntax.WindowCall(f.By[0].Expr)
	looksAhead := f.Unit == "RANGE" && (f.Endless || f.Following != nil)
	return !looksAhead && (bound == "ROWTIME" || bound == "PROCTIME" || relation.TimingOf(time, columns).Known)
}

// needsJoin reports whether e is a call that a join can compute, and the verb over cannot. A rank
// counts only once it is clear that it will not become a top-N.
func (j *overJoins) needsJoin(e *syntax.Expr) bool {
	return joinsFrame(e) && (e.Over == nil || j.ranksAll) && !j.followsTime(e)
}

// check builds the query with joins in place of its calls with OVER, and returns nil after an
// error. It has three parts. An inner query applies WHERE and GROUP BY, and selects all values that
// the calls and the SELECT list read. Then one join for each frame adds the results of the calls.
// An outer query, rest, computes the SELECT list, DISTINCT and ORDER BY from those columns.
func (j *overJoins) check() *relation.Relation {
	c, o := j.c, newEnclosing(j.c, j.q)
	s, t := spelledOut(c.Builder, &j.def, j.in.Names), newDerivedTable(c, j.in.Names)
	// A row can reach the join before its aggregate does. As a divisor, that aggregate is then zero
	// for a moment, which must not stop the job.
	s = nullAtZero(j.needsJoin).Select(s)
	frames := frameJoins{rows: t, byAlias: map[string]*frameJoin{}}
	rest := j.selecting(&frames, hasGroups(s)).Select(&syntax.Select{
		Pos: s.Pos, Hints: s.Hints, Distinct: s.Distinct, Items: s.Items, Order: s.Order,
	})
	if len(frames.byAlias) == 0 {
		c.MisplacedOver(s.Pos)
		return nil
	}

	s.Items, s.Distinct, s.Order = t.list(s.Pos), false, nil
	s.FindWindowCalls()
	o.in = t.input(c.query(j.q.Name, s), j.in.Alias)
	o.base = o.in
	// Each join counts, because withFewestFallbacks chooses the statement's form by this number.
	c.Forms.Fallbacks += len(frames.byAlias)
	for _, alias := range slices.Sorted(maps.Keys(frames.byAlias)) {
		frames.byAlias[alias].join(o)
	}
	if o.failed() {
		return nil
	}

	rest.From = c.checked.from(o.in)
	return c.block(j.q.Name, rest)
}

// selecting returns the rewriter that divides the query. The values of its rows or groups, and the
// calls that the verb over can compute, move into frames.rows. The calls that need a join move into
// frames.
func (j *overJoins) selecting(frames *frameJoins, grouped bool) syntax.Rewriter {
	operand := func(e *syntax.Expr) *syntax.Expr {
		switch {
		// The inner query selects each column. It also selects, as a whole, a subquery over an
		// array and a call such as RAND(), which Site marks, unless they contain a call with OVER.
		case syntax.IsColumnName(e), (e.Site != "" || e.Kind == syntax.ArrayQuery) && !e.Contains(syntax.IsWindowFunction):
			return frames.rows.add(e)
		case grouped:
			return frames.rows.addGroupValue(e)
		}
		return nil
	}
	return func(e *syntax.Expr) *syntax.Expr {
		switch {
		case j.followsTime(e):
			return frames.rows.add(e)
		case j.needsJoin(e):
			return frames.add(e, operand)
		}
		return operand(e)
	}
}
