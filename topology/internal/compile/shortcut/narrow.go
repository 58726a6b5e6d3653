package shortcut

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/runtime/pairing"
	"github.com/weirstream/weir/topology/internal/runtime/skip"
	"github.com/weirstream/weir/topology/verb"
)

// filterInJoin lets an inner join of two tables test the conditions that follow it. The join still
// stores all input rows, so it can form the skipped pairs if an edit relaxes the conditions.
//
// A pair is a left and a right row that match. Without the rule, the join below would form and
// store each pair of shops in a city, and the filter would then drop many of them.
//
// Example of filter_in_join:
//
//	INSERT INTO report SELECT a.id, COUNT(*) FROM shops a JOIN shops b ON a.city = b.city
//	WHERE b.seats > 100 GROUP BY a.id;
//
// Before:
//
//	shops.rows <- shops
//	report-join-b <- shops.rows
//	report-join-b.rows <- report-join-b
//	report-group <- report-join-b.rows
//	report-group.rows <- report-group
//
// After:
//
//	shops.rows <- shops
//	report-join-b <- shops.rows
//	    skips the pairs that fail (right.seats > 100)
//	report-join-b.rows <- report-join-b
//	report-group <- report-join-b.rows
//	report-group.rows <- report-group
func filterInJoin(g *graph, o *dag.OperatorNode) []offer {
	j := g.asScanningJoin(o)
	if j == nil || !j.state.PairsTables() {
		return nil
	}
	// A join that cannot form its pairs again after an edit (see pairs.go) must not start with the
	// shortcut. It still gets the offer, turned off, because its stored state may have the shortcut
	// already.
	off := !j.followsEdits()
	// After an edit to seats > 50, the readers get the missing pairs late, and perhaps from a
	// backfill. So the rule applies only if a backfill can compute the state of all readers again, and
	// if no reader's results depend on when a pair arrives. A join whose offer is off cannot form
	// pairs again, so it needs neither test.
	if !off && (!g.readersFollow(o) || g.seesLatePairs(o)) {
		return nil
	}

	// f builds the plan of the join: the conditions to test, and the terms of an index (terms.go).
	// Pairs is the scope in which conditions on both sides are compiled. j.inOn has the conditions
	// of ON, and j.later has those downstream of the join.
	f := newTermFinder(j.storingJoin)
	f.Pairs = expression.NewJoinScope(j.Sides[verb.Left].Shape, j.Sides[verb.Right].Shape)
	conditions := slices.Clone(j.inOn)
	var texts []string
	for _, c := range j.later {
		// The join takes over a condition, with three exceptions. If an expression before the
		// condition can fail (afterError), dropping the pair earlier would hide that error. If the
		// join key implies the condition, testing it saves nothing. And the condition must compile
		// over the two sides.
		if !c.afterError && !j.hasInKey(c.Expr) && f.addFilter(c.Expr) {
			conditions = append(conditions, c.Expr)
			texts = append(texts, c.Text)
		}
	}
	if texts == nil {
		return nil
	}

	f.Terms = f.terms(conditions)
	// No condition gives a range to index, but some read only one side (they are in RowFilters, not
	// in Filters). An empty Term then makes an index that just lists the rows that pass those.
	if f.Terms == nil && len(f.Filters) < len(texts) {
		f.Terms = []pairing.Term{{}}
	}
	slices.Sort(texts)
	return []offer{j.offering(f.Plan, skip.Rows{Pairs: strings.Join(slices.Compact(texts), " AND ")}, off)}
}

// hasInKey reports whether e equates a part of the left key with the same part of the right key.
// Each pair meets such a condition, so testing it would save nothing.
func (j *scanningJoin) hasInKey(e *expr.Expr) bool {
	if !e.Calls("=") || j.Sides[verb.Left].Key == nil || j.Sides[verb.Right].Key == nil {
		return false
	}

	// places has, for each side, the position of the operand among the parts of its key, or -1.
	places := [2]int{-1, -1}
	for side := range places {
		parts, _ := keyParts(j.Sides[side].Key)
		for _, operand := range e.Args {
			if own := ofSide(operand, side); own != nil {
				places[side] = slices.IndexFunc(parts, func(part *expr.Expr) bool { return expr.SameText(part, own) })
			}
		}
	}
	return places[verb.Left] >= 0 && places[verb.Left] == places[verb.Right]
}

// addFilter adds a condition to the plan, and reports whether it compiles. A condition on one side,
// such as right.seats > 100, tests rows. Any other tests pairs.
func (f termFinder) addFilter(e *expr.Expr) bool {
	for side, scope := range f.Sides {
		if p := compileIn(scope, ofSide(e, side)); p != nil {
			f.RowFilters[side] = append(f.RowFilters[side], p)
			return true
		}
	}

	p := compileIn(f.Pairs, e)
	if p != nil {
		f.Filters = append(f.Filters, p)
	}
	return p != nil
}

// seesLatePairs reports whether a reader could tell that the join has formed a pair only when an
// edit relaxed the condition. A sink that delivers to a service would post the pair as a new
// change. A verb that keeps the latest of several rows with one key (LatestWins without UniqueKey)
// would misjudge the age of the pair.
func (g *graph) seesLatePairs(of *dag.OperatorNode) bool {
	reached := g.downstream(of)
	isReached := func(name string) bool { return reached[name] }
	for name := range reached {
		if traits := &g.Operator(name).Compiled.Traits; traits.LatestWins && !traits.UniqueKey {
			return true
		}
	}
	return slices.ContainsFunc(g.Sinks, func(k dag.SinkNode) bool {
		return k.Delivers() && slices.ContainsFunc(k.From, isReached)
	})
}
