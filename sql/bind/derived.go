package bind

import (
	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/function"
	"github.com/weirstream/weir/sql/syntax"
)

// The runtime has no aggregate of its own for functions such as COUNT_IF or MAX_BY. This file
// rewrites each as a count, a min or a max of a derived argument. For example, COUNT_IF(c) counts
// CASE WHEN c THEN 1 END.

// derivedAggregates are the aggregates that count, min or max computes from a derived argument.
var derivedAggregates = []string{"COUNT_IF", "BOOL_OR", "BOOL_AND", "MAX_BY", "MIN_BY"}

// aggregateCall checks one call of an aggregate that is rewritten in the same way with GROUP BY and
// with OVER. Its methods operand and store handle the differences.
type aggregateCall struct {
	*Binder
	call *syntax.Expr
	// window is nil without OVER.
	window *overBinder
}

// operand checks an argument e of the call. Aggregates cannot be nested, so it refuses one in e.
// With OVER it allows one, because OVER is evaluated on the results of GROUP BY.
func (l aggregateCall) operand(e *expr.Expr) *expr.Expr {
	if l.window != nil {
		return e
	}
	return l.PerRow(e, "an aggregate")
}

func (l aggregateCall) arguments(names Resolver) (args []*expr.Expr) {
	for _, arg := range l.call.Args {
		args = append(args, l.operand(l.Storable(l.Bind(names, arg))))
	}
	return args
}

// store returns the aggregate that the operator keeps in its state. name is a function of the verb,
// such as min, item is its argument, and t its result type. With OVER, the aggregate covers the
// frame.
func (l aggregateCall) store(name string, t types.Type, item *expr.Expr) *expr.Expr {
	switch {
	case item.Has(expr.HasError):
		return item
	case l.window == nil:
		return l.Place(l.call.Pos, expr.New(expr.AggregateCall, name, t, item))
	case name == "count":
		return l.window.count(t, item)
	}
	return l.window.inFrame(name, t, item)
}

// derived checks one of derivedAggregates. DISTINCT can change only the result of COUNT_IF.
func (l aggregateCall) derived(names Resolver) *expr.Expr {
	e := l.call
	checked := l.Apply(e.Pos, e.Text, l.arguments(names)...)
	if checked.Has(expr.HasError) {
		return checked
	}

	name, value := function.Find(e.Text).Aggregate, checked.Args[0]
	switch e.Text {
	case "COUNT_IF":
		value = l.Apply(e.Pos, "CASE", l.Apply(e.Pos, "IS TRUE", value), expr.IntLiteral(1), expr.Null())
		if e.Distinct {
			name = CountDistinct
		}
	case "MAX_BY", "MIN_BY":
		item := l.filtered(names, l.ranked(value, checked.Args[1]))
		return l.Member(l.store(name, item.Type, item), syntax.Name{Pos: e.Pos, Text: "v"})
	}
	return l.store(name, checked.Type, l.filtered(names, value))
}

// ranked returns the ROW that min and max compare for MIN_BY and MAX_BY, or null if an argument is
// null. They compare the JSON of a ROW, which begins with the sort key. That key includes the value,
// so that the order of arrival decides no tie. A value with a map or a VARIANT has no order, so its
// JSON decides.
func (l aggregateCall) ranked(value, by *expr.Expr) *expr.Expr {
	at := l.call.Pos
	terms := []*expr.Expr{expr.StringLiteral("k"), by}
	if !value.Type.Holds(types.Map) && !value.Type.Holds(types.Variant) {
		terms = append(terms, expr.StringLiteral("v"), value)
	}

	key := l.Apply(at, "SORT_KEY", l.Apply(at, "NAMED_ROW", terms...))
	item := l.Apply(at, "NAMED_ROW", expr.StringLiteral("k"), key, expr.StringLiteral("v"), value)
	return l.unlessNull(by, l.unlessNull(value, item))
}
