package bind

import (
	"fmt"
	"strings"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/syntax"
)

// LISTAGG, ARRAY_AGG, COLLECT, JSON_ARRAYAGG and JSON_OBJECTAGG all need the values of every row in
// the group. This file rewrites each of them as an aggregate that collects a list, inside scalar
// functions that sort the list and give it its final form. For example, LISTAGG(name ORDER BY age)
// collects a ROW of name and age for each row, sorts those with SORTED_VALUES, and joins the names
// with JOINED_VALUES.

// list checks an aggregate that keeps a list, such as LISTAGG. For each input row, the state has a
// ROW of the value and the terms of ORDER BY, and SORTED_VALUES sorts those. The length of the list
// is limited, so the rows are also counted, and SORTED_VALUES fails if the list lacks some.
func (l aggregateCall) list(names Resolver) *expr.Expr {
	e, args := l.call, l.arguments(names)
	// The terms of ORDER BY are the last arguments, and terms is the index of the first one. The
	// parser gives the JSON aggregates a first argument that tells whether nulls are written.
	terms := len(args) - len(e.Listing.By)
	if e.Text == "JSON_ARRAYAGG" || e.Text == "JSON_OBJECTAGG" {
		return l.document(names, args[0].Name == "TRUE", args[1:terms], args[terms:])
	}

	checked := l.Apply(e.Pos, e.Text, args[:terms]...)
	if checked.Has(expr.HasError) {
		return checked
	}

	value := checked.Args[0]
	if e.Distinct {
		value = l.Comparable(value)
	}
	item := l.item(value, args[terms:])
	// ARRAY_AGG keeps null values, unless it has IGNORE NULLS. LISTAGG and COLLECT skip them.
	if e.Text != "ARRAY_AGG" || e.Listing.IgnoreNulls {
		item = l.unlessNull(value, item)
	}
	list := l.collect(l.filtered(names, item))
	switch e.Text {
	case "ARRAY_AGG":
		return list
	case "COLLECT":
		nothing := l.Apply(e.Pos, "ARRAY", expr.CastTo(expr.Null(), value.Type))
		counts := l.Apply(e.Pos, "VALUE_COUNTS", l.Apply(e.Pos, "COALESCE", list, nothing))
		if args[0].Type.IsScalar() {
			counts.Type = types.CountsOf(args[0].Type)
		}
		return counts
	}

	separator := expr.StringLiteral(",")
	if terms > 1 {
		separator = checked.Args[1]
	}
	return l.Apply(e.Pos, "JOINED_VALUES", list, separator)
}

// document checks JSON_ARRAYAGG or JSON_OBJECTAGG. The list has the JSON text of each row.
func (l aggregateCall) document(names Resolver, keepsNulls bool, args, terms []*expr.Expr) *expr.Expr {
	at := l.call.Pos
	if checked := l.Apply(at, l.call.Text, args...); checked.Has(expr.HasError) {
		return checked
	}

	value := args[len(args)-1]
	listOf := func(text *expr.Expr) *expr.Expr {
		item := l.item(text, terms)
		if !keepsNulls {
			item = l.unlessNull(value, item)
		}
		return l.collect(l.filtered(names, item))
	}
	text := l.Apply(at, "COALESCE", l.Apply(at, "JSON_STRING", value), expr.StringLiteral("null"))

	if l.call.Text == "JSON_OBJECTAGG" {
		withNulls := expr.New(expr.Literal, "TRUE", types.Of(types.Boolean))
		objects := listOf(l.Apply(at, "JSON_OBJECT", withNulls, args[0], l.Apply(at, "JSON", text)))
		return l.Apply(at, "COALESCE", l.Apply(at, "JSON_MEMBERS", objects), expr.StringLiteral("{}"))
	}
	elements := l.Apply(at, "JOINED_VALUES", listOf(text), expr.StringLiteral(","))
	return l.Apply(at, "CONCAT_WS", expr.StringLiteral(""), expr.StringLiteral("["), elements, expr.StringLiteral("]"))
}

// unlessNull returns item, or null if value is null. The list skips a null item.
func (l aggregateCall) unlessNull(value, item *expr.Expr) *expr.Expr {
	return l.Apply(l.call.Pos, "CASE", l.Apply(l.call.Pos, "IS NULL", value), expr.Null(), item)
}

// filtered applies the FILTER of the call to item.
func (l aggregateCall) filtered(names Resolver, item *expr.Expr) *expr.Expr {
	if l.call.Filter == nil {
		return item
	}
	condition := l.operand(l.Condition(names, l.call.Filter, "FILTER"))
	return l.Apply(l.call.Pos, "CASE", condition, item, expr.Null())
}

// item returns the ROW that the list stores for one input row. Its field v is the value, and k1, k2
// and so on are the terms of ORDER BY. SORTED_VALUES takes the last fields of the ROW as the terms.
func (l aggregateCall) item(value *expr.Expr, terms []*expr.Expr) *expr.Expr {
	pairs := []*expr.Expr{expr.StringLiteral("v"), value}
	for i, term := range terms {
		switch {
		case term.Has(expr.HasError):
			return term
		case l.call.Distinct && !expr.SameText(term, value):
			return l.Fail(term.Pos, "with DISTINCT, ORDER BY takes only the argument of %s", l.call.Text)
		// The first term needs no field of its own if it is the scalar value itself. v directly
		// precedes the other terms, and so serves as that term.
		case i > 0 || term.Type.IsComposite() || !expr.SameText(term, value):
			pairs = append(pairs, expr.StringLiteral(fmt.Sprint("k", i+1)), l.Sortable(term.Pos, term))
		}
	}
	return l.Apply(l.call.Pos, "NAMED_ROW", pairs...)
}

// collect returns the list of the values in the items of all rows, in the order of ORDER BY.
// DISTINCT and ORDER BY decide which aggregate keeps the list.
func (l aggregateCall) collect(item *expr.Expr) *expr.Expr {
	if item.Has(expr.HasError) {
		return item
	}
	at, by, collect, count := l.call.Pos, l.call.Listing.By, "collect", "count"
	if by == nil && (l.call.Text == "COLLECT" || l.call.Text == "JSON_OBJECTAGG") {
		// The order does not affect the result of these two. They get a sorted list anyway, because
		// the plain collect keeps the order of arrival, which is not allowed over rows that change.
		by = []syntax.Direction{{}}
	}

	switch {
	case l.call.Distinct && by == nil:
		collect, count = "collect_once", "count_distinct"
	case l.call.Distinct:
		collect, count = "collect_distinct", "count_distinct"
	case by != nil:
		collect = "collect_sorted"
	}
	var directions strings.Builder
	for _, d := range by {
		directions.WriteByte(sortLetters[d])
	}
	list := l.store(collect, types.ArrayOf(item.Type), item)
	size := l.store(count, types.Of(types.BigInt), item)
	return l.Apply(at, "SORTED_VALUES", list, size, expr.StringLiteral(directions.String()))
}

// sortLetters has the letter by which SORTED_VALUES knows each direction. A capital puts nulls
// first.
var sortLetters = map[syntax.Direction]byte{
	{}: 'a', {NullsFirst: true}: 'A', {Descending: true}: 'd', {Descending: true, NullsFirst: true}: 'D',
}
