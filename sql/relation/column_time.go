package relation

import (
	"slices"

	"github.com/weirstream/weir/sql/eventtime"
	"github.com/weirstream/weir/sql/expr"
)

// A window or a time-bounded join can use a column only if its value is known to lie near the event
// time of its record. The timing of a column states that distance as its lag, which is the event
// time minus the column. If ts is the event time, ts + INTERVAL '1' HOUR is always an hour later.
// This file derives the timings of expressions and of window bounds.
//
// A bound is local if it is in the local time of a zone whose clocks change. Its lag leaves out the
// offset of the zone from UTC. Timing.ByValue widens the lag to cover each possible offset, for
// uses of the bound as a plain timestamp.

// TimingOf returns the timing of e, an expression over the columns inputs. The timing is known for
// a column that has one, for such a time plus or minus a constant interval of at most
// expr.MaxShift, and for COALESCE, GREATEST or LEAST of such times.
func TimingOf(e *expr.Expr, inputs []Column) eventtime.Timing {
	e = expr.Unrefined(e) // a cast from milliseconds to a finer precision does not move the time
	for _, in := range inputs {
		if in.Timing.Known && in.Read.Text == e.Text {
			return in.Timing
		}
	}
	if e.Calls("COALESCE", "GREATEST", "LEAST") {
		return timingOfChoice(e, inputs)
	}
	moved, by := expr.ShiftOf(e)
	if moved == nil || by > expr.MaxShift || by < -expr.MaxShift {
		return eventtime.Timing{}
	}
	return TimingOf(moved, inputs).ByValue().Moved(by)
}

// timingOfChoice returns the timing of a call of COALESCE, GREATEST or LEAST.
func timingOfChoice(e *expr.Expr, inputs []Column) eventtime.Timing {
	t := TimingOf(e.Args[0], inputs)
	for _, arg := range e.Args[1:] {
		next := TimingOf(arg, inputs)
		merged := t.Either(next)
		if e.Name == "COALESCE" {
			// COALESCE is null only if all arguments are. Columns from the two sides of a full join
			// are never absent together.
			merged.Nullable = t.Nullable && next.Nullable && !t.Complements(next)
		}
		t = merged
	}

	// With this timing, some later steps could wait for the watermark and emit final rows. Running
	// jobs have the state of the form that emits at once, so Inferred only permits the other form,
	// and does not choose it; see Timing.Inferred.
	t.Inferred = true
	return t
}

// IsProcTime reports whether e is PROCTIME(), or a column among inputs that copies it.
func IsProcTime(e *expr.Expr, inputs []Column) bool {
	for _, in := range inputs {
		if in.IsProcTime && in.Read.Text == e.Text {
			return true
		}
	}
	return e.Op == expr.Cast && e.Text == expr.ProcTime().Text
}

// RetimeColumns returns the step that makes time the event time of the records, or nil if none is
// needed. t is the timing of that value. It also updates the timings of columns to describe the
// records after that step.
func RetimeColumns(columns []Column, time *expr.Expr, t eventtime.Timing) *eventtime.Retime {
	move := eventtime.RetimeTo(time, t)
	if move == nil {
		return nil
	}

	for i := range columns {
		switch own := &columns[i].Timing; {
		// In the first two cases, the column is the new event time. A local bound is then used as a
		// plain timestamp, and so stops being the bound of a window.
		case expr.SameText(columns[i].Read, time) && t.Local != nil:
			*own = eventtime.Exactly(0)
		case expr.SameText(columns[i].Read, time):
			own.Lag, own.Nullable = eventtime.Span{}, false
		// If the column and the new time are bounds of one window, their distance is fixed.
		// Otherwise, the lag of the column can vary by its old range plus the range of t.
		case own.SharesWindow(t) && t.Local == nil:
			own.Lag = eventtime.Exactly(t.FromEnd - own.FromEnd).Lag
		default:
			own.Lag = own.Lag.Plus(t.ByValue().Lag.Reversed())
		}
	}
	return move
}

// WithoutTiming returns a copy of columns in which no timing is known.
func WithoutTiming(columns []Column) []Column {
	columns = slices.Clone(columns)
	for i := range columns {
		columns[i].Timing = eventtime.Timing{}
	}
	return columns
}

// ReadsRepeatedBound reports whether e reads a local window bound that two windows can share, as
// they do when the clocks go back.
func ReadsRepeatedBound(e *expr.Expr, inputs []Column) bool {
	return slices.ContainsFunc(inputs, func(in Column) bool { return in.Repeats && expr.Includes(e, in.Read) })
}

// WindowColumns returns the columns window_start, window_end and window_time of w, in that order.
// If closed is true, their timings describe the results that a window emits when it closes.
// Otherwise they describe the input records, each with the bounds of its window.
func WindowColumns(w *eventtime.Window, closed bool) []Column {
	columns := windowColumnsInUTC(w, closed)
	w.LocalTimings(&columns[0].Timing, &columns[1].Timing, &columns[2].Timing)
	columns[0].Repeats, columns[1].Repeats = w.RepeatedBounds()
	// An input record keeps its event time, which may differ from the time argument of the window.
	// That distance (w.Timing) adds to the lag of each bound.
	if !closed {
		for i := range columns {
			columns[i].Timing.Lag = columns[i].Timing.Lag.Plus(w.Timing.Lag)
		}
	}
	return columns
}

// windowColumnsInUTC returns window_start, window_end and window_time with their timings in UTC.
// The result of a closed window has the event time one millisecond before the end. The event time
// of an input record (closed is false) may be up to the window's size earlier.
func windowColumnsInUTC(w *eventtime.Window, closed bool) []Column {
	columns := []Column{
		{Name: "window_start", Read: w.Start}, {Name: "window_end", Read: w.End}, {Name: "window_time", Read: w.Time},
	}
	// The result of a session has its window_end as the event time. Its start has no timing,
	// because a session can have any length.
	if w.Gap > 0 {
		columns[1].Timing, columns[2].Timing = eventtime.Exactly(0), eventtime.Exactly(1)
		ends := &eventtime.Window{Size: 1, Every: 1} // a session may end at any time
		columns[1].Timing.Window, columns[2].Timing.Window, columns[2].Timing.FromEnd = ends, ends, -1
		return columns
	}
	for i, fromEnd := range []int64{-w.Size, 0, -1} {
		t := eventtime.Exactly(-1 - fromEnd)
		t.Window, t.FromEnd = w, fromEnd
		if !closed {
			t.Lag.Lower -= w.Size - 1
		}
		columns[i].Timing = t
	}
	// A CUMULATE with several steps (NeedsGroup) has several windows with the same start. That
	// column therefore identifies no window, and only a range is known for its lag.
	if w.Cumulates() && w.NeedsGroup() {
		columns[0].Timing = eventtime.Timing{Known: true, Lag: eventtime.Span{Lower: 0, Upper: w.Size - 1}}
	}
	return columns
}
