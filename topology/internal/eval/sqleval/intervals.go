package sqleval

import (
	"fmt"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/row"
)

// An interval is an integer. It counts months if its kind is types.Months, and milliseconds if its
// kind is types.Millis. This file formats intervals, scales them and extracts their parts.

// formatInterval casts to STRING, as in +1 02:30:00.000 or -2-06.
func formatInterval(n int64, t types.Type) string {
	sign, size := '+', uint64(n)
	if n < 0 {
		sign, size = '-', -size
	}
	if t.Kind == types.Months {
		return fmt.Sprintf("%c%d-%02d", sign, size/12, size%12)
	}
	return fmt.Sprintf("%c%d %02d:%02d:%02d.%03d",
		sign, size/types.Day, size/3_600_000%24, size/60_000%60, size/1000%60, size%1000)
}

// scaleInterval multiplies or divides an interval by a number that may have a fraction. It
// truncates. It computes with a DOUBLE if the number is one, and otherwise with a decimal of 20
// whole digits and 18 places.
func (o operator) scaleInterval(a, b row.Value) (row.Value, error) {
	via := types.FitDecimal(20, 18)
	if a.Kind() == row.IsFloat || b.Kind() == row.IsFloat {
		via = types.Of(types.Double)
	}

	scaled, err := o.apply(a, b, via)
	if err != nil {
		return null, err
	}
	return truncate(scaled, types.Of(types.BigInt))
}

// intervalParts has the parts that EXTRACT can take from each kind of interval. They have the sign
// of the interval.
var intervalParts = map[types.Kind]map[string]func(n int64) int64{
	types.Millis: {
		"EPOCH":       func(n int64) int64 { return n / 1000 },
		"DAY":         func(n int64) int64 { return n / types.Day },
		"HOUR":        func(n int64) int64 { return n / 3_600_000 % 24 },
		"MINUTE":      func(n int64) int64 { return n / 60_000 % 60 },
		"SECOND":      func(n int64) int64 { return n / 1000 % 60 },
		"MILLISECOND": func(n int64) int64 { return n % 1000 },
		"MICROSECOND": func(n int64) int64 { return n % 1000 * 1e3 },
		"NANOSECOND":  func(n int64) int64 { return n % 1000 * 1e6 },
	},
	types.Months: {
		"MILLENNIUM": func(n int64) int64 { return n / 12_000 },
		"CENTURY":    func(n int64) int64 { return n / 1200 },
		"DECADE":     func(n int64) int64 { return n / 120 },
		"YEAR":       func(n int64) int64 { return n / 12 },
		"QUARTER":    func(n int64) int64 { return (n%12-1)/3 + 1 },
		"MONTH":      func(n int64) int64 { return n % 12 },
	},
}

// extractOfInterval builds EXTRACT(name FROM interval). eval computes the interval.
func extractOfInterval(name string, interval *expr.Expr, eval Eval) (Eval, error) {
	if name == "DAYOFMONTH" {
		name = "DAY"
	}
	part := intervalParts[interval.Type.Kind][name]
	if part == nil {
		return nil, fmt.Errorf("an %s has no part %.40s; extract one of its own units", interval.Type, name)
	}
	return then(eval, func(v row.Value) (row.Value, error) { return row.OfInt(part(v.Int())), nil }), nil
}
