package eventtime

import (
	"slices"

	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/function"
	"github.com/weirstream/weir/sql/syntax"
)

// Window describes a call of TUMBLE, HOP, CUMULATE or SESSION.
type Window struct {
	// These are milliseconds. A window lasts for Size, and one ends after each Every, which is the
	// slide of HOP or the step of CUMULATE. Offset shifts all windows. Only a SESSION has a Gap.
	Size, Every, Offset, Gap int64
	// Zone names a time zone if the windows consist of its calendar days, and is otherwise empty.
	Zone string

	// Kind is TUMBLE, HOP, CUMULATE or SESSION.
	Kind string
	// Of is the time from which the bounds are computed. It is a local time if Zone is set.
	Of *expr.Expr
	// By is the time argument as the script has it, and Timing is its distance from the event time.
	By     *expr.Expr
	Timing Timing
	Call   *syntax.Window
	// Clocks is set if the bounds are local times; see zone.go.
	Clocks *ZoneClocks
	// Start, End and Time stand for the columns window_start, window_end and window_time.
	Start, End, Time *expr.Expr
	// Partition has PARTITION BY of a SESSION in FROM.
	Partition []*expr.Expr
	// OverTable is true for a window over changing rows. A later GROUP BY on the bounds of such a
	// window always gives a stream, and not a table.
	OverTable bool
}

// Measure sets the durations of w from the interval arguments of the call, and reports whether they
// are valid. millis has those arguments in their SQL order: the gap for SESSION, the size for
// TUMBLE, and the slide or the step and then the size for HOP and CUMULATE. All but SESSION may end
// with an offset.
func (w *Window) Measure(millis []int64) bool {
	switch w.Kind {
	case "SESSION":
		w.Gap = millis[0]
		return len(millis) == 1 && w.Gap > 0
	case "TUMBLE":
		millis = slices.Insert(millis, 0, millis[0])
	}
	if len(millis) == 2 {
		millis = append(millis, 0)
	}
	// A valid call has the slide, the size and the offset here. The windows must leave no gaps
	// between them, and a record may fall into at most MaxHops of them.
	if len(millis) != 3 || millis[0] <= 0 || millis[1] < millis[0] || millis[1] > millis[0]*function.MaxHops {
		return false
	}
	w.Every, w.Size, w.Offset = millis[0], millis[1], millis[2]%millis[0]
	return true
}

// NeedsGroup reports whether the window of a record cannot be computed from that record alone. A
// session depends on other records, and overlapping windows give a record several.
func (w *Window) NeedsGroup() bool { return w.Gap > 0 || w.Every != w.Size }

// StartAt sets the bounds of w from its start.
func (w *Window) StartAt(start *expr.Expr) {
	end := expr.Later(start, w.Size)
	// The end of a session cannot be computed from its start. SESSION_END is a placeholder that equals
	// no expression which a query could compute from the start.
	if w.Gap > 0 {
		end = expr.New(expr.Call, "SESSION_END", start.Type, start)
	}
	w.SetBounds(start, end)
}

// Cumulates reports whether w is a CUMULATE, whose step is Every.
func (w *Window) Cumulates() bool { return w.Kind == "CUMULATE" }

// OnlyGroups reports whether the bounds of w have no value without GROUP BY. w may be nil.
func (w *Window) OnlyGroups() bool { return w != nil && (w.Gap > 0 || w.HasElapsedSteps()) }

// Bound returns the expression for a call such as TUMBLE_START or HOP_ROWTIME. name is the last
// word of that function, as syntax.WindowCall returns it.
func (w *Window) Bound(name string) *expr.Expr {
	return map[string]*expr.Expr{"START": w.Start, "END": w.End, "ROWTIME": w.Time, "PROCTIME": expr.ProcTime()}[name]
}
