package eventtime

import (
	"slices"
	"time"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/zone"
	"github.com/weirstream/weir/sql/expr"
)

// A window on a TIMESTAMP_LTZ has its bounds in the local time of the session's zone. It takes one
// of two forms. If the clocks only ever change by whole periods of the window, as by one hour for
// hourly windows, it is a window of elapsed time with an offset. Otherwise it must consist of whole
// days, and follows the calendar of Window.Zone.

// Only the clock changes from firstZoneYear to lastZoneYear decide which form a window takes. Stored
// state depends on that decision, so the years must not change.
const firstZoneYear, lastZoneYear = 2012, 2040

// ZoneClocks has the rules of a zone from firstZoneYear to lastZoneYear, in milliseconds.
type ZoneClocks struct {
	Zone expr.Zone
	// Offsets tells how far the clocks are ahead of UTC.
	Offsets Span
	// jumps has the local times before and after each change, the earlier one first.
	jumps []Span
}

// Period returns the distance between the starts of two successive windows. For CUMULATE that is
// Size, because all steps within one size have the same start.
func (w *Window) Period() int64 {
	if w.Cumulates() {
		return w.Size
	}
	return w.Every
}

// VerbOffset returns Offset for a pipeline file. There the weeks of a zone start on Monday, while SQL
// counts all windows from 1970-01-01, a Thursday.
func (w *Window) VerbOffset() int64 {
	if w.Zone != "" && w.Period()%(7*types.Day) == 0 {
		return w.Offset - 4*types.Day
	}
	return w.Offset
}

// HasElapsedSteps reports whether w is a CUMULATE over the days of a zone whose step is no whole
// number of days, such as one hour. Such steps count elapsed time, so a day on which the clocks
// change has another number of them.
func (w *Window) HasElapsedSteps() bool { return w.Zone != "" && w.Every%types.Day != 0 }

// SetBounds sets the three bounds of w from a start and an end that are computed from w.Of and
// w.Offset. Those are local times already if the window follows the calendar of a zone, and
// otherwise instants.
func (w *Window) SetBounds(start, end *expr.Expr) {
	if w.Zone != "" {
		w.Start, w.End, w.Time = start, end, expr.Later(w.Clocks.Zone.FromLocal(end), -1)
	} else {
		w.Start, w.End, w.Time = w.FromInstants(start, end)
	}
}

// FromInstants returns window_start, window_end and window_time of the window that lasts from the
// instant from to the instant to. In a time zone, the first two are converted to local times.
// window_time is always an instant, one millisecond before the end.
func (w *Window) FromInstants(from, to *expr.Expr) (start, end, last *expr.Expr) {
	c := w.Clocks
	if c == nil {
		return from, to, expr.CastTo(expr.Later(to, -1), types.Of(w.Of.Type.Kind))
	}
	// day returns the local time of a bound, rounded down to the start of its day. Without rounding,
	// a day whose first hour the clocks have skipped would start at 01:00.
	day := func(bound *expr.Expr) *expr.Expr {
		return expr.New(expr.Call, "WINDOW_START", bound.Type, c.show(bound), expr.IntLiteral(int64(types.Day)),
			expr.IntLiteral(w.Offset))
	}
	last = expr.CastTo(expr.Later(to, -1), types.Of(types.TimestampLTZ))
	switch {
	case w.Zone == "":
		return c.show(from), c.endOf(last), last
	case w.HasElapsedSteps():
		return day(from), c.endOf(last), last
	}
	return day(from), day(to), last
}

// LocalTimings adapts the timings of window_start, window_end and window_time to the window's time
// zone. The caller passes those that they would have in UTC. If the zone has one fixed offset, the
// first two only move by that offset. Otherwise they are marked as Local.
func (w *Window) LocalTimings(start, end, last *Timing) {
	c := w.Clocks
	if c == nil {
		return
	}
	// The ends lie on a grid of elapsed time, as if each step were a tumbling window.
	if w.HasElapsedSteps() {
		steps := &Window{Size: w.Every, Every: w.Every, Offset: (w.Offset - c.Offsets.Lower) % w.Every}
		end.Window, last.Window = steps, steps
	}
	if w.Zone != "" && !last.IsExact() { // a day may have more than 24 hours
		last.Lag.Lower -= c.Offsets.Width()
	}
	for _, t := range []*Timing{start, end} {
		if c.Offsets.Width() == 0 {
			*t = t.Moved(c.Offsets.Lower)
		} else {
			t.Local = c
			// The start of a CUMULATE or a SESSION does not determine its end, and so counts as a
			// plain timestamp.
			if t.Window == nil {
				*t = t.ByValue()
			}
		}
	}
}

// RepeatedBounds reports which local bounds two windows share when the clocks go back.
func (w *Window) RepeatedBounds() (start, end bool) {
	if w.Clocks == nil || w.Clocks.Offsets.Width() == 0 {
		return false, false
	}
	return w.Zone == "", w.Zone == "" || w.HasElapsedSteps()
}

// KeepChanging reports whether the clocks still change in lastZoneYear. It is false for a zone that
// has given up daylight saving time.
func (c *ZoneClocks) KeepChanging() bool {
	return slices.ContainsFunc(c.jumps, func(jump Span) bool {
		return jump.Width() > 0 && time.UnixMilli(jump.Lower).UTC().Year() == lastZoneYear
	})
}

// KeepGrid reports whether the clocks only ever change by whole periods.
func (c *ZoneClocks) KeepGrid(period int64) bool {
	return !slices.ContainsFunc(c.jumps, func(jump Span) bool { return jump.Width()%period != 0 })
}

// JumpOver reports whether a change of the clocks skips or repeats a local time of day, given in
// milliseconds after midnight. A change from 02:00 to 03:00 does that to 02:30, but to neither of
// its own ends.
func (c *ZoneClocks) JumpOver(timeOfDay int64) bool {
	return slices.ContainsFunc(c.jumps, func(jump Span) bool {
		return (jump.Lower-timeOfDay%types.Day)%types.Day+jump.Width() > types.Day
	})
}

// endOf returns the local end of a window of elapsed time. If the clocks change exactly at the
// end, the result uses the UTC offset from before the change.
func (c *ZoneClocks) endOf(windowTime *expr.Expr) *expr.Expr {
	return expr.Later(c.Zone.ToLocal(windowTime), 1)
}

// show returns the local time of a bound that has been computed in UTC.
func (c *ZoneClocks) show(bound *expr.Expr) *expr.Expr {
	return expr.New(expr.Call, "TO_LOCAL", bound.Type, bound, c.Zone.Literal())
}

// lastInstant is FROM_LOCAL, except that it gives the second occurrence of a repeated time.
func (c *ZoneClocks) lastInstant(local *expr.Expr) *expr.Expr {
	first, jump := c.Zone.FromLocal(local), c.Offsets.Width()
	return expr.New(expr.Call, "GREATEST", first.Type, first, expr.Later(c.Zone.FromLocal(expr.Later(local, jump)), -jump))
}

// ClocksOf returns the rules of a zone.
func ClocksOf(z expr.Zone) *ZoneClocks {
	rules, _ := zone.Load(string(z)) // connector.ParseSession has checked the name
	offsetAt := func(t time.Time) int64 { _, seconds := t.Zone(); return int64(seconds) * 1000 }
	t := time.Date(firstZoneYear, 1, 1, 0, 0, 0, 0, rules)
	c := &ZoneClocks{Zone: z, Offsets: Span{offsetAt(t), offsetAt(t)}}
	for {
		_, next := t.ZoneBounds()
		if next.IsZero() || next.Year() > lastZoneYear {
			return c
		}
		// On the last day of a leap year, ZoneBounds can return an end that is not after t. The loop
		// would then never advance.
		if !next.After(t) {
			next = t.Add(time.Hour)
		}
		low, high := min(offsetAt(t), offsetAt(next)), max(offsetAt(t), offsetAt(next))
		c.Offsets = Span{min(c.Offsets.Lower, low), max(c.Offsets.Upper, high)}
		c.jumps, t = append(c.jumps, Span{next.UnixMilli() + low, next.UnixMilli() + high}), next
	}
}
