package eventtime

import "github.com/weirstream/weir/sql/expr"

// Timing relates a column of a stream to the event time of its record. The bounds of joins and the
// windows of top-N follow from it.
type Timing struct {
	// Known is false for a column that has no such relation.
	Known bool
	// Lag holds the event time minus the column. For window_end after GROUP BY it is [-1, -1],
	// because the event time of a window's result is the last millisecond before its end.
	Lag Span
	// Nullable is true if the column may be null, as on a side of an outer join that may be absent,
	// in a grouping set that lacks the column, or in a measure of MATCH_RECOGNIZE.
	Nullable bool
	// Absent is set if the column comes from one side of a full join, and is null only in the results
	// that have no row of that side.
	Absent Absence
	// Inferred is true if the timing was derived through a union, a choice among times (such as
	// COALESCE), a pattern or a top-N. Some steps can be planned in two forms: they emit changes at
	// once, or they wait for the watermark and emit final rows. An inferred timing may only enable
	// the second form, because running jobs have the state of the first; see clause.StreamForms.
	Inferred bool
	// Window is set if the column is a bound of a window. The column is then the end of that window
	// plus FromEnd, which is 0 for window_end, and minus the size for window_start.
	Window  *Window
	FromEnd int64
	// Local is set if the column is a window bound in the local time of a zone whose clocks change.
	// Lag and FromEnd then leave out the offset of that zone from UTC.
	Local *ZoneClocks
}

// Absence is a side of a full join.
type Absence struct {
	Join  *JoinID
	Right bool
}

// JoinID stands for the results of one join. IDs are compared by address.
type JoinID struct{ _ byte }

// Exactly returns the timing of a column that is lag before the event time.
func Exactly(lag int64) Timing { return Timing{Known: true, Lag: Span{lag, lag}} }

// ClockChange returns the difference between the greatest and the least UTC offset of a local
// bound, such as one hour for daylight saving time. It is 0 for any other column.
func (t Timing) ClockChange() int64 {
	if t.Local == nil {
		return 0
	}
	return t.Local.Offsets.Width()
}

// LongestWait returns the most milliseconds of event time that can lie between two records with the
// same value in the column.
func (t Timing) LongestWait() int64 { return t.Lag.Width() + t.ClockChange() }

// Deadline is for a top-N whose PARTITION BY has a window bound with the timing t. bound reads that
// column. Deadline returns the expression for the time at which a partition becomes final.
//
// It returns nil if the top-N can use a tumbling window of the size Window.Every instead. For that,
// all records of a partition must fall within one such span. If the windows follow the calendar of
// a zone, the span must also end exactly where the bound's window ends.
func (t Timing) Deadline(bound *expr.Expr) *expr.Expr {
	if w := t.Window; t.Lag.Width() < w.Every && (w.Zone == "" || t.FromEnd+t.Lag.Upper+1 == 0) {
		return nil
	}
	return t.End(bound)
}

// End returns the expression for the event time just after the last record that can have a given
// value in a column with this timing. bound reads that value. For the window_start of the records
// in an hourly window, the result is bound plus one hour. A local bound is converted to an instant.
func (t Timing) End(bound *expr.Expr) *expr.Expr {
	switch w, afterEnd := t.Window, t.FromEnd+t.Lag.Upper+1; {
	case t.Local == nil:
		return expr.Later(bound, t.Lag.Upper+1)
	// When the clocks go back, two windows have this local bound. Records with that value can come
	// until the later of the two has ended.
	case w.Zone == "":
		return expr.Later(t.Local.lastInstant(bound), t.Lag.Upper+1)
	default:
		// Go to the local end of the window, and convert that. afterEnd is the distance from that
		// end to the result.
		return expr.Later(t.Local.Zone.FromLocal(expr.Later(bound, -t.FromEnd)), afterEnd)
	}
}

// IsFixed reports whether the column is always at the same distance from the event time.
func (t Timing) IsFixed() bool { return t.Known && !t.Nullable && t.Local == nil && t.Lag.Width() == 0 }

// IsExact reports whether the timing is fixed, and not inferred.
func (t Timing) IsExact() bool { return t.IsFixed() && !t.Inferred }

// IsTime reports whether the column holds the event time.
func (t Timing) IsTime() bool { return t.IsExact() && t.Lag.Lower == 0 }

// Moved returns the timing of a column that is later by some milliseconds.
func (t Timing) Moved(by int64) Timing {
	t.Lag, t.FromEnd = Span{t.Lag.Lower - by, t.Lag.Upper - by}, t.FromEnd+by
	return t
}

// ByValue returns the timing of a column that is used as a plain timestamp, and not as the bound of
// a window. That differs only for a local bound. Its lag then widens to cover each UTC offset of
// the zone, and it no longer has a window.
func (t Timing) ByValue() Timing {
	if t.Local == nil {
		return t
	}
	t.Lag = t.Lag.Plus(t.Local.Offsets.Reversed())
	t.Window, t.FromEnd, t.Local = nil, 0, nil
	return t
}

// PairsWindows is for a join that equates two local bounds with the timings t and other. It reports
// whether the join can derive its time bounds from the lags alone, without widening them by the
// zone's UTC offsets (see ByValue). When the clocks go back, two windows have the same local bound.
// The narrow time bounds then match a row only with the rows of its own window.
//
// Both columns must be the same kind of bound. Either both lags are constant, or the windows are of
// elapsed time and the lags together vary by less than one slide.
func (t Timing) PairsWindows(other Timing) bool {
	if t.Local == nil || other.Local == nil || t.FromEnd != other.FromEnd || t.Window.Zone != other.Window.Zone {
		return false
	}
	spread := t.Lag.Width() + other.Lag.Width()
	return spread == 0 || t.Window.Zone == "" && spread < min(t.Window.Every, other.Window.Every)
}

// SharesWindow reports whether two columns of a row are bounds of the same window.
func (t Timing) SharesWindow(other Timing) bool { return t.Window != nil && t.Window == other.Window }

// HeldFor returns the timing of the column after a step that delays records: the event time of a
// result may be up to millis later than that of its input record.
func (t Timing) HeldFor(millis int64) Timing {
	t.Lag.Upper += millis
	t.Inferred = true
	return t
}

// Either returns the timing of a value that comes from one of two columns.
//
// If both are the same window bound, the result is such a bound too. It gets a Window of its own,
// so that SharesWindow does not pair it with another column of the row.
func (t Timing) Either(other Timing) Timing {
	if !t.Known || !other.Known {
		return Timing{}
	}

	merged := Timing{Known: true, Inferred: true, Nullable: t.Nullable || other.Nullable}
	if !t.isSameBound(other) {
		merged.Lag = t.ByValue().Lag.Hull(other.ByValue().Lag)
		return merged
	}

	merged.Lag = t.Lag.Hull(other.Lag)
	merged.Window, merged.FromEnd, merged.Local = new(*t.Window), t.FromEnd, t.Local
	return merged
}

// isSameBound reports whether two columns are the same bound, such as window_end, of windows with
// the same size, slide, offset and zone. Both must be local times, or neither.
func (t Timing) isSameBound(other Timing) bool {
	a, b := t.Window, other.Window
	if a == nil || b == nil || t.FromEnd != other.FromEnd || (t.Local == nil) != (other.Local == nil) {
		return false
	}
	return a.Size == b.Size && a.Every == b.Every && a.Offset == b.Offset && a.Zone == b.Zone
}

// Complements reports whether two columns are from the two sides of a full join, so that each row
// has at least one of them.
func (t Timing) Complements(other Timing) bool {
	return t.Absent.Join != nil && t.Absent.Join == other.Absent.Join && t.Absent.Right != other.Absent.Right
}

// IsWindowBound reports whether the column is a bound of a window in every row.
func (t Timing) IsWindowBound() bool { return t.Known && t.Window != nil && !t.Nullable }

// ClosesLike reports whether a join on the equality of two columns can finish each window, and
// drop its state, once the watermark has passed it. Both columns must be window bounds, and equal
// values must mean the same instant. That holds if neither is a local time, or if they are the same
// bound of equal windows. The times at which the two sides have all records for a value then differ
// only by their lags.
func (t Timing) ClosesLike(other Timing) bool {
	inUTC := t.Local == nil && other.Local == nil
	return t.IsWindowBound() && other.IsWindowBound() && (inUTC || t.isSameBound(other))
}

// Retime makes a time the event time of the records, just before the step that reads it.
type Retime struct {
	// From computes the new event time from a record.
	From *expr.Expr
	// Earlier and Later are the most milliseconds by which the new time can lie before and after
	// the old one. The watermark is held back by Earlier, so that the move makes no record late.
	Earlier, Later int64
}

// RetimeTo returns the move to a time with the timing t, or nil if that is the event time already.
func RetimeTo(time *expr.Expr, t Timing) *Retime {
	lag := t.ByValue().Lag
	if lag == (Span{}) && !t.Nullable {
		return nil
	}
	return &Retime{From: time, Earlier: max(lag.Upper, 0), Later: max(-lag.Lower, 0)}
}
