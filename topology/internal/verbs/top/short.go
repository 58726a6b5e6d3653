package top

import (
	"encoding/binary"

	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/window"
	"github.com/weirstream/weir/topology/step"
)

// This file is a fast path for a short list whose tree is a single leaf. It inserts the row and
// reads the new list in that leaf, without the general operations of the tree.

// shortRows is the greatest n for which the fast path is tried.
const shortRows = 64

// enterShort tries to add the current row, which has passed the list's cutoff, to its list. It
// handles only a list that is a single leaf, and only if equal rows do not share a place
// (h.shared). It leaves the same state as the general path, enterLong. listed reports whether the
// row has entered. done is false for any other list, and nothing has changed then.
func (h *running) enterShort(p *window.Pane, cell []byte) (done, listed bool, err error) {
	// The cell (see cellSize) has the number of rows in the tree, and the number of rows that were
	// ever added. The latter ends the new row's key as a sequence number, which makes the key unique.
	count, added := binary.BigEndian.Uint64(cell), binary.BigEndian.Uint64(cell[addedAt:])
	// A list has more than n rows if an edit has lowered n. The general path cuts it.
	if h.shared || h.n > shortRows || count > uint64(h.n) {
		return false, false, nil
	}
	tree, size := h.treeOf(p), len(h.key)
	h.key = binary.BigEndian.AppendUint64(h.key, added)
	if ok, err := h.short.Open(tree, h.key); !ok {
		h.key = h.key[:size]
		return false, false, err
	}
	binary.BigEndian.PutUint64(cell[addedAt:], added+1)
	full, cutoff := count == uint64(h.n), cell[cutoffAt:]
	// A full list loses its worst row, whose key becomes the cutoff, truncated or padded with zeros.
	// last is the key of the worst stored row, or nil if the new row is worse still.
	switch last := h.short.Beyond(); {
	case !full:
		count++
		binary.BigEndian.PutUint64(cell, count)
	case last == nil:
		clear(cutoff[copy(cutoff, h.key):])
		return true, false, nil
	default:
		clear(cutoff[copy(cutoff, last):])
	}
	if h.diffs() {
		h.listShort()
	}
	if h.text, err = h.values.AppendJSON(h.text[:0], h.value); err == nil {
		err = h.short.Insert(tree, btree.Entry{Key: h.key, Value: h.text}, full, h.reserve(int(count)))
	}
	h.listShort()
	return true, true, step.Fatal(err)
}

// reserve returns the number of further rows for which memory is reserved when a list reaches count
// rows. At 2 rows, the list gets room for 4, and at 5 rows for 10. That saves a growing list from
// being copied to larger memory for each new row.
func (h *running) reserve(count int) int {
	if count != 2 && count != 5 {
		return 0
	}
	return min(count, h.n-count)
}

// listShort makes the rows of the open leaf the current listing. The listing so far becomes the
// previous one. If results depend on the previous list (diffs), enterShort therefore calls it both
// before and after the insert.
func (h *running) listShort() {
	h.beginList()
	h.short.Each(func(key, text []byte) { h.addToList(key, text) })
}
