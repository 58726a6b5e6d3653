package bind

import (
	"fmt"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/syntax"
)

// arrayQuery checks a subquery over an array of the current row. The result is an expression, so the
// subquery has no state, and a stream stays a stream. Without the types,
//
//	(SELECT SUM(price) FROM UNNEST(o.items) WHERE price > o.least)
//
// becomes
//
//	SUMMED_VALUES(SELECTED_VALUES(items, 'element.price > outer1', 'element.price', least))
//
// The two strings are the condition and the selected value. In them, outer1 is the first of the
// arguments that follow, which come from the enclosing row.
type arrayQuery struct {
	*Binder
	at    syntax.Pos
	query *syntax.Select
	scope *elementScope
	// where is the checked WHERE clause, or TRUE if there is none.
	where *expr.Expr
}

// joinUnnest is the advice for what such a subquery does not support.
const joinUnnest = "write FROM t, UNNEST(t.list) in the enclosing query"

func boolLiteral(text string) *expr.Expr {
	return expr.New(expr.Literal, text, types.Of(types.Boolean))
}

// bindArrayQuery checks a syntax.ArrayQuery. It builds an array of the subquery's rows, and then
// uses that array as e.Text asks: whole, for EXISTS, as a scalar, or in a comparison. e.Args[0] is
// the array that UNNEST reads, and e.Args[1] is the operand of a comparison.
func bindArrayQuery(b *Binder, names Resolver, e *syntax.Expr) *expr.Expr {
	q := openArrayQuery(b, names, e)
	if q == nil {
		return expr.Invalid()
	}
	value := q.item(e.Text == syntax.Exists)
	if value.Has(expr.HasError) {
		return expr.Invalid()
	}

	var rows *expr.Expr
	switch {
	case !value.Has(expr.HasAggregate):
		rows = q.rows(value)
	case q.query.Order != nil:
		return b.Fail(q.query.Order.Pos, "an aggregate has one row; remove this clause, or write ARRAY_AGG(x ORDER BY y)")
	case e.Text == syntax.Scalar:
		return value.Replace(q.overAllElements)
	default:
		rows = q.apply("ARRAY", value.Replace(q.overAllElements))
	}

	switch e.Text {
	case syntax.AsArray:
		return rows
	case syntax.Exists:
		return q.apply(">", q.apply("CARDINALITY", rows), expr.IntLiteral(0))
	case syntax.Scalar:
		return q.apply("ONLY_ROW", q.apply("ITEM", rows, expr.IntLiteral(1)), q.apply("CARDINALITY", rows))
	}
	return q.anyRow(b.Bind(names, e.Args[1]), e, rows)
}

// openArrayQuery checks FROM and WHERE. It returns nil after an error.
func openArrayQuery(b *Binder, names Resolver, e *syntax.Expr) *arrayQuery {
	s, array := e.Query, b.RequireCollection(b.Bind(names, e.Args[0]))
	if array.Type.Kind == types.Map {
		array = b.Apply(e.Pos, "MAP_ENTRIES", array)
	}
	scope := &elementScope{array: array, outer: names}

	switch {
	case array.Has(expr.HasError):
	case s.Grouped, s.Having != nil, s.Qualify != nil, s.With != nil, s.Contains(syntax.IsWindowFunction):
		b.Unsupported(s.Pos, "GROUP BY, HAVING, OVER or WITH in a subquery over an array", joinUnnest)
	case s.Contains(syntax.IsSubquery):
		b.Unsupported(s.Pos, "a subquery over a table inside one over an array", joinUnnest)
	// After the array come the operands of the comparison, as in (a, b) IN (SELECT ...).
	case len(e.Args) > 2:
		b.Unsupported(e.Pos, "comparing several values with a subquery over an array", "use EXISTS with WHERE")
	case scope.declare(b, s.From):
		q := &arrayQuery{Binder: b, at: e.Pos, query: s, scope: scope, where: boolLiteral("TRUE")}
		if s.Where != nil {
			q.where = b.PerRow(b.Condition(scope, s.Where, "WHERE"), "WHERE")
		}
		return q
	}
	return nil
}

func (q *arrayQuery) apply(name string, args ...*expr.Expr) *expr.Expr {
	return q.Apply(q.at, name, args...)
}

// valuesOf returns an array with the value for each element that passes WHERE.
func (q *arrayQuery) valuesOf(value *expr.Expr) *expr.Expr {
	return q.scope.selected(q.Binder, q.at, q.where, value)
}

// item returns the only column of the SELECT list. EXISTS needs only the number of rows, so it
// accepts several columns and gets TRUE in their place. There are two exceptions, in which the
// column affects that number: an aggregate always gives one row, and DISTINCT may leave so few rows
// that an OFFSET skips them all.
func (q *arrayQuery) item(exists bool) *expr.Expr {
	var values []*expr.Expr
	for _, item := range q.query.Items {
		e := item.Expr
		// A plain * or alias.* selects all columns of the element.
		if e.Kind == syntax.Star && e.Args == nil && (e.Table.Text == "" || q.scope.isAlias(e.Table)) {
			values = append(values, q.scope.columns...)
			continue
		}
		value := q.Bind(q.scope, e)
		if value.Has(expr.HasError) || exists && value.Has(expr.HasAggregate) {
			return value
		}
		values = append(values, value)
	}

	switch {
	case exists && (!q.query.Distinct || q.query.Order == nil):
		return boolLiteral("TRUE")
	case len(values) != 1:
		return q.Fail(q.query.Pos, "the subquery has %d columns, expected 1; combine them with ROW(...)", len(values))
	}
	return values[0]
}

// rows returns the values of a query without aggregates, after ORDER BY, DISTINCT, OFFSET and LIMIT.
func (q *arrayQuery) rows(value *expr.Expr) *expr.Expr {
	order, rows := q.query.Order, q.valuesOf(value)
	if rows.Has(expr.HasError) {
		return rows
	}
	// none is an empty array of the value's type.
	none := q.apply("ARRAY_SLICE", q.apply("ARRAY", expr.CastTo(expr.Null(), value.Type)), expr.IntLiteral(2))
	if order != nil && order.By != nil {
		rows = q.apply("COALESCE", q.sorted(value), none)
	}
	if q.query.Distinct {
		rows = q.apply("ARRAY_DISTINCT", rows)
	}

	if order != nil && order.Offset > 0 {
		rows = q.apply("ARRAY_SLICE", rows, expr.IntLiteral(order.Offset+1))
	}
	switch {
	case order == nil, order.Limit == syntax.NoLimit:
		return rows
	case order.Limit == 0:
		return none
	}
	return q.apply("ARRAY_SLICE", rows, expr.IntLiteral(1), expr.IntLiteral(order.Limit))
}

// sorted returns the values in the order of ORDER BY, or null if there are none. Ties keep their
// order. Each element becomes a ROW of its value v and its sort terms k1, k2 and so on.
//
// The second argument of SORTED_VALUES is the number of items to expect, by which it detects that an
// aggregate has cut its list at a size limit. No list is cut here, so 0 turns that test off.
func (q *arrayQuery) sorted(value *expr.Expr) *expr.Expr {
	pairs := []*expr.Expr{expr.StringLiteral("v"), value}
	var directions []byte
	for i, key := range q.query.Order.By {
		pairs = append(pairs, expr.StringLiteral(fmt.Sprint("k", i+1)), q.Sortable(q.at, q.sortTerm(key.Expr, value)))
		directions = append(directions, sortLetters[key.Direction])
	}
	items := q.valuesOf(q.apply("NAMED_ROW", pairs...))
	return q.apply("SORTED_VALUES", items, expr.IntLiteral(0), expr.StringLiteral(string(directions)))
}

// sortTerm checks an entry of ORDER BY, which may be the number or the alias of the selected value.
func (q *arrayQuery) sortTerm(e *syntax.Expr, value *expr.Expr) *expr.Expr {
	isNumber := e.Kind == syntax.Literal && e.Type.IsInteger()
	isName := syntax.IsColumnName(e) && e.Table.Text == ""
	switch {
	case isNumber && e.Text != "1":
		return q.Fail(e.Pos, "ORDER BY %s names no column of the SELECT list, expected 1", e.Text)
	case isNumber, isName && syntax.MatchNames(e.Name, []string{q.query.Items[0].Alias.Text}) != nil:
		return value
	}
	return q.PerRow(q.Bind(q.scope, e), "ORDER BY")
}

// anyRow returns the expression for operand <comparison> ANY (rows), where e has the comparison. It
// is true if the comparison is true for one of the rows. Otherwise it is null if the comparison is
// null for one, and else false.
func (q *arrayQuery) anyRow(operand *expr.Expr, e *syntax.Expr, rows *expr.Expr) *expr.Expr {
	if rows.Has(expr.HasError) {
		return rows
	}
	each, yes := &elementScope{array: rows}, boolLiteral("TRUE")
	comparison := expr.WithNaNRule(e.NaNRule, q.apply(e.Text, each.capture(operand), each.element()))
	results := each.selected(q.Binder, q.at, yes, comparison)
	isUnknown := q.apply("ARRAY_CONTAINS", results, expr.Null())
	return q.apply("OR", q.apply("ARRAY_CONTAINS", results, yes), q.apply("AND", isUnknown, expr.Null()))
}
