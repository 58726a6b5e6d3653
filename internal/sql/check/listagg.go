package check

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/sql/function"
	"github.com/weirstream/weir/internal/sql/syntax"
	"github.com/weirstream/weir/internal/sql/types"
)

// listing checks an aggregate that keeps a list, such as LISTAGG. The state has a ROW of the value
// and the terms of ORDER BY for each row, and SORTED_VALUES sorts those. A count beside the list tells
// when the limit has cut it.
type listing struct {
	*binder
	call *syntax.Expr
}

func (l listing) check(names resolver) *Expr {
	e := l.call
	var args []*Expr
	for _, arg := range e.Args {
		args = append(args, l.perRow(l.storable(l.bind(names, arg)), "an aggregate"))
	}

	terms := len(args) - len(e.Listing.By)
	if e.Text == "JSON_ARRAYAGG" || e.Text == "JSON_OBJECTAGG" {
		return l.document(names, args[0].Name == "TRUE", args[1:terms], args[terms:])
	}

	checked := l.apply(e.Pos, e.Text, args[:terms]...)
	if checked.has(hasError) {
		return checked
	}

	value := checked.Args[0]
	item := l.item(value, args[terms:])
	if e.Text != "ARRAY_AGG" || e.Listing.IgnoreNulls {
		item = l.unlessNull(value, item)
	}
	list := l.collect(l.filtered(names, item))
	switch e.Text {
	case "ARRAY_AGG":
		return list
	case "COLLECT":
		nothing := l.apply(e.Pos, "ARRAY", cast(null(), value.Type))
		return l.apply(e.Pos, "VALUE_COUNTS", l.apply(e.Pos, "COALESCE", list, nothing))
	}

	separator := stringLiteral(",")
	if terms > 1 {
		separator = checked.Args[1]
	}
	return l.apply(e.Pos, "JOINED_VALUES", list, separator)
}

// document checks JSON_ARRAYAGG or JSON_OBJECTAGG. The list has the JSON text of each row.
func (l listing) document(names resolver, keepsNulls bool, args, terms []*Expr) *Expr {
	at := l.call.Pos
	if checked := l.apply(at, l.call.Text, args...); checked.has(hasError) {
		return checked
	}

	value := args[len(args)-1]
	listOf := func(text *Expr) *Expr {
		item := l.item(text, terms)
		if !keepsNulls {
			item = l.unlessNull(value, item)
		}
		return l.collect(l.filtered(names, item))
	}
	text := l.apply(at, "COALESCE", l.apply(at, "JSON_STRING", value), stringLiteral("null"))

	if l.call.Text == "JSON_OBJECTAGG" {
		withNulls := newExpr(Literal, "TRUE", types.Of(types.Boolean))
		objects := listOf(l.apply(at, "JSON_OBJECT", withNulls, args[0], l.apply(at, "JSON", text)))
		return l.apply(at, "COALESCE", l.apply(at, "JSON_MEMBERS", objects), stringLiteral("{}"))
	}
	elements := l.apply(at, "JOINED_VALUES", listOf(text), stringLiteral(","))
	return l.apply(at, "CONCAT_WS", stringLiteral(""), stringLiteral("["), elements, stringLiteral("]"))
}

// unlessNull returns item, or null if value is null. The list skips a null item.
func (l listing) unlessNull(value, item *Expr) *Expr {
	return l.apply(l.call.Pos, "CASE", l.apply(l.call.Pos, "IS NULL", value), null(), item)
}

// filtered applies the FILTER of the call to item.
func (l listing) filtered(names resolver, item *Expr) *Expr {
	if l.call.Filter == nil {
		return item
	}
	condition := l.perRow(l.condition(names, l.call.Filter, "FILTER"), "an aggregate")
	return l.apply(l.call.Pos, "CASE", condition, item, null())
}

// item returns the ROW for the state. Its last fields are the terms.
func (l listing) item(value *Expr, terms []*Expr) *Expr {
	pairs := []*Expr{stringLiteral("v"), value}
	for i, term := range terms {
		switch {
		case term.has(hasError):
			return term
		case term.Type.IsNested():
			return l.fail(term.Pos, "a value of type %s has no order; sort by its parts", term.Type)
		case l.call.Distinct && !sameText(term, value):
			return l.fail(term.Pos, "with DISTINCT, ORDER BY takes only the argument of %s", l.call.Text)
		case i > 0 || !sameText(term, value):
			pairs = append(pairs, stringLiteral(fmt.Sprint("k", i+1)), term)
		}
	}
	return l.apply(l.call.Pos, "NAMED_ROW", pairs...)
}

func (l listing) collect(item *Expr) *Expr {
	if item.has(hasError) {
		return item
	}
	at, by, collect, count := l.call.Pos, l.call.Listing.By, "collect", "count"
	if by == nil && (l.call.Text == "COLLECT" || l.call.Text == "JSON_OBJECTAGG") {
		by = []syntax.Direction{{}} // any order gives the same result, and a sorted list can follow updates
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
	list := l.place(at, newExpr(aggregateCall, collect, types.ArrayOf(item.Type), item))
	size := l.place(at, newExpr(aggregateCall, count, types.Of(types.BigInt), item))
	return l.apply(at, "SORTED_VALUES", list, size, stringLiteral(directions.String()))
}

// sortLetters are those of SORTED_VALUES.
var sortLetters = map[syntax.Direction]byte{
	{}: 'a', {NullsFirst: true}: 'A', {Descending: true}: 'd', {Descending: true, NullsFirst: true}: 'D',
}

// Limit returns the number after the argument of a list, and 0 for other functions.
func (a Aggregate) Limit() int {
	if slices.Contains([]string{"collect", "collect_sorted", "collect_distinct", "collect_once"}, a.Function) {
		return function.MaxListed
	}
	return 0
}
