package window

import (
	"encoding/binary"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/tables"
	"github.com/weirstream/weir/topology/step"
)

// cumulative is the handler of windows that share their start and grow in steps, such as a daily
// total that is emitted every hour. It emits a row only when a window closes.
//
// The windows with one start form a period, here the day. A record changes the pane of its step.
// The timer of that pane moves it into the period's running total. The timer of a window emits the
// total. A step thus costs one merge, however many steps precede it.
//
// The total is stored like a pane. Its range of windows begins at stepZero, the number before the
// period's first window, so no real pane has the same name.
//
// The embedded store has one current pane, h.pane, whose state key is h.key. choose selects it, and
// cell, merge and remove act on it. merge hands its cell to the contents for the next emitted row.
type cumulative struct {
	*fixed
	// closed is the pane that is being moved, and closedCell is a copy of its cell. Both are kept here
	// because the pane is deleted, and the total becomes the current pane, before the move.
	closed     Pane
	closedCell []byte
}

// Timer implements keyed.Handler. The timer of a pane moves that pane into the total. The timer of
// a window emits the total and sets the timer of the next window. The last window of a period
// removes the total instead. The state is updated first, so it is right even if the row cannot be
// made.
func (h *cumulative) Timer(c *keyed.Call, tag []byte) (err error) {
	if len(tag) <= numberSize {
		return errCorrupt
	}
	window, last := readSteps(tag)
	if tag[numberSize] == paneTimer {
		return h.closeStep(c, window, last)
	}
	h.choose(c, stepZero(window), last)
	if window == last {
		err = h.remove(true) // true merges the total into the row before it is deleted
	} else if err = h.merge(); err == nil {
		err = h.setStepTimer(c, window+1, last)
	}
	if err != nil {
		return err
	}
	return h.emitWindow(c, window)
}

// readSteps reads the tag of a pane's or a window's timer; see paneTimer. It returns the window of
// the timer and the last window of its period. Here both kinds of tags end with the distance
// between the two.
func readSteps(tag []byte) (window, last int64) {
	further, _ := binary.Uvarint(tag[numberSize+1:]) // if it is corrupt, the lookup of the pane fails later
	window = record.ReadTime(tag)
	return window, window + int64(further)
}

func (h *cumulative) setStepTimer(c *keyed.Call, window, last int64) error {
	h.buf = binary.AppendUvarint(append(record.AppendTime(h.buf[:0], window), windowTimer), uint64(last-window))
	return c.SetTimer(h.grid.end(window)-1, h.buf)
}

// closeStep moves the pane of a step into the total. The first pane starts the timers of the windows.
func (h *cumulative) closeStep(c *keyed.Call, window, last int64) error {
	h.choose(c, window, last)
	cell, err := h.cell()
	if err != nil {
		return err
	}
	h.closed, h.closedCell = h.pane, append(h.closedCell[:0], cell...)
	if err := h.cells.Delete(c.Group, h.key); err != nil {
		return step.Fatal(err)
	}
	h.choose(c, stepZero(window), last)
	total, found, err := h.cells.Upsert(c.Group, h.key, h.emptySize)
	if err != nil {
		return step.Fatal(err)
	}
	replacement, err := h.contents.Move(&h.pane, total, &h.closed, h.closedCell)
	if err == nil && replacement != nil {
		err = h.cells.Put(c.Group, h.key, replacement)
	}
	// If the total existed, the timer of the window is already set. Fatal returns nil for nil.
	if err != nil || found {
		return step.Fatal(err)
	}
	return h.setStepTimer(c, window, last)
}

// AheadOfTimers implements keyed.TimerPrefetcher. It prefetches the running total for each timer,
// besides the panes that fixed prefetches.
func (h *cumulative) AheadOfTimers(timers []record.Record, keys *tables.Keys) {
	for i := range timers {
		if t := &timers[i]; len(t.Value) > numberSize {
			window, last := readSteps(t.Value)
			h.choose(&keyed.Call{Key: t.Key, Group: t.Group}, stepZero(window), last)
			keys.Add(t.Group, h.key)
		}
	}
	h.fixed.AheadOfTimers(timers, keys)
}
