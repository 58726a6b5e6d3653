package windows

import (
	"github.com/weirstream/weir/sql/bind"
	"github.com/weirstream/weir/sql/eventtime"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/function"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// cumulate completes the CUMULATE window w with the intervals of its call. millis has the step, the
// size and an optional offset, in milliseconds. It returns nil after an error.
func cumulate(b *bind.Binder, w *eventtime.Window, at syntax.Pos, millis []int64) *eventtime.Window {
	if !w.Measure(millis) || w.Size%w.Every != 0 {
		b.Errorf(at, "expected CUMULATE(t, time, step, size [, offset]), with a size of 1 to %d whole steps",
			function.MaxHops)
		return nil
	}
	if len(millis) > 2 {
		w.Offset = millis[2] % w.Size
	}
	if !align(b, w, at) {
		return nil
	}
	start := periodOf(b, w, at, w.Of)
	w.StartAt(start)
	if w.NeedsGroup() {
		// A row is in several windows with the same start, so the end is a placeholder that has no
		// value before GROUP BY. The trait ReadsHop marks it as such.
		end := expr.New(expr.Call, "CUMULATE_END", start.Type, start)
		end.Traits |= expr.ReadsHop
		w.SetBounds(start, end)
	}
	return w
}

// periodOf returns the common start of the windows that contain a time.
func periodOf(b *bind.Binder, w *eventtime.Window, at syntax.Pos, time *expr.Expr) *expr.Expr {
	return b.Apply(at, "WINDOW_START", time, expr.IntLiteral(w.Size), expr.IntLiteral(w.Offset))
}

// eachStep returns an UNNEST that copies a record once for each CUMULATE window that contains it.
// Each copy has the end of its window, and eachStep changes the bounds of w to be computed from
// that end.
func eachStep(b *bind.Binder, w *eventtime.Window, at syntax.Pos) *relation.Unnest {
	ends := b.Apply(at, "CUMULATE_ENDS", w.Of, expr.IntLiteral(w.Size), expr.IntLiteral(w.Offset),
		expr.IntLiteral(w.Every))
	end := expr.New(expr.Field, expr.ElementField, w.Start.Type)
	// The end is exclusive and may be the start of the next period, so use the millisecond before
	// it.
	w.SetBounds(periodOf(b, w, at, expr.Later(end, -1)), end)
	return &relation.Unnest{Alias: "windows", Collection: ends}
}
