package shortcut

import (
	"slices"
	"strconv"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/runtime/skip"
	"github.com/weirstream/weir/topology/verb"
)

// bestBeforeJoin finds a join of rows with their own maximum or minimum in a window. Only a row
// that is the best so far, or ties with it, can match. The join and the aggregate stay, so late
// records, nulls and the rows on the edge of a window give the same results with and without the
// rule.
//
// With the prices 5, 9 and 7 in one window, the join need not store the 7. The type summary
// (summary.go) describes the aggregate, and the paths to it and to the join.
//
// Example of best_before_join:
//
//	SET 'weir.optimizer.prune_state' = 'true';
//	INSERT INTO pairs SELECT id, price FROM orders JOIN (
//	  SELECT MAX(price) AS most, window_end AS ends
//	  FROM TUMBLE(orders, ts, INTERVAL '10' SECOND) GROUP BY window_start, window_end
//	) best ON price = most AND ts BETWEEN ends - INTERVAL '10' SECOND AND ends;
//
// Before:
//
//	pairs-best-group.key <- orders
//	pairs-best-group <- pairs-best-group.key
//	pairs-join-best <- orders, pairs-best-group
//
// After:
//
//	pairs-best-group.key <- orders
//	    keeps only price
//	pairs-best-group <- pairs-best-group.key
//	pairs-join-best <- orders, pairs-best-group
//	    skips the left rows whose price cannot be the max of their window (size 10000ms, offset
//	      0ms, between -1ms and 9999ms)
func bestBeforeJoin(g *graph, o *dag.OperatorNode) (offers []offer) {
	j := g.asJoin(o)
	// An outer join also emits the rows without a match, so it is left alone. So is a join whose
	// left input is a union of several streams (From), because summaryFor follows only the first.
	if j == nil || len(o.From) > 1 || j.state.EmitsUnmatched(verb.Left) || j.state.EmitsUnmatched(verb.Right) {
		return nil
	}

	for side := range o.Sides {
		if s := g.summaryFor(j, side); s != nil {
			offers = append(offers, bestOf(g, j, side, s)...)
		}
	}
	return offers
}

// bestOf returns a shortcut for each MAX or MIN of the aggregate s that a row of the given side
// must reach in order to match. Only integers and decimals qualify, because skip.Beaten, which
// remembers the best value at run time, supports no other type.
func bestOf(g *graph, j *storingJoin, side int, s *summary) (offers []offer) {
	compared := comparisons(g, j, side)
	group, matched := groupOfRow(s, compared)
	windows, windowed := windowsOf(g, j, side, s)
	if !matched || !windowed {
		return nil
	}

	for _, c := range compared {
		function := s.extremeIn(c)
		if function == "" || !c.row.Type.IsInteger() && c.row.Type.Kind != types.Decimal {
			continue
		}

		shortcut, programs, ok := j.skipping(side, append([]*expr.Expr{c.row}, group...)...)
		if !ok {
			continue
		}

		// Checkpoints store Skips, which describes the rows that the state lacks. At run time, the
		// join applies shortcut.Test to each row to decide whether to skip it.
		shortcut.Skips.Best = &skip.Best{Function: function, Field: c.row.Name, Group: namesOf(group), Windows: windows}
		shortcut.Test = skip.Beaten{Value: programs[0], Least: function == "min", Group: programs[1:], Windows: windows}
		// The join and the aggregate must get the same rows. If they read two equal operators with
		// state, the shortcut applies only when those are merged into one; see share.go.
		shortcut.Needs = [][2]string{g.origins(s.toRows.start, s.toAggregate.start)}
		// Skipping must not hide an error in the join's key or columns (needsAllRows), or in an
		// earlier condition (afterError). Also, the 7 of the example may be skipped only if the 9
		// is sure to count in the aggregate (countsEachRow) and does not expire. Otherwise 7 could
		// be the maximum after all.
		shortcut.Off = j.needsAllRows(side) || j.state.HasTTL() || !s.countsEachRow(g) ||
			slices.ContainsFunc(compared, func(c comparison) bool { return c.afterError })
		// The text names the edit that the shortcut rules out, because it needs the skipped rows.
		offers = append(offers, offer{shortcut, "letting other rows match"})
	}
	return offers
}

// comparison is the condition "row op result", such as price >= most. row is a field of the side
// whose rows may be skipped, and result is a field of the aggregate's side. afterError is true if
// something that is computed before the condition can fail.
type comparison struct {
	row, result *expr.Expr
	op          string
	afterError  bool
}

// mirrored has the operator of each comparison for swapped operands.
var mirrored = map[string]string{"=": "=", "<=": ">=", ">=": "<="}

// comparisons returns the comparisons (=, <= or >=) of two fields that each result of j meets. They
// come from the join key and from the conditions. side is the one whose rows may be skipped.
func comparisons(g *graph, j *storingJoin, side int) (all []comparison) {
	// add keeps c if both operands are bare fields, and no earlier comparison has the same two.
	add := func(c comparison) {
		repeats := func(earlier comparison) bool { return same(earlier.row, c.row) && same(earlier.result, c.result) }
		if fieldOf(c.row) != "" && fieldOf(c.result) != "" && !slices.ContainsFunc(all, repeats) {
			all = append(all, c)
		}
	}

	ofRows, _ := keyParts(j.Sides[side].Key)
	ofResults, _ := keyParts(j.Sides[1-side].Key)
	for i := range min(len(ofRows), len(ofResults)) {
		add(comparison{row: ofRows[i], result: ofResults[i], op: "="})
	}

	// A condition may name the row first or second, so both orders are tried. In the wrong order,
	// ofSide returns nil, and add ignores the comparison.
	for _, c := range g.conditions(j) {
		if c.Op == expr.Call && mirrored[c.Name] != "" {
			add(comparison{ofSide(c.Args[0], side), ofSide(c.Args[1], 1-side), c.Name, c.afterError})
			add(comparison{ofSide(c.Args[1], side), ofSide(c.Args[0], 1-side), mirrored[c.Name], c.afterError})
		}
	}
	return all
}

// groupOfRow returns the field of a row for each GROUP BY expression of s. For a maximum by shop,
// the join must require that the row's shop equals the maximum's shop. Otherwise ok is false,
// because a row that is beaten in its own shop could match the maximum of another.
func groupOfRow(s *summary, compared []comparison) (fields []*expr.Expr, ok bool) {
	for i, part := range s.key {
		at := slices.IndexFunc(compared, func(c comparison) bool {
			return c.op == "=" && s.sameValue(c.row, part) && readsKeyPart(s.toJoin.atStart(c.result), i)
		})
		if at < 0 {
			return nil, false
		}
		fields = append(fields, compared[at].row)
	}
	return fields, true
}

// readsKeyPart reports whether e is KEY(i+1), because SQL counts the parts of a key from 1. e may
// be nil.
func readsKeyPart(e *expr.Expr, i int) bool {
	return e != nil && e.Op == expr.Part && e.Name == "KEY" && len(e.Args) == 1 && e.Args[0].Name == strconv.Itoa(i+1)
}

// windowsOf returns the windows within which one row can beat another. For an interval join, they
// are the tumbling windows of the aggregate.
//
// A regular join qualifies in one case: its rows are the results of windows (FinalRows), such as
// hourly totals, and the aggregate has no window of its own (RunningRows). Rows are then compared
// only with rows of the same event time, that is, with other results of the same window.
//
// In the example, the interval is about as long as a window, so nearly each order can match only
// the maximum of its own window. With an interval of two windows, an order that is beaten in its
// own window could still equal the maximum of the next, and nothing could be skipped. The results of
// the previous and the next window are 2*Size apart. An interval fits strictly between them only if
// it spans at most 2*Size-2 milliseconds.
func windowsOf(g *graph, j *storingJoin, side int, s *summary) (w skip.Windows, ok bool) {
	// Without an interval, j is a regular join. maker is the operator that has made the rows.
	if !j.state.HasInterval() {
		maker := g.Operator(g.longestPathTo(s.toRows.start).start)
		return skip.SameTime(), s.Out.Table && s.Compiled.Traits.Results == verb.RunningRows &&
			maker != nil && maker.Compiled.Traits.Results == verb.FinalRows
	}

	w, ok = s.tumblingWindows()
	// The join states its interval as seen from a left row, so a right row needs the mirror image.
	w.Lower, w.Upper = j.state.Lower, j.state.Upper
	if side == verb.Right {
		w.Lower, w.Upper = -w.Upper, -w.Lower
	}
	return w, ok && w.Upper-w.Lower < 2*w.Size-1 // otherwise each row can match a second window
}

func namesOf(fields []*expr.Expr) (names []string) {
	for _, e := range fields {
		names = append(names, e.Name)
	}
	return names
}
