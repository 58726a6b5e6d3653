package top

import (
	"bytes"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/change"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
)

// A row that takes first place in a top-N can move every other row of that list, and a batch can do
// that many times. The keeper, which handles the lists that are stored as one entry, therefore
// collects the changes of a batch first. If the sink needs only the last row of each key at a
// checkpoint, it merges the updates of each result key before it emits them. keeper.written is
// non-nil in that case, and marks the columns that the sink writes.

// updateBytes is the memory of an update and of its share of openLists, without keys and values.
const updateBytes = 64

// update is a change that the keeper has yet to emit. It concerns one slot of a list, which is the
// number that ends the key of a result.
type update struct {
	// cause is the input record that has led to the update. It is nil once this update has been
	// merged into another one.
	cause *record.Record
	slot  int
	// before and after are the old and the new row, as indexes into openLists.rows. before is the
	// constant none if the slot was unused.
	before, after int
	// previous is the update of the same slot with which this one is to be merged, or none.
	previous int
}

// addUpdates notes that a new row enters l at the position that the parameter first gives. If
// rows keep their slots (slots.go), that is one update, of an unused slot or of the slot of the row
// that leaves. If the slots are the positions, each row from there on moves down, so each of those
// positions has an update. The result estimates the bytes of the updates and of their records.
func (h *keeper) addUpdates(l *openList, cause *record.Record, row, first int) (size int) {
	last := min(l.count+1, h.n)
	if h.keepsSlots {
		return h.addUpdate(l, update{cause, l.slots.insert(first-1, l.count, h.n), l.rowAt(last), row, none})
	}

	for position := first; position <= last; position++ {
		before := l.rowAt(position)
		size += h.addUpdate(l, update{cause, position, before, row, none})
		row = before
	}
	return size
}

func (h *keeper) addUpdate(l *openList, u update) (size int) {
	if h.written != nil {
		u.previous = l.noteUpdate(u.slot, len(h.updates))
	}
	h.updates = append(h.updates, u)

	if u.previous == none {
		return updateBytes + len(l.key) + h.open.size(u.before) + h.open.size(u.after)
	}
	// In the merged update, after takes the place of before.
	return updateBytes + max(h.open.size(u.after)-h.open.size(u.before), 0)
}

// mergeUpdates merges the updates of each slot. It keeps the last one that changes a column which
// the sink writes, because that update gives the sink's record its timestamp, its headers and its
// place in the order.
func (h *keeper) mergeUpdates() error {
	for i := len(h.updates) - 1; i >= 0; i-- {
		if u := &h.updates[i]; u.cause != nil && u.previous != none {
			if err := h.merge(u); err != nil {
				return err
			}
		}
	}
	return nil
}

// merge joins u with the earlier updates of its slot. If u changes no column that the sink writes,
// the previous update takes over its new row. Otherwise u replaces them all and takes the old row
// of the first, unless the sink would then see no change.
func (h *keeper) merge(u *update) error {
	shows, err := h.open.differ(u.before, u.after, h.written)
	if err != nil {
		return err
	}
	if !shows {
		h.updates[u.previous].after = u.after
		u.cause = nil
		return nil
	}

	first := u
	for first.previous != none {
		first = &h.updates[first.previous]
	}

	// A row may change from A to B and back to A. Without merging, the sink would write A again. A
	// merged update from A to A would be dropped as no change, so u stays a separate update.
	shows, err = h.open.differ(first.before, u.after, h.written)
	if err != nil || !shows {
		return err
	}

	u.before = first.before
	for at := u.previous; at != none; at = h.updates[at].previous {
		h.updates[at].cause = nil
	}
	return nil
}

// emitUpdates emits the updates as changes of the table. If a list can have several rows, it skips
// an update that leaves its row the same.
//
// A result normally gets the time of the call as its timestamp. With top.latest, each record
// replaces the row of its key, and the result keeps that record's own timestamp and due time (Pass).
func (h *keeper) emitUpdates(c *keyed.Call) (err error) {
	emit := func(value []byte) { c.Emit(value, c.Time) }
	if h.latest {
		emit = c.Pass
	}

	// formatted is the row that h.before has. When rows move down, the old row of one update is the
	// new row of the next, and need not be unpacked twice.
	formatted := none
	for i := range h.updates {
		u := &h.updates[i]
		if u.cause == nil {
			continue
		}

		if u.after == formatted {
			h.before, h.after = h.after, h.before
		} else if h.after, err = h.open.appendRow(h.after[:0], u.after); err != nil {
			return err
		}

		var before []byte
		formatted = none
		// The old row is needed only for the comparison below, and for results that carry it.
		if u.before != none && (h.several || h.ctx.OldRows) {
			if h.before, err = h.open.appendRow(h.before[:0], u.before); err != nil {
				return err
			}
			before, formatted = h.before, u.before
		}

		if !h.several || !bytes.Equal(before, h.after) {
			h.send(c, u, before, emit)
		}
	}
	return nil
}

// send emits u, whose new row is in h.after. If the downstream operators need to tell a moved row
// from a deleted one (ctx.MarksMoves), send marks the change as a move: the old row continues at
// the next position. That does not hold for the last position, n, whose old row leaves the list.
func (h *keeper) send(c *keyed.Call, u *update, before []byte, emit func([]byte)) {
	c.ReturnTo(u.cause) // c may be at a later record, and the result must come from u.cause
	h.writer.send(c, u.slot, before, h.after, emit)
	if h.ctx.MarksMoves && before != nil && u.slot < h.n {
		change.MarkMoved(c.LastResult())
	}
}
