package window

import (
	"encoding/binary"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/step"
)

// fixed is the handler that stores each pane as an entry of its own; spec.go explains panes and
// cells. It runs tumbling windows, and windows that emit a row for each record. The handler of
// hopping windows (packed) stores the panes of a key together in one entry, and uses fixed for the
// panes that do not fit there.
//
// A new pane gets a timer for the last millisecond of its first window. If windows do not overlap,
// that timer emits the pane and removes it. Otherwise the timer seals the pane: it moves the cell
// into a B+ tree with the sealed panes of the key, and sets a timer for the window. packed.Timer
// handles that second timer, and emits the merged panes.
type fixed struct {
	store
	grid *grid
	// provisional is true if each record emits the rows of its windows, and their close emits
	// nothing.
	provisional bool
	// sealed and blocks are nil unless results are merged from several panes.
	sealed *btree.Tree
	blocks *blockCache
	ahead  lookahead
	buf    []byte
}

// These are the kinds of timer. Each timer has a tag, and timers of the same time fire in the order
// of their tags. The tag is the number of a window (record.AppendTime) and the kind. For a pane,
// Last - First follows (uvarint). A window's timer thus fires after those of its panes, and before
// those of later panes.
const (
	paneTimer byte = iota
	windowTimer
)

const numberSize = 8

func newFixed(s store, o Options) (h *fixed, err error) {
	h = &fixed{store: s, provisional: o.Provisional}
	h.grid, err = newGrid(o.Spec)
	if err == nil && o.Merges() {
		h.sealed, err = openTree(s.ctx, sealedTable)
		h.blocks = newBlockCache(s.contents, o.Spec, h.sealed.Table())
	}
	return h, err
}

// Record implements keyed.Handler. It adds the record to its pane. h.pane is the current pane, and
// h.choose sets it together with h.key, the key of its cell. In the usual case that key is not
// encoded again, because h.ahead has computed it to prefetch the cell.
func (h *fixed) Record(c *keyed.Call, r *record.Record) error {
	if r.Value == nil {
		return nil
	}
	s := h.grid.windowsOf(r.Timestamp)
	// Count a notice if the first window will be skipped for its incomplete input; see cutoff.go.
	h.noteCut(s.opens)
	// A record that is due at or after the end of its first window is late for that window.
	if h.provisional || c.Time >= s.closes {
		return h.addToOpen(c, r, s)
	}
	if err := h.contents.Read(c, r); err != nil {
		return err
	}
	h.pane = Pane{Group: c.Group, Key: c.Key, First: s.first, Last: s.last}
	return h.addToPane(c, h.ahead.keyOf(r))
}

// addToOpen adds a record to those of its windows that are still open. It handles the records that
// may be late, and those that have provisional rows.
func (h *fixed) addToOpen(c *keyed.Call, r *record.Record, s *span) error {
	first, last := s.first, s.last
	// c.Cursor is set if updateEach has paused because the output was full, and this call resumes it.
	// It has the next window. The first call for the record has reported any lateness.
	if c.Cursor != nil {
		first = record.ReadTime(c.Cursor)
	} else if c.Time >= s.closes {
		var err error
		first, err = h.reportLate(c, r, s)
		if err != nil || first > last {
			return err
		}
	}
	if err := h.contents.Read(c, r); err != nil {
		return err
	}
	if h.provisional {
		return h.updateEach(c, r, first, last)
	}
	h.choose(c, first, last)
	return h.addToPane(c, h.key)
}

// reportLate applies on_late to a record of the windows s, and returns the first window that is open.
func (h *fixed) reportLate(c *keyed.Call, r *record.Record, s *span) (open int64, err error) {
	open = h.grid.firstOpen(c.Time)
	return open, step.Fatal(h.ctx.Late(r, &lateError{
		time: r.Timestamp, watermark: c.Time, start: h.grid.start(s.first), end: s.closes,
		missed: min(open, s.last+1) - s.first, of: s.last + 1 - s.first,
	}))
}

// addToPane adds the record to the current pane, whose cell has the given key.
func (h *fixed) addToPane(c *keyed.Call, key []byte) error {
	if created, err := h.add(key); err != nil || !created {
		return err
	}
	return h.setPaneTimer(c)
}

func (h *fixed) setPaneTimer(c *keyed.Call) error {
	p := &h.pane
	h.buf = binary.AppendUvarint(append(record.AppendTime(h.buf[:0], p.First), paneTimer), uint64(p.Last-p.First))
	return c.SetTimer(h.grid.end(p.First)-1, h.buf)
}

// updateEach adds a record to each of its windows, which have one pane each, and emits their rows.
// If the output is full, it asks to be resumed at the next window.
func (h *fixed) updateEach(c *keyed.Call, r *record.Record, first, last int64) error {
	if c.Cursor == nil {
		if err := h.admitProvisional(c, first, last); err != nil {
			return err
		}
	}
	for i := first; i <= last; i++ {
		if i > first && c.Full() {
			c.Resume(record.AppendTime(h.buf[:0], i))
			return nil
		}
		h.choose(c, i, i)
		if err := h.addToPane(c, h.key); err != nil {
			return err
		}
		if err := h.emitProvisional(c, r, h.grid.start(i), h.grid.end(i)); err != nil {
			return err
		}
	}
	return nil
}

// Timer implements keyed.Handler. It handles the timer of a pane, as the comment of fixed
// describes. Provisional rows were emitted with their records, so their pane is only removed.
func (h *fixed) Timer(c *keyed.Call, tag []byte) error {
	if len(tag) <= numberSize {
		return errCorrupt
	}
	window := record.ReadTime(tag)
	further, _ := binary.Uvarint(tag[numberSize+1:]) // a corrupt number names a pane that does not exist
	h.choose(c, window, window+int64(further))
	if h.sealed != nil {
		return h.seal(c)
	}
	// With true, remove first merges the pane into the result that emitWindow emits.
	if err := h.remove(!h.provisional); err != nil || h.provisional {
		return err
	}
	return h.emitWindow(c, window)
}

func (h *fixed) emitWindow(c *keyed.Call, window int64) error {
	end := h.grid.end(window)
	return h.emit(c, h.grid.start(window), end, end-1)
}

// seal moves the current pane into the tree of its key.
func (h *fixed) seal(c *keyed.Call) error {
	cell, err := h.cell()
	if err == nil {
		err = h.contents.Seal(&h.pane, cell)
	}
	if err != nil {
		return err
	}
	if err := h.putSealed(c, &h.pane, cell); err != nil {
		return err
	}
	if err := h.cells.Delete(c.Group, h.key); err != nil {
		return step.Fatal(err)
	}
	return h.setWindowTimer(c, h.pane.First)
}

// putSealed adds a pane to the tree of the key.
func (h *fixed) putSealed(c *keyed.Call, p *Pane, cell []byte) error {
	if err := h.blocks.add(c.Key, p.Last, cell); err != nil {
		return err
	}
	h.buf = appendSealedKey(h.buf[:0], p)
	return h.sealed.SelectKey(c.Group, c.Key, nil).PutNext(btree.Entry{Key: h.buf, Value: cell})
}

func (h *fixed) setWindowTimer(c *keyed.Call, window int64) error {
	h.buf = append(record.AppendTime(h.buf[:0], window), windowTimer)
	return c.SetTimer(h.grid.end(window)-1, h.buf)
}

// mergeTree merges the panes in the tree of the key, and drops those that end with the window. It
// reports whether any is left.
//
// Merging all panes again for each window is slow if a key has many. So h.blocks may cache blocks,
// which are runs of the key's later panes that are already merged. The scan then stops where the
// blocks begin (firstBlocked), and merges them in place of the remaining panes. If the key has no
// blocks, build creates them for the next window, provided that enough panes remain.
func (h *fixed) mergeTree(c *keyed.Call, window int64) (more bool, err error) {
	p, tree, dropped := &h.pane, h.sealed.SelectKey(c.Group, c.Key, nil), false
	p.Group, p.Key = c.Group, c.Key
	blocks, remaining := h.blocks.advance(c.Key, window), 0
	err = tree.Scan(nil, func(e btree.Entry) (bool, error) {
		if !p.readSealedKey(e.Key) {
			return false, errCorrupt
		}
		if blocks != nil && p.Last >= firstBlocked(window) {
			return false, nil
		}
		if err := h.contents.Merge(p, e.Value); err != nil || p.Last > window {
			remaining++
			return true, err
		}
		dropped = true
		return true, h.contents.Drop(p, e.Value)
	})
	if err == nil && dropped {
		h.buf = record.AppendTime(h.buf[:0], window+1)
		err = tree.DeleteRange(nil, h.buf)
	}

	switch {
	case err != nil:
		return false, err
	case blocks != nil:
		return true, h.blocks.each(blocks, func(cell []byte) error { return h.contents.Merge(p, cell) })
	}
	return remaining > 0, h.blocks.build(c.Key, tree, window, remaining)
}
