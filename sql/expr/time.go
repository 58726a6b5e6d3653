package expr

import (
	"strconv"

	"github.com/weirstream/weir/internal/facts/types"
)

// IsClock reports whether e is the call that reads the wall clock.
func IsClock(e *Expr) bool { return e.Calls("NOW") }

// InMillis returns the time t without the digits after the milliseconds, which event time lacks.
func InMillis(t *Expr) *Expr { return CastTo(t, t.Type.InMillis()) }

// Unrefined returns e without a cast from a timestamp in milliseconds to a Fine one.
func Unrefined(e *Expr) *Expr {
	if e.Op == Cast && e.Type.Fine && e.Args[0].Type.IsTimestamp() && !e.Args[0].Type.Fine {
		return e.Args[0]
	}
	return e
}

// Later returns InMillis(t) plus some milliseconds.
func Later(t *Expr, millis int64) *Expr {
	t = InMillis(t)
	return New(Call, "+", t.Type, t, New(Literal, strconv.FormatInt(millis, 10), types.Of(types.Millis)))
}

// ProcTime returns the expression for PROCTIME(), which reads the record's timestamp. The cast
// changes no value. It only makes the canonical text differ from that of a METADATA column.
func ProcTime() *Expr {
	t := types.Of(types.TimestampLTZ)
	return New(Cast, "CAST", t, New(Part, "METADATA", t, StringLiteral("timestamp")))
}

// MillisOf returns the milliseconds of an interval literal. It reports false if e is no such
// literal, or is an interval of months or years.
func MillisOf(e *Expr) (int64, bool) {
	n, err := strconv.ParseInt(e.Name, 10, 64)
	return n, err == nil && e.Op == Literal && e.Type.Kind == types.Millis
}

// ShiftOf recognizes a time that is moved by a constant: time + interval, time - interval, or
// TIMESTAMPADD(unit, count, time) with a literal count. It returns that time, and the distance in
// milliseconds, which is negative for an earlier result. It returns nil for any other expression,
// and for a shift by months or by a part of a millisecond.
func ShiftOf(e *Expr) (moved *Expr, by int64) {
	switch {
	case e.Op != Call || len(e.Args) < 2:
	case e.Name == "+" || e.Name == "-":
		if millis, ok := MillisOf(e.Args[1]); ok && e.Name == "+" {
			return e.Args[0], millis
		} else if ok {
			return e.Args[0], -millis
		}
	case e.Name == "TIMESTAMPADD" && e.Args[1].Op == Literal:
		unit, _ := types.UnitOf(e.Args[0].Name)
		if n, err := strconv.ParseInt(e.Args[1].Name, 10, 32); err == nil && unit.Kind == types.Millis {
			return e.Args[2], n * unit.Size
		}
	}
	return nil, 0
}

// MaxShift limits the intervals that count as time bounds, so that their sums cannot overflow. It
// is about 100 years, in milliseconds.
const MaxShift = 36_500 * types.Day
