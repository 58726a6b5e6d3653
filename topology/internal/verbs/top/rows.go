package top

import (
	"bytes"
	"cmp"
	"errors"
	"slices"
	"strconv"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/internal/runtime/change"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/packed"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

// With top.output: rows, each result is one ranked row with the columns of the input, or a tombstone.
// The only row of a list has the key of that list. Otherwise the key ends with the slot of the row.

// rowColumns returns the columns of the results.
func rowColumns(c *verb.Compiler) (columns []verb.Column) {
	for _, in := range c.In.Fields.Columns {
		origin := &verb.Origin{
			Means: "top of " + cmp.Or(c.In.Made[in.Name], in.Name), Type: scalar.At(c.In.Types.Value, in.Name),
		}
		columns = append(columns, verb.Column{Name: in.Name, Type: in.Type, Origin: origin})
	}
	if place := c.Args.Get(name).Get("place_as"); place.Given() {
		columns = append(columns, verb.Column{Name: place.Text, Type: row.Int, Origin: &verb.Origin{Means: "place in top"}})
	}
	return columns
}

// RowKeyMeans describes the keys of the results of a top with several rows in each list, for
// verb.Compiled.KeyMeans. list is the description of the key of the list.
func RowKeyMeans(list string) string { return "row of the top by " + list }

// RowKey appends a slot to the key of a list. It turns [7,"a"] and 2 into [7,"a",2].
func RowKey(list []byte, slot int) []byte { return appendRowKey(nil, list, slot) }

func appendRowKey(dst, list []byte, slot int) []byte {
	dst = append(dst, bytes.TrimSuffix(list, []byte{']'})...)
	if len(list) > len("[]") {
		dst = append(dst, ',')
	}
	return append(strconv.AppendInt(dst, int64(slot), 10), ']')
}

var errKeyIsNoList = errors.New(`top.output: rows adds a number to the key, so that must be a list such as "[shop]"`)

// checkKey returns a record error for a key that cannot take a slot.
func (k *ranking) checkKey(key []byte) error {
	if k.several && (len(key) < len("[]") || key[0] != '[' || key[len(key)-1] != ']') {
		return errKeyIsNoList
	}
	return nil
}

// rowWriter emits the results of top.output: rows.
type rowWriter struct {
	// objects turns the JSON text of a row back into a row.
	objects *packed.Objects
	// numbered is true if a key ends with a slot. withOld is true if each result must carry the
	// old row too, because no later step stores the rows to look it up (verb.Context.OldRows).
	numbered, withOld bool
	// These are scratch memory. were and are have the index of the row in each slot, for the old
	// and the new list.
	were, are     []int
	before, after []byte
}

// send emits the new row of a slot. Either row may be nil.
func (w *rowWriter) send(c *keyed.Call, slot int, before, after []byte, emit func(value []byte)) {
	switch {
	case w.withOld:
		emit(change.Pack(c.Batch, before, after))
		c.LastResult().Side = stage.ChangeSide
	case after == nil:
		emit(nil)
	default:
		emit(format.Copy(c.Batch, after))
	}
	w.address(c, slot)
}

// sendFinal declares the row of a slot final.
func (w *rowWriter) sendFinal(c *keyed.Call, slot int) {
	c.EmitFinal()
	w.address(c, slot)
}

// address gives the last result the key of a slot.
func (w *rowWriter) address(c *keyed.Call, slot int) {
	if w.numbered {
		result := c.LastResult()
		result.Key = appendRowKey(c.Batch.Alloc(len(c.Key) + len(",10000"))[:0], c.Key, slot)
		result.Group = record.NoGroup // the key group of the list does not apply to the new key
	}
}

// sendObjects emits the new row of a slot, from rows in the form that a listing has.
func (w *rowWriter) sendObjects(c *keyed.Call, slot int, before, after []byte, emit func([]byte)) (err error) {
	if before != nil && w.withOld {
		if w.before, err = w.objects.AppendRow(w.before[:0], before); err != nil {
			return err
		}
		before = w.before
	}
	if after != nil {
		if w.after, err = w.objects.AppendRow(w.after[:0], after); err != nil {
			return err
		}
		after = w.after
	}
	w.send(c, slot, before, after, emit)
	return nil
}

// sendDifferences emits the slots whose rows differ between the old list (was) and the new one
// (is). moves reports whether row i of the old list continues under another key. The change that
// replaces such a row is marked with change.MarkMoved.
func (k *ranking) sendDifferences(c *keyed.Call, was, is *listing, moves func(i int) bool, emit func([]byte)) error {
	w := &k.writer
	size := max(was.slots.highest(len(was.ends)), is.slots.highest(len(is.ends)))
	w.were, w.are = was.bySlot(w.were, size), is.bySlot(w.are, size)
	for i := range size {
		before, after, err := k.rowsOfSlot(was, w.were[i], is, w.are[i])
		if err != nil {
			return err
		}
		if bytes.Equal(before, after) {
			continue
		}
		if err := w.sendObjects(c, i+1, before, after, emit); err != nil {
			return err
		}
		if before != nil && moves(w.were[i]) {
			change.MarkMoved(c.LastResult())
		}
	}
	return nil
}

// bySlot returns the index of the row in each slot from 1 to size, and reuses scratch for the result.
// For a free slot it has the number of rows in l, which is the index of no row.
func (l *listing) bySlot(scratch []int, size int) []int {
	rows := slices.Grow(scratch[:0], size)[:size]
	for slot := range rows {
		rows[slot] = len(l.ends)
	}
	for i := range l.ends {
		rows[l.slots.at(i)-1] = i
	}
	return rows
}

// publishRows emits the rows that differ from those of the previous list. The only row of a list is
// sent without its old row, because withOld applies only to packed lists, which the keeper emits.
func (k *ranking) publishRows(c *keyed.Call, emit func([]byte)) error {
	if !k.several {
		return k.writer.sendObjects(c, 1, nil, k.list.row(0), emit)
	}
	if err := k.loadSlots(c, &k.previous); err != nil {
		return err
	}

	if k.keepsSlots {
		k.assigner.assign(&k.previous, &k.list)
		// Keep the greatest due time of the results. If an edit changes the slots to positions,
		// sendPositions emits at that time, so that its results do not sort before these.
		k.list.slots.changed = max(k.previous.slots.changed, c.Time)
	}
	if err := k.storeSlots(c); err != nil {
		return err
	}
	return k.sendDifferences(c, &k.previous, &k.list, k.marksMove, emit)
}

// marksMove reports whether the change that replaces row i of the previous list must be marked as a
// move, because that row is still in the list under another result key. That never happens if rows
// keep their slots. If the current change updates row i, the row may have a new key in the tree
// (assigner.updated), so marksMove looks for that key.
func (k *ranking) marksMove(i int) bool {
	if !k.ctx.MarksMoves || k.keepsSlots {
		return false
	}

	key := k.previous.key(i)
	if bytes.Equal(key, k.assigner.updated[0]) {
		key = k.assigner.updated[1]
	}
	return k.list.has(key)
}
