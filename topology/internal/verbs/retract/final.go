package retract

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/step"
)

// Suppose that the input is a count by shop with a TTL, and this aggregate takes the maximum of
// those counts. When the count of a shop expires, the input sends a final change: the row keeps its
// value forever. It stays in the maximum, but of all final values only the greatest can ever be the
// result, so the others are dropped. A group whose rows are all final is removed once its own TTL
// or final_at has passed.

// makeFinal notes that a row will never be taken back. The result of its group stays the same.
//
// Unlike change, it need not look for an open group (open.go). If the input can have final rows, the
// compiler lets no group stay open; see mergesInVerb in package lower.
func (h *handler) makeFinal(c *keyed.Call, r *record.Record, value []byte) error {
	if err := h.load(c); err != nil {
		return err
	}

	values, rejected := h.evaluate(r, value)
	// A row that cannot be evaluated was rejected when it was new, so it is not in the group.
	// The count of final rows must not exceed that of all rows.
	if rejected == nil && h.group.final < h.group.rows {
		if err := h.countFinal(c, values); err != nil {
			return err
		}
	}

	if err := h.endStep(c, r); err != nil {
		return err
	}
	return h.save(c)
}

// countFinal counts one more final row, whose arguments are values, and drops the values that can
// never be a result. If all rows are then final, the group may have outlived its TTL already, so
// its expiry is checked again.
func (h *handler) countFinal(c *keyed.Call, values []row.Value) error {
	if lacks, err := h.lacksRow(c, values); err != nil || lacks {
		return err
	}

	for _, field := range h.counted {
		if err := field.keepBest(c, values[field.column]); err != nil {
			return err
		}
	}
	for _, field := range h.edges {
		if err := field.keepBest(c, values[field.column]); err != nil {
			return err
		}
	}

	h.group.final++
	if h.group.final < h.group.rows {
		return nil
	}
	return h.keys.Recheck(c)
}

// endStep emits the group's result after a final change, if that is still needed. A step is the
// changes of one key with the same due time, and only its last change emits a result. A final change
// does not alter the result. But if it is the last of its step, it must emit the result of the
// changes before it, or that result would be lost. A result that equals the last one is left out.
func (h *handler) endStep(c *keyed.Call, r *record.Record) error {
	last, err := c.LastOfStep()
	if err != nil || !last {
		return err
	}

	if h.group.rows > 0 {
		result, _ := h.result(c) // a result that failed before is not reported again
		if bytes.Equal(result, h.group.result) {
			return nil
		}
	}
	return h.emit(c, r)
}

// ExpiresAt implements keyed.Expirer.
func (h *handler) ExpiresAt(c *keyed.Call, _ uint8) (int64, error) {
	return h.keys.FinalAt(c, func() (bool, error) {
		_, found, err := h.groups.Get(c.Group, c.Key)
		return found, err
	})
}

// Timer implements keyed.Handler.
func (h *handler) Timer(c *keyed.Call, _ []byte) error {
	due, err := h.keys.Due(c)
	if err == nil && due {
		err = h.expire(c)
	}
	return step.Fatal(err)
}

// expire makes a group final and removes it, unless one of its rows can still change.
func (h *handler) expire(c *keyed.Call) error {
	if err := h.load(c); err != nil || h.group.rows == 0 || h.group.final < h.group.rows {
		return err
	}

	for _, field := range slices.Concat(h.counted, h.folded) {
		if err := field.drop(c); err != nil {
			return err
		}
	}
	for _, field := range h.edges {
		if err := field.drop(c); err != nil {
			return err
		}
	}
	c.EmitFinal()
	return h.groups.Delete(c.Group, c.Key)
}

// bestTrees is the base for the names of second trees. A field has its values in a tree that is named
// by the index of its column. It may have a second tree, named bestTrees + that index.
//
// For min and max, the second tree has one entry, with an empty key. Its value is the key that the
// best final value has in the first tree. Best means least for min, and greatest for max. For first
// and last, the second tree is an index of the first; see edge.
const bestTrees = 1 << 30

func (f *counted) bestTree(c *keyed.Call) *btree.Tree {
	return f.tree.SelectKey(c.Group, c.Key, binary.AppendUvarint(nil, uint64(bestTrees+f.column)))
}

// keepBest handles a row with the value v that has become final. min and max need only the best
// final value. keepBest compares v with the best one so far, and removes one occurrence of the worse
// of the two from the tree. Other functions keep all values. appendKey inverts the keys of max, so
// the lesser key is the better one for both functions.
func (f *counted) keepBest(c *keyed.Call, v row.Value) error {
	if f.function != accumulate.Min && f.function != accumulate.Max || v.IsNull() {
		return nil
	}
	key, err := f.appendKey(nil, accumulate.Comparable(v))
	if err != nil {
		return err
	}

	best, found, err := f.bestTree(c).Get(nil)
	if err != nil {
		return err
	}
	if found && bytes.Compare(best, key) <= 0 {
		return f.removeOne(c, key)
	}

	if found {
		if err := f.removeOne(c, bytes.Clone(best)); err != nil {
			return err
		}
	}
	return f.bestTree(c).Put(btree.Entry{Key: []byte{}, Value: key})
}

// removeOne takes one row from an entry of the first tree.
func (f *counted) removeOne(c *keyed.Call, key []byte) error {
	stored, _, err := f.tree.SelectKey(c.Group, c.Key, f.name).Get(key)
	if err != nil {
		return err
	}

	rows, n := binary.Varint(stored)
	if rows <= 1 {
		return f.tree.Delete(key)
	}
	f.value = append(binary.AppendVarint(f.value[:0], rows-1), stored[n:]...)
	return f.tree.Put(btree.Entry{Key: key, Value: f.value})
}

// drop removes the trees of the call's key, and its bookmark, which is a cached position in the
// first tree. Only min and max write a second tree. keepsValues is true for both of them.
func (f *counted) drop(c *keyed.Call) error {
	delete(f.bookmarks.byGroup, string(c.Key))
	err := f.tree.SelectKey(c.Group, c.Key, f.name).DeleteRange(nil, nil)
	if err != nil || !f.keepsValues() {
		return err
	}
	return f.bestTree(c).DeleteRange(nil, nil)
}

// KeepsAllValues returns the functions that need the value of every final row, so that their state
// grows for as long as the group lives. With final_at there are none, because every group ends.
func (s *State) KeepsAllValues() (functions []string) {
	if s.HasDeadline() {
		return nil
	}

	for _, field := range s.Fields {
		if f, _ := accumulate.Parse(field.Function); f.Distinct() || f.Sorts() || f == accumulate.PercentileCont {
			functions = append(functions, field.Function)
		}
	}
	return functions
}
