package check

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/sql/function"
	"github.com/weirstream/weir/internal/sql/syntax"
	"github.com/weirstream/weir/internal/sql/types"
)

// listing checks LISTAGG or ARRAY_AGG. The state has a ROW of the value and the terms of ORDER BY for
// each row, and SORTED_VALUES sorts those. A count beside the list tells when the limit has cut it.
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
	checked := l.apply(e.Pos, e.Text, args[:terms]...)
	if checked.has(hasError) {
		return checked
	}
	value := checked.Args[0]
	item := l.item(value, args[terms:])
	if e.Text == "LISTAGG" || e.Listing.IgnoreNulls {
		item = l.apply(e.Pos, "CASE", l.apply(e.Pos, "IS NULL", value), null(), item)
	}
	if e.Filter != nil {
		item = l.apply(e.Pos, "CASE", l.perRow(l.condition(names, e.Filter, "FILTER"), "an aggregate"), item, null())
	}
	list := l.collect(item)
	if e.Text == "ARRAY_AGG" {
		return list
	}
	separator := stringLiteral(",")
	if terms > 1 {
		separator = checked.Args[1]
	}
	return l.apply(e.Pos, "JOINED_VALUES", list, separator)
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
