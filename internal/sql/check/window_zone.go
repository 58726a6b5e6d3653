package check

import (
	"slices"
	"time"

	"github.com/weirstream/weir/internal/formats/zone"
	"github.com/weirstream/weir/internal/sql/syntax"
	"github.com/weirstream/weir/internal/sql/types"
)

// A window on a TIMESTAMP_LTZ has its bounds on the clocks of the session's zone. If no change of the
// clocks moves its grid, it is a window of elapsed time with an offset. Otherwise it must consist of
// whole days, and follows the calendar of Window.Zone.

// The rules of these years decide between the two forms. Stored state depends on that decision, so the
// years must not change.
const firstZoneYear, lastZoneYear = 2012, 2040

// zoneClocks has the rules of a zone from firstZoneYear to lastZoneYear, in milliseconds.
type zoneClocks struct {
	zone sessionZone
	// offsets tells how far the clocks are ahead of UTC.
	offsets Span
	// jumps has the local times before and after each change, the earlier one first.
	jumps []Span
}

func clocksOf(z sessionZone) *zoneClocks {
	rules, _ := zone.Load(string(z)) // connector.ParseSession has checked the name
	offsetAt := func(t time.Time) int64 { _, seconds := t.Zone(); return int64(seconds) * 1000 }
	t := time.Date(firstZoneYear, 1, 1, 0, 0, 0, 0, rules)
	c := &zoneClocks{zone: z, offsets: Span{offsetAt(t), offsetAt(t)}}
	for {
		_, next := t.ZoneBounds()
		if next.IsZero() || next.Year() > lastZoneYear {
			return c
		}
		if !next.After(t) { // ZoneBounds does this on the last day of a leap year
			next = t.Add(time.Hour)
		}
		low, high := min(offsetAt(t), offsetAt(next)), max(offsetAt(t), offsetAt(next))
		c.offsets = Span{min(c.offsets.Lower, low), max(c.offsets.Upper, high)}
		c.jumps, t = append(c.jumps, Span{next.UnixMilli() + low, next.UnixMilli() + high}), next
	}
}

// keepGrid reports whether the clocks only ever change by whole periods.
func (c *zoneClocks) keepGrid(period int64) bool {
	return !slices.ContainsFunc(c.jumps, func(jump Span) bool { return jump.width()%period != 0 })
}

// jumpOver reports whether a change of the clocks passes over a time of the day.
func (c *zoneClocks) jumpOver(timeOfDay int64) bool {
	return slices.ContainsFunc(c.jumps, func(jump Span) bool {
		return (jump.Lower-timeOfDay%types.Day)%types.Day+jump.width() > types.Day
	})
}

// endOf returns the local end of a window of elapsed time. If the clocks change at that instant, it is
// the time before the change.
func (c *zoneClocks) endOf(windowTime *Expr) *Expr { return later(c.zone.toLocal(windowTime), 1) }

// show returns the local time of a bound that has been computed in UTC.
func (c *zoneClocks) show(bound *Expr) *Expr {
	return newExpr(Call, "TO_LOCAL", bound.Type, bound, c.zone.literal())
}

// lastInstant is FROM_LOCAL, except that it gives the second occurrence of a repeated time.
func (c *zoneClocks) lastInstant(local *Expr) *Expr {
	first, jump := c.zone.fromLocal(local), c.offsets.width()
	return newExpr(Call, "GREATEST", first.Type, first, later(c.zone.fromLocal(later(local, jump)), -jump))
}

// period returns the distance between the starts of fixed windows.
func (w *Window) period() int64 {
	if w.Cumulates() {
		return w.Size
	}
	return w.Every
}

// VerbOffset returns Offset for a pipeline file. There the weeks of a zone start on Monday, while SQL
// counts all windows from 1970-01-01, a Thursday.
func (w *Window) VerbOffset() int64 {
	if w.Zone != "" && w.period()%(7*types.Day) == 0 {
		return w.Offset - 4*types.Day
	}
	return w.Offset
}

// hasElapsedSteps reports whether w is a CUMULATE that divides days of the calendar.
func (w *Window) hasElapsedSteps() bool { return w.Zone != "" && w.Every%types.Day != 0 }

// align moves a measured window into the session's zone, and reports whether that is possible.
func align(w *Window, b *binder, at syntax.Pos) bool {
	if !b.zone.shifts(w.of) {
		return true
	}
	w.clocks = clocksOf(b.zone)
	switch c := w.clocks; {
	case w.Gap > 0:
	case c.keepGrid(w.period()):
		w.Offset = (w.Offset - c.offsets.Lower) % w.period()
	case w.Size%types.Day != 0, w.period()%types.Day != 0, w.Every%types.Day != 0 && !c.keepGrid(w.Every):
		b.Unsupported(at, "a window that a change of the clocks in "+string(c.zone)+" would shift",
			"use whole days, intervals that divide the change, such as 30 minutes, or the time zone UTC")
		return false
	case c.jumpOver(w.Offset):
		b.Unsupported(at, "a window that starts at a time which "+string(c.zone)+" skips or repeats", "choose another offset")
		return false
	default:
		w.Zone, w.of = string(c.zone), c.zone.toLocal(w.of)
	}
	return true
}

// setBounds takes the bounds as they follow from w.of and w.Offset.
func (w *Window) setBounds(start, end *Expr) {
	if w.Zone != "" {
		w.start, w.end, w.time = start, end, later(w.clocks.zone.fromLocal(end), -1)
	} else {
		w.start, w.end, w.time = w.fromInstants(start, end)
	}
}

// fromInstants returns the three columns of the window between two values of event time.
func (w *Window) fromInstants(from, to *Expr) (start, end, last *Expr) {
	c := w.clocks
	if c == nil {
		return from, to, cast(later(to, -1), types.Of(w.of.Type.Kind))
	}
	day := func(bound *Expr) *Expr { // the clocks may have skipped its first hour
		return newExpr(Call, "WINDOW_START", bound.Type, c.show(bound), intLiteral(int64(types.Day)), intLiteral(w.Offset))
	}
	last = cast(later(to, -1), types.Of(types.TimestampLTZ))
	switch {
	case w.Zone == "":
		return c.show(from), c.endOf(last), last
	case w.hasElapsedSteps():
		return day(from), c.endOf(last), last
	}
	return day(from), day(to), last
}

// localTimings adapts the timings that window_start, window_end and window_time would have in UTC.
func (w *Window) localTimings(start, end, last *timing) {
	c := w.clocks
	if c == nil {
		return
	}
	if w.hasElapsedSteps() {
		steps := &Window{Size: w.Every, Every: w.Every, Offset: (w.Offset - c.offsets.Lower) % w.Every}
		end.window, last.window = steps, steps
	}
	if w.Zone != "" && !last.isExact() { // a day may have more than 24 hours
		last.lag.Lower -= c.offsets.width()
	}
	for _, t := range []*timing{start, end} {
		if c.offsets.width() == 0 {
			*t = t.moved(c.offsets.Lower)
		} else {
			t.local = c
			if t.window == nil {
				*t = t.byValue()
			}
		}
	}
}
