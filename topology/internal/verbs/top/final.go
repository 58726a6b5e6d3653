package top

import (
	"bytes"
	"math"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/latest"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/step"
)

// A row is final if it can no longer change, as after its TTL. A top over a table can then drop the
// final rows that other final rows keep out of the list for good. It removes a whole key once its
// TTL has passed and all its rows are final.

// finalTable has a tree for each key over a table. It repeats the entries of the key's final rows,
// of which only those are kept that would fill the list on their own.
const finalTable = "final"

// publishFinal declares the results of the current list final: each slot if the list has several
// rows with their own keys, each position with top.output: changes, and otherwise the one result of
// the key.
func (k *ranking) publishFinal(c *keyed.Call) (err error) {
	if k.several {
		err = k.loadSlots(c, &k.list)
		for i := 0; i < len(k.list.ends) && err == nil; i++ {
			k.writer.sendFinal(c, k.list.slots.at(i))
		}
		return err
	}
	if !k.changes {
		c.EmitFinal()
		return nil
	}

	for i := range k.list.ends {
		position := c.Blank()
		position.Value, err = k.encode(c, k.list.row(i), row.OfInt(int64(i+1)))
		if err != nil {
			return err
		}
		c.EmitTo(keyed.FinalSide, position)
	}
	return nil
}

// makeFinal notes that a row will never be taken back. It adds the row to the key's tree in
// finalTable, drops the final rows that are outranked, and checks again whether the key can expire.
// A row that cannot be ranked was rejected when it was new, and is ignored.
func (h *retracting) makeFinal(c *keyed.Call, r *record.Record, value []byte) error {
	ranked := h.read(r, value) == nil
	if !ranked || h.finals == nil {
		return nil
	}
	// A row with NaN or an infinite number is counted in rejectedTree only for its retraction,
	// which cannot come any more.
	if h.values.CheckFinite(value) != nil {
		_, err := h.countRejected(c, recount{removed: 1})
		return err
	}

	if err := h.storeDeferred(h.limit); err != nil {
		return err
	}
	// The tree lacks a row that a release with a lower limit has rejected. Such a row outranks no other.
	if _, found, err := h.tree.Get(h.key); err != nil || !found {
		return err
	}

	if _, err := h.add(h.finals.SelectKey(c.Group, c.Key, nil), recount{added: 1}); err != nil {
		return err
	}
	if err := h.dropOutranked(); err != nil {
		return err
	}
	return h.keys.Recheck(c)
}

// dropOutranked removes the final rows that better final rows keep out of the list.
func (h *retracting) dropOutranked() error {
	type rows struct {
		key, text []byte
		count     uint64
	}
	var outranked []rows

	h.restart()
	err := h.finals.Scan(nil, func(e btree.Entry) (bool, error) {
		count, text, err := latest.ReadCounted(e)
		for count > 0 && h.admits(e.Key, text) {
			count--
		}
		if count > 0 {
			outranked = append(outranked, rows{bytes.Clone(e.Key), bytes.Clone(text), count})
		}
		return true, err
	})
	if err != nil {
		return err
	}

	for _, out := range outranked {
		h.key, h.text = out.key, out.text
		for _, tree := range [...]*btree.Tree{h.tree, h.finals} {
			if _, err := h.add(tree, recount{removed: out.count}); err != nil {
				return err
			}
		}
	}
	return nil
}

// ExpiresAt implements keyed.Expirer.
func (h *retracting) ExpiresAt(c *keyed.Call, _ uint8) (int64, error) {
	return h.keys.FinalAt(c, func() (bool, error) {
		rows, err := countRows(h.tree.SelectKey(c.Group, c.Key, nil), 0)
		return rows > 0, err
	})
}

// Timer implements keyed.Handler. A timer with renumberTag moves the rows from their slots to their
// positions, after an edit. Any other is the timer for the expiry of the key.
func (h *retracting) Timer(c *keyed.Call, tag []byte) error {
	if err := h.selectList(c); err != nil {
		return err
	}
	if err := h.storeDeferred(h.limit); err != nil {
		return err
	}

	if string(tag) == renumberTag {
		if _, err := h.readList(); err != nil {
			return err
		}
		return h.renumber(c)
	}

	due, err := h.keys.Due(c)
	if err == nil && due {
		err = h.expire(c)
	}
	return step.Fatal(err)
}

// expire removes the list of the key, unless one of its rows can still change. A row can change if
// the main tree has more rows than the tree of final rows.
func (h *retracting) expire(c *keyed.Call) error {
	final, err := countRows(h.finals.SelectKey(c.Group, c.Key, nil), math.MaxUint64)
	if err != nil || final == 0 {
		return err
	}
	all, err := countRows(h.tree.SelectKey(c.Group, c.Key, nil), final)
	if err != nil || all > final {
		return err
	}

	if h.final {
		if _, err := h.readList(); err != nil {
			return err
		}
		if err := h.publishFinal(c); err != nil {
			return err
		}
	}

	h.limit.forget()
	if err := h.forgetSlots(c); err != nil {
		return err
	}
	if err := h.finals.DeleteRange(nil, nil); err != nil {
		return err
	}
	return h.tree.DeleteRange(nil, nil)
}

// countRows counts the rows in a tree, and stops once there are more than limit.
func countRows(tree *btree.Tree, limit uint64) (rows uint64, err error) {
	err = tree.Scan(nil, func(e btree.Entry) (bool, error) {
		count, _, err := latest.ReadCounted(e)
		rows += count
		return rows <= limit, err
	})
	return rows, err
}
