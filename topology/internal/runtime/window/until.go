package window

import (
	"fmt"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/tables"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

// With the option until, each record computes the end of its own window, such as the closing time
// of an auction. The records of a key with the same end share a window. This file runs that as
// tumbling windows of one millisecond, and adds each record to the window of the last millisecond
// before its end.

// eachMillisecond has a window for every possible end.
func eachMillisecond() Spec { return Spec{Size: 1, Every: 1} }

// Deadlines checks the input of an operator for NewUntil, and returns the Spec of the
// one-millisecond windows in which it keeps its state.
func Deadlines(c *verb.Compiler, arg verb.Arg) Spec {
	checkInput(c, arg)
	return eachMillisecond()
}

// NewUntil returns the window operator for records that name the end of their window themselves.
func NewUntil(ctx *verb.Context, end verb.Expression, contents Contents) (verb.Operator, error) {
	s, err := openStore(ctx, contents)
	if err != nil {
		return nil, err
	}
	windows, err := newFixed(s, Options{Spec: eachMillisecond()})
	if err != nil {
		return nil, err
	}
	// NewValues declares that no result is a copy of an input record, so queued records need not keep
	// their internal headers.
	return keyed.New(ctx, keyed.Options{NewValues: true}, &until{windows: windows, end: ctx.Program(end)})
}

// until is the handler that adds a record to the last millisecond before a computed end.
type until struct {
	windows *fixed
	end     *expression.Program
}

// Record implements keyed.Handler. The computed end must be an integer within the range of event
// times. A record whose end has already passed is late.
func (h *until) Record(c *keyed.Call, r *record.Record) error {
	if r.Value == nil {
		return nil
	}
	frame := h.windows.ctx.Frame
	frame.Load(r)
	end, err := h.end.Eval(frame)
	if err != nil {
		return fmt.Errorf("until %s: %w", h.end.Source(), err)
	}
	if end.Kind() != row.IsInt || end.Int() < -record.MaxTime || end.Int() > record.MaxTime {
		return fmt.Errorf("until %s is not a time, expected an integer of epoch milliseconds", h.end.Source())
	}
	// store.admit reports a window as partial if it may have had records from before the start of a
	// source; see cutoff.go. These windows have no known start, so it takes longestWait, the greatest
	// distance from a record to its end, as their length.
	h.windows.longestWait = max(h.windows.longestWait, end.Int()-1-r.Timestamp)
	return h.windows.addToOpen(c, r, h.windows.grid.windowsOf(end.Int()-1))
}

// Timer implements keyed.Handler.
func (h *until) Timer(c *keyed.Call, tag []byte) error { return h.windows.Timer(c, tag) }

// AheadOfTimers implements keyed.TimerPrefetcher.
func (h *until) AheadOfTimers(timers []record.Record, keys *tables.Keys) {
	h.windows.AheadOfTimers(timers, keys)
}
