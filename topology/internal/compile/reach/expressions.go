package reach

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/internal/eval/sqleval"
	"github.com/weirstream/weir/topology/row"
)

// This file derives the upper bound of an expression from that of its input. If ts is at most 9:20,
// then FLOOR(ts TO HOUR) is at most 9:00: the expression never falls as ts rises, so evaluating it
// at the bound is enough. HOUR(ts) falls at midnight, and so has no bound.

// unknown is null, which stands for no bound.
var unknown row.Value

// clockChange is the most by which a time zone puts its clocks back, in milliseconds.
const clockChange = 2 * 60 * 60 * 1000

// sortedPatterns are the DATE_FORMAT patterns whose texts sort as their times do. A pattern that is
// cut off after a whole field, such as yyyy-MM, sorts in the same way.
var sortedPatterns = []string{"yyyy-MM-dd HH:mm:ss.SSS", "yyyy-MM-dd'T'HH:mm:ss.SSS", "yyyyMMddHHmmss"}

// of returns an upper bound for e in the affected records, or unknown. e may be nil.
func (b bounds) of(e *expr.Expr) row.Value {
	if e == nil {
		return unknown
	}
	if value, known := b[nameOf(e)]; known {
		return value
	}
	if !rises(e) {
		return unknown
	}

	operand := b.of(e.Args[0])
	value := apply(e, operand)
	// Only these two kinds of expression can fall, and need the corrections below.
	if !e.Calls("TO_LOCAL") && !addsMonths(e) {
		return value
	}
	if value.Kind() != row.IsInt {
		return unknown
	}
	if addsMonths(e) {
		// A month after January 30, 23:00 is later than a month after January 31, 1:00. Both are on the
		// last day of February. So the result for the end of the previous day may be the greater one.
		midnight := time.UnixMilli(operand.Int()).Truncate(24 * time.Hour)
		earlier := apply(e, row.OfInt(midnight.UnixMilli()-1))
		return row.OfInt(max(value.Int(), earlier.Int()))
	}
	// When daylight saving time ends, the clocks go back: 2:59 is followed by 2:00. An earlier record
	// can then have a later local time. So the bound is also computed with the UTC offset that
	// applied shortly before, and the greater result is used.
	earlier := apply(e, row.OfInt(operand.Int()-clockChange))
	return row.OfInt(max(value.Int(), earlier.Int()+clockChange))
}

// rises reports whether e depends only on a time in its first argument, and never falls as that
// rises. TO_LOCAL and added months count although they can fall, because bounds.of corrects for that.
func rises(e *expr.Expr) bool {
	varies := func(arg *expr.Expr) bool { return !arg.Constant() }
	if len(e.Args) == 0 || !hasDate(e.Args[0].Type) || slices.ContainsFunc(e.Args[1:], varies) {
		return false
	}

	switch {
	case e.Op == expr.Cast:
		return hasDate(e.Type) || e.Type.Kind == types.String
	case e.Calls("DATE_FORMAT"):
		return len(e.Args) == 2 && e.Args[1].Op == expr.Literal && isSorted(e.Args[1].Name)
	}
	return e.Calls("+", "-", "FLOOR", "CEIL", "WINDOW_START", "JSON_TIME", "TO_LOCAL", "FROM_LOCAL")
}

// addsMonths reports whether e moves a timestamp by months or years. rises(e) must be true.
func addsMonths(e *expr.Expr) bool {
	return e.Calls("+", "-") && e.Type.IsTimestamp() && e.Args[1].Type.Kind == types.Months
}

func hasDate(t types.Type) bool { return t.IsTimestamp() || t.Kind == types.Date }

// isSorted reports whether the texts of a DATE_FORMAT pattern sort as their times do. That holds
// for yyyy-MM. It does not for yyyy-M, where month 10 sorts before month 9.
func isSorted(pattern string) bool {
	return slices.ContainsFunc(sortedPatterns, func(whole string) bool {
		rest, begins := strings.CutPrefix(whole, pattern)
		// The pattern must end with a whole field. yyyy-M fails, because another M follows it.
		return begins && (rest == "" || !strings.HasSuffix(pattern, rest[:1]))
	})
}

// apply computes e with a value in place of its first argument. It returns unknown if e does not
// compile or fails.
func apply(e *expr.Expr, operand row.Value) row.Value {
	args := slices.Clone(e.Args)
	args[0] = expr.New(expr.Field, "operand", args[0].Type)
	eval, bad := sqleval.Compile(expr.New(e.Op, e.Name, e.Type, args...), func(*expr.Expr) sqleval.Eval {
		return func(*sqleval.Frame) (row.Value, error) { return operand, nil }
	})
	if bad != nil {
		return unknown
	}

	value, err := eval(new(sqleval.Frame))
	if err != nil {
		return unknown
	}
	return value
}

// ofWindowList returns the bound for the elements of a list with the starts of a record's hopping
// windows, or with the ends of its cumulating windows. It is unknown for any other list.
func (b bounds) ofWindowList(list *expr.Expr) row.Value {
	if !list.Calls("HOP_STARTS", "CUMULATE_ENDS") {
		return unknown
	}
	// The calls are HOP_STARTS(time, slide, offset, size) and CUMULATE_ENDS(time, size, offset,
	// step). The last hopping window starts at the time rounded down to the slide. The last
	// cumulating window ends one size after the time rounded down to the size.
	start := expr.New(expr.Call, "WINDOW_START", types.Of(types.Timestamp), list.Args[:3]...)
	if list.Calls("HOP_STARTS") {
		return b.of(start)
	}

	size, err := strconv.ParseInt(list.Args[1].Name, 10, 64)
	if err != nil {
		return unknown
	}
	return b.of(expr.Later(start, size))
}
