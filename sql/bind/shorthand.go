package bind

import (
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/syntax"
)

// LocalClocks has the types of the functions that read the wall clock in the session's zone.
var LocalClocks = map[string]types.Type{
	"CURRENT_DATE": types.Of(types.Date), "LOCALTIMESTAMP": types.Of(types.Timestamp),
	"CURRENT_TIME": {Kind: types.Time}, "LOCALTIME": {Kind: types.Time},
}

// shorthand checks a call that stands for other calls. It returns nil for any other call.
func (b *Binder) shorthand(names Resolver, e *syntax.Expr) *expr.Expr {
	switch e.Text {
	case syntax.BetweenSymmetric:
		x, one, other := b.Bind(names, e.Args[0]), b.Bind(names, e.Args[1]), b.Bind(names, e.Args[2])
		return b.Apply(e.Pos, "OR", b.Apply(e.Pos, "BETWEEN", x, one, other), b.Apply(e.Pos, "BETWEEN", x, other, one))
	case "=", "IN":
		return b.equalFields(names, e)
	case syntax.CaseIn:
		return b.caseIn(names, e)
	case "OVERLAPS":
		return b.overlaps(names, e)
	case "ENV":
		return b.variable(e)
	case "DATE_TRUNC":
		return b.dateTrunc(names, e)
	case "VARIANT_GET", "TRY_VARIANT_GET":
		return b.typedVariantGet(names, e)
	case "POSITION":
		// POSITION with a start is the same as LOCATE.
		if len(e.Args) == 3 {
			locate := *e
			locate.Text = "LOCATE"
			return b.Bind(names, &locate)
		}
	case "UNIX_TIMESTAMP":
		if len(e.Args) == 0 {
			return b.Apply(e.Pos, "EXTRACT", expr.StringLiteral("EPOCH"), b.Apply(e.Pos, "NOW"))
		}
	case "CURRENT_DATE", "LOCALTIMESTAMP", "CURRENT_TIME", "LOCALTIME":
		if len(e.Args) > 0 {
			return b.Fail(e.Pos, "%s takes no argument", e.Text)
		}
		return b.Zone.Cast(b.Apply(e.Pos, "NOW"), LocalClocks[e.Text])
	}
	return nil
}

// dateTrunc rewrites a call of DATE_TRUNC as FLOOR. The two differ for weeks, which start on Monday
// for DATE_TRUNC and on Sunday for FLOOR. If e has DISTINCT, FILTER or OVER, dateTrunc returns nil,
// and so leaves that invalid call to the general checks.
func (b *Binder) dateTrunc(names Resolver, e *syntax.Expr) *expr.Expr {
	switch {
	case e.Distinct || e.Filter != nil || e.Frame != nil:
		return nil
	case len(e.Args) != 2 || e.Args[0].Kind != syntax.Literal:
		return b.Fail(e.Pos, "expected a literal unit and a time, as in DATE_TRUNC('hour', t)")
	}

	at, unit := e.Pos, expr.StringLiteral(types.UnitName(e.Args[0].Text))
	time := b.Bind(names, e.Args[1])
	checked := b.Apply(at, e.Text, unit, time)
	switch {
	case checked.Has(expr.HasError):
		return checked
	case unit.Name != "WEEK":
		return b.inZone(b.Apply(at, "FLOOR", checked.Args[1], unit))
	}

	// The week of FLOOR starts a day earlier, so go back a day, round down, and add the day again.
	// This is done on a DATE, so that a change to or from daylight saving time cannot shift the
	// result.
	addDays := func(n int, date *expr.Expr) *expr.Expr {
		return b.Apply(at, "TIMESTAMPADD", expr.StringLiteral("DAY"), expr.IntLiteral(n), date)
	}
	sunday := b.Apply(at, "FLOOR", addDays(-1, b.Zone.Cast(time, types.Of(types.Date))), unit)
	return b.Zone.Cast(addDays(1, sunday), checked.Type)
}

// caseIn turns each WHEN of a syntax.CaseIn into a test with IN. The arguments are the operand,
// pairs of a WHEN list and its result, and the ELSE result.
func (b *Binder) caseIn(names Resolver, e *syntax.Expr) *expr.Expr {
	operand, rest := b.Bind(names, e.Args[0]), e.Args[1:]
	var args []*expr.Expr
	for ; len(rest) > 1 && !b.Exhausted(); rest = rest[2:] {
		at, values := rest[0].Pos, []*expr.Expr{operand}
		for _, value := range rest[0].Args {
			values = append(values, b.Bind(names, value))
		}
		args = append(args, b.Place(at, b.Apply(at, "IN", values...)), b.Bind(names, rest[1]))
	}
	return b.Apply(e.Pos, "CASE", append(args, b.Bind(names, rest[0]))...)
}

// overlaps compares two periods. Each has a start, and an end or a length. If the end precedes the
// start, the two are swapped.
func (b *Binder) overlaps(names Resolver, e *syntax.Expr) *expr.Expr {
	var args []*expr.Expr
	for _, arg := range e.Args {
		args = append(args, b.Bind(names, arg))
	}
	if checked := b.Apply(e.Pos, e.Text, args...); checked.Has(expr.HasError) {
		return checked
	}

	var starts, ends []*expr.Expr
	for period := range slices.Chunk(args, 2) {
		from, to := period[0], period[1]
		if to.Type.IsInterval() {
			to = b.Apply(e.Pos, "+", from, to)
		}
		ascends := b.Apply(e.Pos, "<=", from, to)
		starts = append(starts, b.Apply(e.Pos, "CASE", ascends, from, to))
		ends = append(ends, b.Apply(e.Pos, "CASE", ascends, to, from))
	}
	return b.Apply(e.Pos, "AND", b.Apply(e.Pos, ">=", ends[0], starts[1]), b.Apply(e.Pos, ">=", ends[1], starts[0]))
}
