package bind

import (
	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/expr"
)

// A subquery over an array of the current row may select aggregates:
//
//	(SELECT MAX(price) - MIN(price) FROM UNNEST(o.items))
//
// All values are in that one row, so no operator with state is needed. This file replaces each
// aggregate by a function of the array that holds its argument for each element. Here the result is
// ARRAY_MAX(prices) - ARRAY_MIN(prices), where prices stands for that array. See arrayQuery for the
// rest of the subquery.

// overAllElements is the callback for expr.Expr.Replace that turns a SELECT item with aggregates
// into an expression over the enclosing row. It returns the substitute for the part e, or nil to
// leave e in place and visit its arguments.
func (q *arrayQuery) overAllElements(e *expr.Expr) *expr.Expr {
	switch {
	case isOfElement(e):
		return q.Fail(q.query.Pos, "the subquery selects a single element beside an aggregate; use MAX or ARRAY_AGG for it")
	// Inside the subquery, a value of the enclosing row is a field such as outer1. Outside the
	// aggregates, that field is replaced by the value again. Any other part gives nil.
	case e.Op != expr.AggregateCall:
		return q.scope.capturedAs(e)
	// The argument reads only the enclosing row. In SQL, such an aggregate belongs to the enclosing
	// query.
	case !e.Args[0].Constant() && !e.Contains(isOfElement):
		return q.Refuse(q.query.Pos, "an aggregate of the enclosing query in a subquery", "compute it in a view")
	// MAX_BY and MIN_BY have been rewritten as a max or a min of a ROW; see derived.go.
	case e.Type.IsNested() && (e.Name == "min" || e.Name == "max"):
		return q.Refuse(q.query.Pos, "MAX_BY or MIN_BY in a subquery over an array", joinUnnest)
	}
	return expr.CastTo(q.ofValues(e.Name, q.valuesOf(e.Args[0])), e.Type)
}

// isOfElement reports whether e is the current element of the array, or its position.
func isOfElement(e *expr.Expr) bool {
	return e.Op == expr.Field && (e.Name == expr.ElementField || e.Name == expr.PositionField)
}

// ofValues returns an expression that computes an aggregate from values, the array of its
// arguments. function is the aggregate's name in a pipeline file. Nulls are skipped, as in GROUP
// BY.
func (q *arrayQuery) ofValues(function string, values *expr.Expr) *expr.Expr {
	present := q.apply("ARRAY_REMOVE", values, expr.Null())
	switch function {
	case "count":
		return expr.CastTo(q.apply("CARDINALITY", present), types.Of(types.BigInt))
	case "sum":
		return q.apply("SUMMED_VALUES", values)
	case "avg":
		return q.apply("/", q.ofValues("sum", values), q.ofValues("count", values))
	case "min":
		return q.apply("ARRAY_MIN", values)
	case "max":
		return q.apply("ARRAY_MAX", values)
	case "first":
		return q.apply("ITEM", present, expr.IntLiteral(1))
	case "last":
		return q.ofValues("first", q.apply("ARRAY_REVERSE", values))
	case "collect", "collect_sorted":
		return present
	case "collect_once", "collect_distinct":
		return q.apply("ARRAY_DISTINCT", present)
	case CountDistinct:
		return q.ofValues("count", q.apply("ARRAY_DISTINCT", values))
	case SumDistinct:
		return q.ofValues("sum", q.apply("ARRAY_DISTINCT", values))
	}
	return q.Refuse(q.query.Pos, "a variance, a percentile or GROUPING in a subquery over an array", joinUnnest)
}
