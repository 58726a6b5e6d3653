package top

import (
	"bytes"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/runtime/change"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
)

// updateBytes is the memory of an update and of its share of openLists, without keys and values.
const updateBytes = 64

// update is a change of one position of a list, which the keeper has yet to emit.
type update struct {
	// cause is nil once another update stands for this one.
	cause    *record.Record
	position int
	// before and after are indexes into openLists.rows. before may be none.
	before, after int
	// previous is the update of the same position with which this one is to be merged, or none.
	previous int
}

// addUpdates notes that a row takes the position first of l. The old row of each position is the new
// row of the next. The result estimates the bytes of the updates and of their records.
func (h *keeper) addUpdates(l *openList, cause *record.Record, row, first int) (size int) {
	for position := first; position <= min(l.count+1, h.n); position++ {
		before, previous := l.rowAt(position), none
		if h.written != nil {
			previous = l.noteUpdate(position, len(h.updates))
		}

		size += updateBytes
		if previous == none {
			size += len(l.key) + h.open.size(before) + h.open.size(row)
		} else { // row takes the place of before in the merged update
			size += max(h.open.size(row)-h.open.size(before), 0)
		}
		h.updates = append(h.updates, update{cause, position, before, row, previous})
		row = before
	}
	return size
}

// mergeUpdates joins the updates of each position. The last one that changes a written column stays,
// because the sink takes the timestamp, the headers and the order of its records from that one.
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

	// A row that ends as it began keeps two updates, because a single one would not reach the sink.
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

// emitUpdates emits the updates as changes of the table.
func (h *keeper) emitUpdates(c *keyed.Call) (err error) {
	formatted := none // the row in h.before
	for i := range h.updates {
		u := &h.updates[i]
		if u.cause == nil {
			continue
		}

		if u.after == formatted {
			h.before, h.after = h.after, h.before
		} else if h.after, err = h.open.appendJSON(h.after[:0], u.after); err != nil {
			return err
		}

		var before []byte
		formatted = u.before
		if u.before != none {
			if h.before, err = h.open.appendJSON(h.before[:0], u.before); err != nil {
				return err
			}
			before = h.before
		}

		if err := h.emit(c, u, before, h.after); err != nil {
			return err
		}
	}
	return nil
}

func (h *keeper) emit(c *keyed.Call, u *update, before, after []byte) error {
	if h.changes && bytes.Equal(before, after) {
		return nil
	}

	c.ReturnTo(u.cause)
	result := *u.cause
	result.Timestamp = c.Time
	if h.changes {
		key, err := h.keys.rowKey(c.Key, u.position)
		if err != nil {
			return err
		}
		result.Key, result.Group = format.Copy(c.Batch, key), record.NoGroup
	}

	result.Value = change.Pack(c.Batch, before, after)
	c.EmitTo(stage.ChangeSide, result)
	return nil
}
