package windows

import (
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/bind"
	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/check/joins"
	"github.com/weirstream/weir/sql/eventtime"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/function"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// A window is written in FROM, as in TABLE(TUMBLE(...)), or in GROUP BY. InFrom and InGroupBy check
// the two spellings. The window then runs in one of three ways.
//
// Usually the aggregate of the query computes it, and this file only adds the bounds as columns. If
// the query needs the individual rows of a hopping window, each with its bounds, an UNNEST copies
// each row into its windows. For the individual rows of a session, and over rows that change, a
// step stores the rows until their window closes; see rows.go.

// windowOf checks the time and the intervals of a window. It returns nil after an error. For a
// window on PROCTIME() over a stream, it may replace in.Relation by a copy that goes by Kafka
// timestamps. Where that is not possible, followRecordTime must have run first, to turn PROCTIME()
// into an ordinary time.
func windowOf(b *clause.Builder, call *syntax.Window, in *clause.Input) *eventtime.Window {
	by := b.Bind(in.Names, call.Time)
	w := &eventtime.Window{Kind: call.Kind, Call: call, Of: by, By: by, Timing: eventtime.Exactly(0)}
	switch {
	// In batch mode, a window on a time without a known timing can wait for the end of the input.
	case needsNoWatermark(b, w, in):
		w.Timing = eventtime.Timing{}
		return measure(b, w, in)
	case in.Updating:
		w.Timing = rowTime(b, by, in)
	case !relation.IsProcTime(by, in.Names.Columns):
		w.Timing = b.BoundedTime(by, in.Relation, slices.Concat(in.Names.Columns, in.Times)).ByValue()
	case !useKafkaTime(b, by.Pos, in):
		return nil
	}
	if !w.Timing.Known {
		return nil
	}

	return measure(b, w, in)
}

// measure completes w with the intervals and the partition of its call. It returns nil after an error.
func measure(b *clause.Builder, w *eventtime.Window, in *clause.Input) *eventtime.Window {
	call := w.Call
	var millis []int64
	for _, interval := range call.Intervals {
		n, ok := expr.MillisOf(b.Bind(clause.NewScope("", nil), interval))
		if !ok || n > expr.MaxShift {
			b.Errorf(interval.Pos, "expected a literal such as INTERVAL '10' MINUTE, with a unit from MILLISECOND to WEEK")
			return nil
		}
		millis = append(millis, n)
	}
	if w.Cumulates() {
		return cumulate(b.Binder, w, call.Pos, millis)
	}
	if !w.Measure(millis) {
		b.Errorf(call.Pos, "expected TUMBLE(t, time, size [, offset]), HOP(t, time, slide, size [, offset]) "+
			"or SESSION(t, time, gap), with 0 < slide <= size <= %d * slide", function.MaxHops)
		return nil
	}
	if !align(b.Binder, w, call.Pos) {
		return nil
	}
	for _, e := range call.Partition {
		w.Partition = append(w.Partition, b.Bind(in.Names, e))
	}
	start := b.Apply(call.Pos, "WINDOW_START", w.Of, expr.IntLiteral(w.Every), expr.IntLiteral(w.Offset))
	// A row alone does not determine these bounds, so they have no value before GROUP BY. ReadsHop
	// marks each expression that reads them, so that the checker can detect such an early use.
	if w.NeedsGroup() {
		start.Traits |= expr.ReadsHop
	}
	w.StartAt(start)
	return w
}

// InFrom applies a window function in FROM. It returns nil after an error.
func InFrom(b *clause.Builder, q clause.Context, call *syntax.Window, in *clause.Input) *clause.Input {
	followRecordTime(b, q, call, in)
	w := windowOf(b, call, in)
	if w == nil {
		return nil
	}

	warnOfNullTimes(b, q, w, in)
	// No aggregate of this query can compute the window if the rows change, if they have no event
	// time, or if a join needs the single rows of a session.
	if in.Updating || !w.Timing.Known || w.Gap > 0 && q.Joined {
		return windowRows(b, q, w, in, nil)
	}
	return windowedStream(b, q, w, in)
}

// windowedStream applies a window in FROM to a stream whose rows need not wait for their window. It
// either copies each row into its windows, or leaves the window to the GROUP BY that follows.
func windowedStream(b *clause.Builder, q clause.Context, w *eventtime.Window, in *clause.Input) *clause.Input {
	call := w.Call
	// The query needs each row with its bounds if it joins the rows or has no GROUP BY. A query
	// with GROUP BY needs that too if it reads the bounds of a row before grouping. Its first check
	// then fails and notes the window in Forms.Expanded, and Forms.Take is true in the second
	// check; see clause.StreamForms.
	perRow := !w.OnlyGroups() && (q.Joined || !q.Grouped || b.Forms.Expanded[call] && b.Forms.Take())
	switch {
	case w.OnlyGroups() && q.Joined:
		b.RefuseUngrouped(call.Pos, w)
	case perRow && (w.NeedsGroup() || w.Timing.Nullable): // a null has no window
		copies := eachWindow(b.Binder, w)
		return joins.Expand(b, q, in, copies, relation.WindowColumns(w, false))
	default:
		// A row with a null time is in no window. It needs a filter, because the query may group by
		// other keys than the window's bounds, and would then count the row.
		if w.Timing.Nullable && !w.NeedsGroup() {
			in.Condition = b.IsNotNull(w.By)
		}
		if w.Gap > 0 {
			plain := *in
			in.SessionRows = func() *clause.Input { return windowRows(b, q, w, &plain, nil) }
		}
		in.Window, in.Names = w, clause.ScopeOf(slices.Concat(in.Names.Columns, relation.WindowColumns(w, false)))
		return in
	}
	return nil
}

// eachWindow returns an UNNEST step that emits one copy of a record for each of its windows. It
// changes w to take the bounds from the element that the UNNEST adds to each copy.
func eachWindow(b *bind.Binder, w *eventtime.Window) *relation.Unnest {
	at := w.Call.Pos
	if w.Cumulates() && w.NeedsGroup() {
		return eachStep(b, w, at)
	}

	starts := b.Apply(at, "HOP_STARTS", w.Of, expr.IntLiteral(w.Every), expr.IntLiteral(w.Offset), expr.IntLiteral(w.Size))
	w.StartAt(expr.New(expr.Field, expr.ElementField, w.Start.Type))
	return &relation.Unnest{Alias: "windows", Collection: starts}
}

// InGroupBy checks a window in GROUP BY, if there is one, and reports whether it is valid.
func InGroupBy(b *clause.Builder, q clause.Context, in *clause.Input, s *syntax.Select) bool {
	for _, e := range s.GroupBy {
		call, bound := syntax.WindowCall(e)
		if call == nil || bound != "" {
			continue
		}
		// Closed is set in place of Window if a step has already assigned the rows to their windows.
		if in.Window != nil || in.Closed != nil {
			b.Errorf(e.Pos, "the query has a window already; put one of them into a subquery")
			return false
		}
		followRecordTime(b, q, call, in)
		if in.Window = windowOf(b, call, in); in.Window == nil {
			return false
		}
		warnOfNullTimes(b, clause.Context{Where: in.Where}, in.Window, in)
		in.Names.Bound = func(call *syntax.Window, bound string) *expr.Expr { return boundOf(b, in, call, bound) }
	}
	// Over a stream with event time, the aggregate computes the window. For other inputs,
	// groupTable first adds a step that gives each row its bounds.
	return in.Window == nil || !in.Updating && in.Window.Timing.Known || groupTable(b, q, in, s)
}

// boundOf checks a call such as TUMBLE_START, which must repeat the arguments of the window in
// GROUP BY. bound is the end of the function's name, such as START.
func boundOf(b *clause.Builder, in *clause.Input, call *syntax.Window, bound string) *expr.Expr {
	switch w := windowOf(b, call, in); {
	case w == nil:
		return expr.Invalid()
	case w.Kind != in.Window.Kind || w.Gap != in.Window.Gap || w.End.Text != in.Window.End.Text:
		return b.Fail(call.Pos, "this is not the window of GROUP BY; repeat its arguments")
	default:
		return w.Bound(bound)
	}
}

// align adapts a window over a TIMESTAMP_LTZ to the session's time zone, and reports whether that
// is possible. The intervals of w must be set.
//
// If every clock change of the zone, such as for daylight saving time, is a multiple of the
// window's period, a fixed offset is enough. That holds for hourly windows and a change of one
// hour. Otherwise the windows must consist of whole days, and follow the calendar of the zone.
func align(b *bind.Binder, w *eventtime.Window, at syntax.Pos) bool {
	if !b.Zone.Shifts(w.Of) {
		return true
	}
	w.Clocks = eventtime.ClocksOf(b.Zone)
	switch c := w.Clocks; {
	case w.Gap > 0:
	// The zone's offsets from UTC differ only by whole periods, so any of them gives the same windows.
	case c.KeepGrid(w.Period()):
		w.Offset = (w.Offset - c.Offsets.Lower) % w.Period()
	case w.Size%types.Day != 0, w.Period()%types.Day != 0, w.Every%types.Day != 0 && !c.KeepGrid(w.Every):
		b.Unsupported(at, "a window that a change of the clocks in "+string(c.Zone)+" would shift",
			"use whole days, intervals that divide the change, such as 30 minutes, or the time zone UTC")
		return false
	case c.JumpOver(w.Offset):
		b.Unsupported(at, "a window that starts at a time which "+string(c.Zone)+" skips or repeats", "choose another offset")
		return false
	default:
		w.Zone, w.Of = string(c.Zone), c.Zone.ToLocal(w.Of)
	}
	return true
}
