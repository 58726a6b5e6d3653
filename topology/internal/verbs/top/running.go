package top

import (
	"bytes"
	"cmp"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/window"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// running is the handler for a stream without a window, whose lists are stored as trees. It reuses
// the code for windows, with one window for each key that never closes. cells has a small entry for
// each key, with the size of its list and the rank that a new row must beat; see cellSize.
type running struct {
	lists
	cells verb.Table
	// short serves the fast path in short.go.
	short btree.Short
}

// Ahead implements step.Ahead.
func (h *running) Ahead(records []record.Record) int { return h.cells.Warm(records, h.ctx.Group) }

// Record implements keyed.Handler.
func (h *running) Record(c *keyed.Call, r *record.Record) error {
	if r.Value == nil {
		return nil
	}
	if err := h.Read(c, r); err != nil {
		return err
	}
	return h.apply(c, r)
}

// apply adds the row that h.Read has just prepared, and emits the result if the list has changed.
func (h *running) apply(c *keyed.Call, r *record.Record) error {
	cell, _, err := h.cells.Upsert(c.Group, c.Key, cellSize)
	switch {
	case err != nil:
		return step.Fatal(err)
	case len(cell) != cellSize:
		return errCorrupt
	case !h.qualifies(cell):
		return nil
	}
	p := window.Pane{Group: c.Group, Key: c.Key}
	done, listed, err := h.enterShort(&p, cell)
	if err == nil && !done {
		listed, err = h.enterLong(&p, cell)
	}
	if err == nil && listed {
		err = h.publish(c, r, func(value []byte) { c.Emit(value, c.Time) })
	}
	// The rows that the new one has pushed off the list are "cut". They stay in the tree until
	// here, because publish may have to read them.
	return cmp.Or(h.removeCut(), err)
}

// enterLong is the general way to offer a row that has passed the cutoff to its list; short.go has
// the fast one. It reports whether the row is in the next result.
func (h *running) enterLong(p *window.Pane, cell []byte) (listed bool, err error) {
	// If only the differences from the previous list are emitted, that list must be read before it
	// changes.
	if h.diffs() {
		if _, err := h.readList(p); err != nil {
			return false, err
		}
	}
	// enter sets h.admitted if it has stored the row in the tree.
	if err := h.enter(p, cell); err != nil || !h.admitted {
		return false, err
	}
	return h.readList(p)
}

// readList reads the stored rows into the listing, and reports whether the new row (h.key) is among
// them and stays there. With ties, or after n was lowered, the new row may have been cut at once.
// It is then h.cutFrom, the first of the rows that removeCut will remove.
func (h *running) readList(p *window.Pane) (listed bool, err error) {
	h.beginList()
	err = h.treeOf(p).Scan(nil, func(e btree.Entry) (bool, error) {
		listed = listed || bytes.Equal(e.Key, h.key) && !bytes.Equal(e.Key, h.cutFrom)
		return h.addToList(e.Key, e.Value), nil
	})
	return listed, err
}

// expire removes the tree, the slots and the cell of a key whose TTL has ended. With h.final, it
// first tells the later steps that the key's results are final rows.
func (h *running) expire(c *keyed.Call) error {
	p := &window.Pane{Group: c.Group, Key: c.Key}
	if h.final {
		if _, err := h.readList(p); err != nil {
			return err
		}
		if err := h.publishFinal(c); err != nil {
			return err
		}
	}

	if err := h.Drop(p, nil); err != nil {
		return err
	}
	if err := h.forgetSlots(c); err != nil {
		return err
	}
	return h.cells.Delete(c.Group, c.Key)
}

// Timer implements keyed.Handler. Its only timer has renumberTag: an edit has changed top.row_key
// to position, so the rows move from their slots to their positions. Only a list whose rows are
// separate results (h.several) has slots, so any other list must not have that timer.
func (h *running) Timer(c *keyed.Call, _ []byte) error {
	if !h.several {
		return errCorrupt
	}
	if _, err := h.readList(&window.Pane{Group: c.Group, Key: c.Key}); err != nil {
		return err
	}
	return h.renumber(c)
}
