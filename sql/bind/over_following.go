package bind

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/expr"
)

// The operator for OVER computes only frames that end at the current row. This file adds the later
// rows of a frame such as ROWS BETWEEN 3 PRECEDING AND 2 FOLLOWING, each by a call of lead. SUM(x)
// over that frame is the sum up to the current row, plus LEAD(x, 1) and LEAD(x, 2).

// maxFollowing limits those calls for one aggregate.
const maxFollowing = 50

// extensible lists the aggregates that allow this: their result for a part of the frame can be
// combined with the values of the remaining rows.
var extensible = []string{
	"COUNT", "SUM", "AVG", "MIN", "MAX", "FIRST_VALUE", "LAST_VALUE", "COUNT_IF", "BOOL_OR", "BOOL_AND",
}

// frameEnd sets o.following if the frame ends after the current row. Each further row needs a call
// of lead, so their number must be fixed and small. RANGE and UNBOUNDED FOLLOWING are therefore
// refused. So is DISTINCT, whose partial result does not tell whether a further value is new.
func (o *overBinder) frameEnd() {
	e, f := o.e, o.e.Frame
	if f.Following == nil && !f.Endless {
		return
	}

	if f.Unit == "ROWS" && !f.Endless && !e.Distinct && slices.Contains(extensible, e.Text) {
		if n := o.rows(f.Following); n <= maxFollowing {
			o.following = n
			return
		}
	}
	o.Unsupported(e.Pos, "this call with FOLLOWING", fmt.Sprintf(
		"use ROWS with up to %d FOLLOWING, and one of %s without DISTINCT", maxFollowing, strings.Join(extensible, ", ")))
}

// inFrame returns an aggregate over the whole frame, including the rows that follow the current
// one.
func (o *overBinder) inFrame(name string, t types.Type, arg *expr.Expr) *expr.Expr {
	at, parts := o.e.Pos, []*expr.Expr{o.over(name, t, arg)}
	if o.following <= 0 {
		return parts[0]
	}

	// LEAD takes no frame, so it is bound without the limit on the preceding rows.
	unframed := *o
	unframed.preceding = Unbounded
	for i := range o.following {
		next := unframed.over("lead", arg.Type, arg, expr.IntLiteral(i+1))
		if name == "count" { // the argument of count is a boolean, which is added as 0 or 1
			next = expr.CastTo(next, t)
		}
		parts = append(parts, next)
	}

	switch name {
	case "count", "sum":
		return o.total(t, parts)
	case "min", "max":
		return o.Apply(at, "ARRAY_"+strings.ToUpper(name), o.Apply(at, "ARRAY", parts...))
	case "last":
		slices.Reverse(parts)
	}
	return o.Apply(at, "COALESCE", parts...)
}

// total returns the sum of the values that are not null, or null.
func (o *overBinder) total(t types.Type, values []*expr.Expr) *expr.Expr {
	at := o.e.Pos
	var terms []*expr.Expr
	for _, value := range values {
		terms = append(terms, o.Apply(at, "COALESCE", value, expr.CastTo(expr.IntLiteral(0), t)))
	}
	isEmpty := o.Apply(at, "IS NULL", o.Apply(at, "COALESCE", values...))
	return o.Apply(at, "CASE", isEmpty, expr.Null(), o.combine(at, "+", terms))
}
