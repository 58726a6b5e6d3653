package shortcut

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/steps"
	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
	"github.com/weirstream/weir/topology/internal/runtime/skip"
	"github.com/weirstream/weir/topology/verb"
)

// This file serves the rule best_before_join in best.go. In "orders whose price is the MAX(price)
// of their window", the join may skip an order if an earlier one has a higher price. That is safe
// only if the maximum is taken over those same orders, and counts each of them. The code here
// proves that.
//
// A path (type path) is a series of maps and filters. Its method atStart rewrites an expression
// over the results of the path into one over its input.

// summary is an aggregate that a join compares with the aggregate's own input:
//
//	input ── toRows ─────────────────────────────┬─ join
//	input ── toAggregate ── aggregate ── toJoin ─┘
type summary struct {
	*dag.OperatorNode
	// key has the GROUP BY expressions, and fields has the aggregate functions.
	key                         []*expr.Expr
	fields                      accumulate.Fields
	toRows, toAggregate, toJoin path
}

// summaryFor returns the aggregate on the other side of j if it gets all rows of side, and else
// nil. It walks upstream from the aggregate and from that side until it finds two equal streams.
func (g *graph) summaryFor(j *storingJoin, side int) *summary {
	toJoin := g.longestPathTo(j.Sides[1-side].From[0])
	o := g.Operator(toJoin.start)
	// The side must be a stream of typed rows, and the other side must come from an aggregate over
	// one stream that is no table.
	if !j.takesRows(side) || o == nil || o.Op != dag.Aggregate || len(o.From) > 1 || o.In.Table {
		return nil
	}

	// SQL writes GROUP BY a, b as the key ROW(a, b). isRow is false for any other key, whose parts are
	// unknown.
	key, isRow := keyParts(o.Key)
	for _, toAggregate := range g.pathsTo(o.From[0]) {
		// A filter before the aggregate could drop a row that the join gets.
		if !isRow || slices.ContainsFunc(toAggregate.steps, isFilter) {
			break
		}

		for _, toRows := range g.pathsTo(j.Sides[side].From[0]) {
			if g.equal(toRows.start, toAggregate.start) {
				fields := blueprint.Of(g.Graph).Operator(o.Name).Accumulators()
				return &summary{o, key, fields, toRows, toAggregate, toJoin}
			}
		}
	}
	return nil
}

// sameValue reports whether two expressions stand for the same value of the common input. ofRow
// reads the input of the join, and ofAggregate that of the aggregate. For example, the maps on the
// two paths may have copied the field price as l_price and as p.
func (s *summary) sameValue(ofRow, ofAggregate *expr.Expr) bool {
	return same(s.toRows.atStart(ofRow), s.toAggregate.atStart(ofAggregate))
}

// extremeIn returns "max" if c is like price = MAX(price) or price >= MAX(price), which only the
// greatest price of a group meets. It returns "min" for the mirrored case, and else "".
func (s *summary) extremeIn(c comparison) string {
	for _, f := range s.fields {
		reaches := f.Function == "max" && c.op != "<=" || f.Function == "min" && c.op != ">="
		// The other operand must be the result of f, and have the type of the row's field.
		isResult := f.Name == fieldOf(s.toJoin.atStart(c.result)) && c.result.Type == c.row.Type
		if reaches && isResult && s.sameValue(c.row, argumentOf(f)) {
			return f.Function
		}
	}
	return ""
}

// argumentOf returns the argument of an aggregate function, such as price for MAX(price). It
// returns nil if the argument is not SQL, or reads anything but fields. KEY(1), for example, is a
// part of the group's key in the aggregate, and has another value on the way to the join.
func argumentOf(f accumulate.Field) *expr.Expr {
	if e := steps.SQL(f.Argument); e != nil {
		// No name changes. Renamed serves as the test: it returns nil if e reads anything but fields.
		return e.Renamed(func(field string) string { return field })
	}
	return nil
}

// countsEachRow reports whether each row that reaches the join on time also counts in the
// aggregate. Suppose that an order with the price 9 fails on its way to the aggregate. The maximum
// may then be 7, but the join has seen the 9 and skipped the 7.
//
// So no argument, no column of a map and no part of the key may fail for the aggregate alone. A SUM
// beside the maximum could overflow, and a TTL could make the aggregate forget the 9.
func (s *summary) countsEachRow(g *graph) bool {
	if arguments(s.OperatorNode).Get("ttl").Given() {
		return false
	}

	// Reading a field of a source can fail, because the record may have a value of the wrong type.
	// The results of a map or an aggregate always have their declared types.
	maker := g.Operator(s.toAggregate.start)
	typed := isMap(maker) || maker != nil && maker.Op == dag.Aggregate
	// An error is harmless if the path to the join computes e too, because both then lose the row.
	succeeds := func(e *expr.Expr) bool { return e != nil && (typed && !e.CanFail() || s.toRows.computes(e)) }

	for _, f := range s.fields {
		neverOverflows := slices.Contains([]string{"max", "min", "count"}, f.Function)
		// COUNT(*) has no argument that could fail.
		if !neverOverflows || f.Argument != "" && !succeeds(s.toAggregate.atStart(argumentOf(f))) {
			return false
		}
	}

	for i, o := range s.toAggregate.steps {
		// The steps are listed against the flow of records, so those after index i are upstream of o.
		before := path{steps: s.toAggregate.steps[i+1:]}
		for _, e := range columnsOf(o) {
			if !succeeds(before.atStart(e)) {
				return false
			}
		}
	}
	return !slices.ContainsFunc(s.key, func(e *expr.Expr) bool { return !succeeds(s.toAggregate.atStart(e)) })
}

// tumblingWindows returns the windows of the aggregate, if it has tumbling windows that each emit
// a single, final result. Any window option other than size and offset rules that out.
func (s *summary) tumblingWindows() (w skip.Windows, ok bool) {
	millis := map[string]*int64{"size": &w.Size, "offset": &w.Offset}
	for _, a := range arguments(s.OperatorNode).Get("window").Items {
		d, err := duration.Parse(a.Text)
		if err != nil || millis[a.Name] == nil {
			return w, false
		}
		*millis[a.Name] = d.Milliseconds()
	}
	return w, w.Size > 0 && s.Compiled.Traits.Results == verb.FinalRows && s.Rows == nil
}
