package check

import (
	"github.com/weirstream/weir/internal/sql/function"
	"github.com/weirstream/weir/internal/sql/syntax"
)

// Cumulates reports whether w is a CUMULATE, whose step is Every.
func (w *Window) Cumulates() bool { return w.kind == "CUMULATE" }

// cumulate completes w with the intervals of its call. It returns nil after an error.
func cumulate(w *Window, b *binder, at syntax.Pos, millis []int64) *Window {
	if !w.measure(millis) || w.Size%w.Every != 0 {
		b.Errorf(at, "expected CUMULATE(t, time, step, size [, offset]), with a size of 1 to %d whole steps",
			function.MaxHops)
		return nil
	}
	if len(millis) > 2 {
		w.Offset = millis[2] % w.Size
	}
	if !align(w, b, at) {
		return nil
	}
	start := periodOf(w, b, at, w.of)
	w.startAt(start)
	if w.needsGroup() {
		end := newExpr(Call, "CUMULATE_END", start.Type, start) // only GROUP BY can give its value
		end.traits |= readsHop
		w.setBounds(start, end)
	}
	return w
}

// periodOf returns the common start of the windows that contain a time.
func periodOf(w *Window, b *binder, at syntax.Pos, time *Expr) *Expr {
	return b.apply(at, "WINDOW_START", time, intLiteral(w.Size), intLiteral(w.Offset))
}

// eachStep returns what copies a record into each of its windows, and makes the bounds read the copy.
func eachStep(w *Window, b *binder, at syntax.Pos) *Unnest {
	ends := b.apply(at, "CUMULATE_ENDS", w.of, intLiteral(w.Size), intLiteral(w.Offset), intLiteral(w.Every))
	end := newExpr(Field, ElementField, w.start.Type)
	w.setBounds(periodOf(w, b, at, later(end, -1)), end)
	return &Unnest{Alias: "windows", collection: ends}
}
