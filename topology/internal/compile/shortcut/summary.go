package shortcut

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/internal/sql/expr"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/steps"
	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
	"github.com/weirstream/weir/topology/internal/runtime/skip"
	"github.com/weirstream/weir/topology/verb"
)

// This file serves the rule best_before_join in best.go. In "orders whose price is the MAX(price)
// of their window", the join may skip an order that an earlier one beats. That is safe only if the
// maximum is taken over those same orders, and counts each of them. The code here proves that.

// summary is an aggregate that a join compares with the aggregate's own input:
//
//	input ── toRows ─────────────────────────────┬─ join
//	input ── toAggregate ── aggregate ── toJoin ─┘
type summary struct {
	*dag.OperatorNode
	key                         []*expr.Expr
	fields                      accumulate.Fields
	toRows, toAggregate, toJoin path
}

// summaryFor returns the aggregate on the other side of j if it gets all rows of side, and else nil.
func (g *graph) summaryFor(j *storingJoin, side int) *summary {
	toJoin := g.longestPathTo(j.Sides[1-side].From[0])
	o := g.Operator(toJoin.start)
	if !j.takesRows(side) || o == nil || o.Op != dag.Aggregate || len(o.From) > 1 || o.In.Table {
		return nil
	}

	key, isRow := keyParts(o.Key)
	for _, toAggregate := range g.pathsTo(o.From[0]) {
		if !isRow || slices.ContainsFunc(toAggregate.steps, isFilter) {
			break
		}

		for _, toRows := range g.pathsTo(j.Sides[side].From[0]) {
			if g.equal(toRows.start, toAggregate.start) {
				fields := blueprint.Accumulators(blueprint.Of(g.Graph).Operator(o.Name))
				return &summary{o, key, fields, toRows, toAggregate, toJoin}
			}
		}
	}
	return nil
}

// sameValue reports whether a field of the rows has the value of an expression of the aggregate.
func (s *summary) sameValue(ofRow, ofAggregate *expr.Expr) bool {
	return same(s.toRows.atStart(ofRow), s.toAggregate.atStart(ofAggregate))
}

// extremeIn returns max or min if only a row with that value of its group meets c, and else "".
func (s *summary) extremeIn(c comparison) string {
	for _, f := range s.fields {
		reaches := f.Function == "max" && c.op != "<=" || f.Function == "min" && c.op != ">="
		isResult := f.Name == fieldOf(s.toJoin.atStart(c.result)) && c.result.Type == c.row.Type
		if reaches && isResult && s.sameValue(c.row, argumentOf(f)) {
			return f.Function
		}
	}
	return ""
}

// argumentOf returns nil unless the argument of f reads only fields. The aggregate changes the key.
func argumentOf(f accumulate.Field) *expr.Expr {
	if e := steps.SQL(f.Argument); e != nil {
		return e.Renamed(func(field string) string { return field })
	}
	return nil
}

// countsEachRow reports whether each row that reaches the join on time stays in the aggregate. A row
// that fails on its way there must not beat another.
func (s *summary) countsEachRow(g *graph) bool {
	if arguments(s.OperatorNode).Get("ttl").Given() {
		return false
	}

	// A field of a source may have the wrong type. An operator has checked the types of its results.
	maker := g.Operator(s.toAggregate.start)
	typed := isMap(maker) || maker != nil && maker.Op == dag.Aggregate
	succeeds := func(e *expr.Expr) bool { return e != nil && (typed && !e.CanFail() || s.toRows.computes(e)) }

	for _, f := range s.fields {
		neverOverflows := slices.Contains([]string{"max", "min", "count"}, f.Function)
		if !neverOverflows || f.Argument != "" && !succeeds(s.toAggregate.atStart(argumentOf(f))) {
			return false
		}
	}

	for i, o := range s.toAggregate.steps {
		before := path{steps: s.toAggregate.steps[i+1:]}
		for _, e := range columnsOf(o) {
			if !succeeds(before.atStart(e)) {
				return false
			}
		}
	}
	return !slices.ContainsFunc(s.key, func(e *expr.Expr) bool { return !succeeds(s.toAggregate.atStart(e)) })
}

// tumblingWindows returns the windows of the aggregate, if they have one length and one result each.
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
