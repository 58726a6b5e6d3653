package check

import (
	"math"
	"strconv"

	"github.com/weirstream/weir/internal/sql/types"
)

// Span is a range of milliseconds that includes both ends.
type Span struct{ Lower, Upper int64 }

// maxShift limits the intervals that count as time bounds, so that their sums cannot overflow.
const maxShift = 36_500 * types.Day

var unbounded = Span{math.MinInt64, math.MaxInt64}

func (s Span) reversed() Span { return Span{-s.Upper, -s.Lower} }

func (s Span) width() int64 { return s.Upper - s.Lower }

// timing relates a column of a stream to the event time of its record. The bounds of joins and the
// windows of top-N follow from it.
type timing struct {
	// known is false for a column that has no such relation.
	known bool
	// lag holds the event time minus the column. For window_end after GROUP BY it is [-1, -1].
	lag Span
	// nullable is true on the side of an outer join that may be absent.
	nullable bool
	// absent is set if the column is null only where a full join lacks its side.
	absent absence
	// inferred is true for the weaker bounds that follow from a union, a choice among times, a pattern
	// or a top-N. They must not change the first form of a step; see streams.go.
	inferred bool
	// window is set if the column is the end of a fixed window plus fromEnd.
	window  *Window
	fromEnd int64
	// local is set if the column is a bound of window on clocks that change. lag and fromEnd then leave
	// out the offset of those clocks.
	local *zoneClocks
}

// absence is a side of a full join.
type absence struct {
	join  *joinID
	right bool
}

// joinID stands for the results of one join. IDs are compared by address.
type joinID struct{ _ byte }

// exactly returns the timing of a column that is lag before the event time.
func exactly(lag int64) timing { return timing{known: true, lag: Span{lag, lag}} }

// isFixed reports whether the column is always at the same distance from the event time.
func (t timing) isFixed() bool { return t.known && !t.nullable && t.local == nil && t.lag.width() == 0 }

func (t timing) isExact() bool { return t.isFixed() && !t.inferred }

// isTime reports whether the column holds the event time.
func (t timing) isTime() bool { return t.isExact() && t.lag.Lower == 0 }

// timingOf returns the timing of an expression over inputs.
func timingOf(e *Expr, inputs []Column) timing {
	for _, in := range inputs {
		if in.timing.known && in.read.Text == e.Text {
			return in.timing
		}
	}
	if e.calls("COALESCE", "GREATEST", "LEAST") {
		return timingOfChoice(e, inputs)
	}
	moved, by := shiftOf(e)
	if moved == nil || by > maxShift || by < -maxShift {
		return timing{}
	}
	return timingOf(moved, inputs).byValue().moved(by)
}

// moved returns the timing of a column that is later by some milliseconds.
func (t timing) moved(by int64) timing {
	t.lag, t.fromEnd = Span{t.lag.Lower - by, t.lag.Upper - by}, t.fromEnd+by
	return t
}

// byValue returns t with a lag that includes every offset of a local time.
func (t timing) byValue() timing {
	if t.local == nil {
		return t
	}
	t.lag = t.lag.plus(t.local.offsets.reversed())
	t.window, t.fromEnd, t.local = nil, 0, nil
	return t
}

// pairsWindows reports whether an equality of two local bounds needs no margin for their offsets. The
// event times then tell the two windows of a repeated hour apart.
func (t timing) pairsWindows(other timing) bool {
	if t.local == nil || other.local == nil || t.fromEnd != other.fromEnd || t.window.Zone != other.window.Zone {
		return false
	}
	spread := t.lag.width() + other.lag.width()
	return spread == 0 || t.window.Zone == "" && spread < min(t.window.Every, other.window.Every)
}

// shiftOf splits a time plus or minus a literal interval. It returns nil for other expressions.
func shiftOf(e *Expr) (moved *Expr, by int64) {
	switch {
	case e.Op != Call || len(e.Args) < 2:
	case e.Name == "+" || e.Name == "-":
		if millis, ok := millisOf(e.Args[1]); ok && e.Name == "+" {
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

// procTime returns PROCTIME(). The cast tells its text from that of a METADATA column.
func procTime() *Expr {
	t := types.Of(types.TimestampLTZ)
	return newExpr(Cast, "CAST", t, newExpr(Part, "METADATA", t, stringLiteral("timestamp")))
}

// isProcTime reports whether e is PROCTIME(), or a column among inputs that copies it.
func isProcTime(e *Expr, inputs []Column) bool {
	for _, in := range inputs {
		if in.isProcTime && in.read.Text == e.Text {
			return true
		}
	}
	return e.Op == Cast && e.Text == procTime().Text
}
