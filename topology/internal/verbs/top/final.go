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

// A top over a table stores the rows below its list too, because they move up if a better row is
// retracted. A final row, such as one whose TTL has ended, is never retracted. Once better final
// rows fill the list, a worse final row can therefore never enter it, and this file drops that row.
// It also removes a whole key once the key's TTL has passed and all its rows are final.

// finalTable names the state table with a second tree for each key (retracting.finals). That tree
// has copies of the final rows in the key's main tree, but no more than it takes to fill the list.
// The table exists only if the input is a table whose rows can become final.
const finalTable = "final"

// publishFinal tells the next steps that the results of the current list are final. If the list has
// several rows with keys of their own, it sends a declaration for each slot. With top.output:
// changes, it sends one for each position. Otherwise the key has one result, which needs a single
// declaration.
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
//
// h.read sets h.key and h.text to the row's tree key and JSON, which h.add then uses. h.limit is the
// cached end of the current key's list, and also holds its changes that are not yet in the tree.
func (h *retracting) makeFinal(c *keyed.Call, r *record.Record, value []byte) error {
	ranked := h.read(r, value) == nil
	if !ranked || h.finals == nil {
		return nil
	}
	// A row with NaN or an infinite number was rejected, and is only counted in rejectedTree so that
	// its retraction can be recognized. A final row is never retracted, so that count is removed.
	if h.values.CheckFinite(value) != nil {
		_, err := h.countRejected(c, recount{removed: 1})
		return err
	}

	// The row may be among the changes that still wait in memory (deferred.go), so store them first.
	if err := h.storeDeferred(h.limit); err != nil {
		return err
	}
	// The row is not in the tree if a binary with a lower limit has rejected it. It has no place in
	// the list then, so it must not cause other final rows to be dropped.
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

// ExpiresAt implements keyed.Expirer. A key outlives its TTL while it has rows that can still
// change; see expiry.Keys.FinalAt.
func (h *retracting) ExpiresAt(c *keyed.Call, _ uint8) (int64, error) {
	return h.keys.FinalAt(c, func() (bool, error) {
		rows, err := countRows(h.tree.SelectKey(c.Group, c.Key, nil), 0)
		return rows > 0, err
	})
}

// Timer implements keyed.Handler. An edit to top.row_key: position sets a timer with renumberTag,
// which emits the rows again under keys that end with their positions instead of their old slots.
// Any other timer checks whether the key has expired.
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

// expire removes the list of the key, unless one of its rows can still change. Such a row exists if
// the main tree has more rows than the tree of final rows. If the results of an expired key are to
// become final (h.final), expire declares them final first.
//
// h.finals is not nil here, because a top over a table may have ttl or final_at only if the rows of
// that table can become final; see expiry.RequireFinalRows and expiry.CompileDeadline.
func (h *retracting) expire(c *keyed.Call) error {
	final, err := countRows(h.finals.SelectKey(c.Group, c.Key, nil), math.MaxUint64)
	// Without a final row, the list is either empty already or has rows that can change.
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

	// The cached end of the list must not apply to a later list of the same key.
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
