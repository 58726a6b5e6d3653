package windowrows

import (
	"fmt"

	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/change"
	"github.com/weirstream/weir/topology/internal/runtime/eventtime"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/window"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// operator wraps the keyed.Operator that runs the handler. A result has the time of its window, but
// is emitted State.Wait later. So operator holds its output watermark back by State.Wait.
type operator struct {
	*keyed.Operator
	handler *handler
}

// Advance implements verb.Timed. It notes how far the windows have closed, and lowers the output
// watermark by State.Wait. The special watermarks are passed on unchanged: those up to
// record.Beginning+1, which precede all event times, and record.EndOfTime.
func (o *operator) Advance(w record.Watermark, b *record.Batch) (verb.Progress, error) {
	p, err := o.Operator.Advance(w, b)
	// While the output watermark is before all event times, rows of a backfill may still wait in the
	// queue, so no window counts as closed yet.
	if p.Watermark.Time >= record.MinTime {
		h := o.handler
		h.progress.reached = max(h.progress.reached, min(w.Time, record.MaxTime)-h.Wait)
	}
	if t := p.Watermark.Time; t > record.Beginning+1 && t < record.EndOfTime {
		p.Watermark.Time -= o.handler.Wait
	}
	// The front (record.Front) accompanies the watermark, and steps with a TTL use it to tell how far
	// time has got. Tell them that the open windows may still emit results at the lowered watermark.
	p.Watermark.Front = p.Watermark.Front.Pending(p.Watermark.Time)
	return p, err
}

// Barrier implements verb.Operator.
func (o *operator) Barrier(n record.CheckpointID, b *record.Batch) (more bool, err error) {
	if err := o.handler.progress.store(); err != nil {
		return false, err
	}
	return o.Operator.Barrier(n, b)
}

// CatchesUpAtStop is an optional method that the subtask tests for (task/settle.go). It makes a
// stopping job first emit the windows that are due. Without it, the last checkpoint could catch a
// window with only some of its rows emitted. An edit after which the operator starts empty would
// then be refused; see State.Emptying.
func (*operator) CatchesUpAtStop() bool { return true }

// handler applies the changes of the table to the stored rows, and emits the rows of each window
// that closes.
type handler struct {
	*State
	ctx *verb.Context
	// time computes the time of a row, which decides its windows.
	time    *expression.Program
	rows    rows
	windows windows
	limit   window.SessionLimit
	// results adds window_start and window_end to a row.
	results  window.Bounder
	progress *progressStore
	// loaded is the record in ctx.Frame.
	loaded record.Record
}

// newOperator opens the state tables of h, and returns the operator that calls h with the changes
// and timers in the order of their due times.
func newOperator(h *handler) (verb.Operator, error) {
	table, err := h.ctx.Table(rowsTable)
	if err != nil {
		return nil, err
	}
	h.rows.tree = btree.New(table)

	if h.windows, err = h.openWindows(); err != nil {
		return nil, err
	}

	if h.progress, err = openProgress(h.ctx); err != nil {
		return nil, err
	}

	// Each result is a new record, so the queue need not store the internal headers of the changes.
	// NewValues lets it drop them.
	ordered, err := keyed.New(h.ctx, keyed.Options{Ordered: true, NewValues: true}, h)
	return &operator{Operator: ordered, handler: h}, err
}

func (h *handler) openWindows() (windows, error) {
	if !h.Window.Sessions() {
		grid, err := window.NewGrid(h.Window)
		return fixed{h, grid}, err
	}

	table, err := h.ctx.Table(sessionsTable)
	if err != nil {
		return nil, err
	}
	return &sessions{handler: h, open: btree.New(table)}, nil
}

// now returns the time up to which windows have closed during the call c. That is c.Time minus
// State.Wait. A window that had closed before the last edit stays closed, so the result is at least
// progress.sealed (refill.go). A preloaded row, which is part of the table's initial content, is
// due before all event times. Its call counts as one at record.MinTime.
func (h *handler) now(c *keyed.Call) int64 {
	return max(max(c.Time, record.MinTime)-h.Wait, h.progress.sealed)
}

// closeAfter sets the timer that closes a window. The parameter last is the timestamp of the
// window's results: End-1 for a fixed window, and End for a session.
func (h *handler) closeAfter(c *keyed.Call, last int64) error {
	return step.Fatal(c.SetTimer(last+h.Wait, nil))
}

// Record implements keyed.Handler. It takes the old row of a change out of the open windows, and
// puts the new row into them. A change that only declares a row final is ignored, so the row stays
// in its windows.
func (h *handler) Record(c *keyed.Call, r *record.Record) error {
	before, after, err := change.Rows(r.Value)
	if err != nil || change.IsFinal(r.Value) {
		return err
	}

	// Only the new row can be at fault. If remove fails, the state is broken, so step.Fatal ends the
	// attempt instead of applying on_error.
	if before != nil {
		if err := h.remove(c, r, before); err != nil {
			return step.Fatal(err)
		}
	}
	if after == nil {
		return nil
	}

	t, err := h.timeOf(r, after)
	if err != nil {
		return fmt.Errorf("%s.time %s: %w", name, h.time.Source(), err)
	}

	missed, err := h.windows.missed(c, t)
	if err != nil {
		return err
	}
	// A backfill sends all stored rows, also those of closed windows. Those rows are not late.
	if missed && r.Partition != change.ScannedPartition {
		h.countLate(c, r, t, notice.LateChange)
	}
	return h.add(c, t, after, missed)
}

// timeOf returns the time of a row in Unix milliseconds. The row is the old or the new one of the
// change r, which supplies the key and the metadata for the expression.
func (h *handler) timeOf(r *record.Record, row []byte) (int64, error) {
	h.loaded = *r
	h.loaded.Value = row
	h.ctx.Frame.Load(&h.loaded)

	v, err := h.time.Eval(h.ctx.Frame)
	if err != nil {
		return 0, err
	}
	return eventtime.Parse(v, "ms")
}

// remove takes the old row of the change r out of the open windows. If a closed window has emitted
// the row, that result stands, and the removal is counted as late.
func (h *handler) remove(c *keyed.Call, r *record.Record, row []byte) error {
	t, err := h.timeOf(r, row)
	if err != nil {
		return nil //nolint:nilerr // the row went to on_error when it was new, and was not stored
	}

	missed, err := h.windows.missed(c, t)
	if err != nil {
		return err
	}
	found, err := h.rows.remove(c, t, row)
	if err != nil {
		return err
	}

	// The method missed overlooks one case. A closed session has emitted and dropped the row, and a
	// session that is still open has since grown back to the row's time.
	emitted := !found && h.Window.Sessions() && t+h.Window.Gap < h.now(c)
	if missed || emitted {
		h.countLate(c, r, t, notice.LateRemoval)
	}
	if !found {
		return nil
	}
	return h.windows.release(c, t, row)
}

// add stores a new row of the time t, unless all its windows have closed. missed is the result of
// windows.missed for t.
func (h *handler) add(c *keyed.Call, t int64, row []byte, missed bool) error {
	open, err := h.windows.enter(c, t, row, missed)
	if err != nil || !open {
		return err
	}
	return h.rows.add(c, t, row)
}

// countLate counts a row of the time t, for which a window has closed.
func (h *handler) countLate(c *keyed.Call, r *record.Record, t int64, cause notice.Cause) {
	h.ctx.Notices.Miss(cause, r.Source, t, c.Time)
	if !h.ctx.Notices.Count(cause) {
		return
	}

	text := fmt.Sprintf("a row of the key %q has the time %s, and windows had closed up to %s",
		c.Key, eventtime.Format(t), eventtime.Format(h.now(c)))
	h.ctx.Notices.Keep(cause, notice.Example{Source: r.Source, Partition: r.Partition, Offset: r.Offset, Text: text})
}

// Timer implements keyed.Handler. It emits the rows of the window that closes, and then drops the
// state that only this window needed. If the output is full first, Timer is called again with a
// cursor.
func (h *handler) Timer(c *keyed.Call, _ []byte) error {
	w, found, err := h.windows.closing(c)
	if err != nil || !found {
		return step.Fatal(err)
	}

	paused, err := h.emit(c, w)
	if err != nil || paused {
		return step.Fatal(err)
	}
	return step.Fatal(h.windows.leave(c, w))
}

// emit emits the rows of w. Equal rows share one entry with a count, and are emitted that many
// times. The key of an entry, called the row's ID, is its time followed by a digest (rows.go).
//
// If the output is full, emit stores a cursor with c.Resume and reports paused, so that a barrier
// can pass before the next call. The cursor has the number of copies of the next row that are
// already emitted, and the ID of that row.
func (h *handler) emit(c *keyed.Call, w window.Bounds) (paused bool, err error) {
	var done uint64
	var from []byte
	if c.Cursor != nil {
		if done, from, err = readCounted(c.Cursor); err != nil {
			return false, err
		}
	}

	// The scan needs no lower bound, because windows.leave has dropped the rows before w.Start when
	// the earlier windows closed.
	err = h.rows.scan(c, from, w.End, func(e btree.Entry) (bool, error) {
		copies, row, err := readCounted(e.Value)
		if err != nil {
			return false, err
		}

		for ; done < copies; done++ {
			if c.Full() {
				c.Resume(appendCounted(nil, done, e.Key))
				paused = true
				return false, nil
			}
			// A window is not written if the source has started within it, and so skipped records.
			if !h.Window.Admit(h.ctx, c, w) {
				continue
			}

			result, err := h.results.Row(c.Batch, row, w)
			if err != nil {
				return false, err
			}
			// The ID begins with the time of the row, which thus orders the results of a window.
			c.EmitEarlier(result, h.now(c), e.Key[:timeSize])
		}

		done = 0
		return true, nil
	})
	return paused, err
}
