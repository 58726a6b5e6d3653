package retract

import (
	"bytes"
	"encoding/binary"

	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/row"
)

// edge is a field with the function first or last. Among the values that a group has now, first()
// returns the one that it has had for the longest time, and last() the one added most recently.
//
// The values are kept in a sequence, called the line, whose front is the result. For first(), a new
// value goes to the back. For last(), each added value moves to the front. A place in the line is a
// big-endian uint64. The field has two B+ trees in each group, with these entries:
//
//	tree    key                  value
//	line    place                row.Value.PutFixed, text
//	line    place, finalSuffix   the same, for the foremost value of a final row
//	index   value as in line     place, number of rows that can still change (varint)
//	index   empty                the key of the final value in line
type edge struct {
	// column is the index of the field among the aggregates. last is false for the function first.
	column int
	last   bool
	tree   *btree.Tree
	// lineName and indexName tell the two trees of this field from the other trees of a group.
	// Both encode column, to which indexName adds the offset bestTrees.
	lineName, indexName []byte
	// before and after are the values of the current change as the trees have them, or empty for null.
	before, after []byte
	// buf is scratch memory, and holds the text of the last result.
	buf []byte
}

// A place has placeSize bytes, and the first value of a line gets middlePlace. finalSuffix is a
// byte after the place of a final value. It keeps that entry apart from the one for the rows with
// the same value that can still change.
const placeSize, middlePlace, finalSuffix = 8, 1 << 63, 1

func isEdge(f accumulate.Function) bool { return f == accumulate.First || f == accumulate.Last }

func newEdge(i int, column accumulate.Column, tree *btree.Tree) *edge {
	return &edge{
		column: i, last: column.Function == accumulate.Last, tree: tree,
		lineName: binary.AppendUvarint(nil, uint64(i)), indexName: binary.AppendUvarint(nil, uint64(bestTrees+i)),
	}
}

func (f *edge) line(c *keyed.Call) *btree.Tree { return f.tree.SelectKey(c.Group, c.Key, f.lineName) }

func (f *edge) index(c *keyed.Call) *btree.Tree { return f.tree.SelectKey(c.Group, c.Key, f.indexName) }

func appendValue(dst []byte, v row.Value) []byte {
	if v.IsNull() {
		return dst
	}

	var fixed [row.FixedSize]byte
	v.PutFixed(fixed[:])
	return append(append(dst, fixed[:]...), v.Text()...)
}

// note remembers the value of the old row of a change for weight -1, and that of the new row for 1.
func (f *edge) note(v row.Value, weight int64) {
	if weight < 0 {
		f.before = appendValue(f.before[:0], v)
	} else {
		f.after = appendValue(f.after[:0], v)
	}
}

// apply applies the noted change. An update that keeps the value has no effect, so the result does
// not depend on the other columns of the input.
func (f *edge) apply(c *keyed.Call) error {
	before, after := f.before, f.after
	f.before, f.after = before[:0], after[:0]
	if bytes.Equal(before, after) {
		return nil
	}

	if err := f.remove(c, before); err != nil || len(after) == 0 {
		return err
	}
	return f.add(c, after)
}

// find returns the place of a value and the number of its rows, which is 0 for an absent value.
func (f *edge) find(c *keyed.Call, value []byte) (place []byte, rows int64, err error) {
	if len(value) == 0 {
		return nil, 0, nil
	}

	stored, found, err := f.index(c).Get(value)
	switch {
	case err != nil || !found:
		return nil, 0, err
	case len(stored) <= placeSize:
		return nil, 0, errCorrupt
	}

	rows, _ = binary.Varint(stored[placeSize:])
	return bytes.Clone(stored[:placeSize]), rows, nil
}

func (f *edge) setRows(c *keyed.Call, value, place []byte, rows int64) error {
	f.buf = binary.AppendVarint(append(f.buf[:0], place...), rows)
	return f.index(c).Put(btree.Entry{Key: value, Value: f.buf})
}

// add counts one more row with a value. For first(), a known value keeps its place in the line.
func (f *edge) add(c *keyed.Call, value []byte) error {
	place, rows, err := f.find(c, value)
	switch {
	case err != nil:
		return err
	case rows > 0 && !f.last:
		return f.setRows(c, value, place, rows+1)
	case rows > 0:
		if err := f.line(c).Delete(place); err != nil {
			return err
		}
	}

	if place, err = f.newPlace(c); err != nil {
		return err
	}
	if err := f.line(c).Put(btree.Entry{Key: place, Value: value}); err != nil {
		return err
	}
	return f.setRows(c, value, place, rows+1)
}

// newPlace returns the place before the front of the line for last(), and behind its back for first().
// An empty line starts in the middle of the range, so that it can grow either way.
func (f *edge) newPlace(c *keyed.Call) (place []byte, err error) {
	var neighbor btree.Entry
	if f.last {
		neighbor, err = f.front(c)
	} else {
		neighbor.Key, err = f.line(c).LastKey()
	}

	switch {
	case err != nil:
		return nil, err
	case len(neighbor.Key) == 0:
		return binary.BigEndian.AppendUint64(nil, middlePlace), nil
	case len(neighbor.Key) < placeSize:
		return nil, errCorrupt
	case f.last:
		return binary.BigEndian.AppendUint64(nil, binary.BigEndian.Uint64(neighbor.Key)-1), nil
	}
	return binary.BigEndian.AppendUint64(nil, binary.BigEndian.Uint64(neighbor.Key)+1), nil
}

// remove counts one row less with a value. The value leaves the line with its last row. A null or
// absent value is ignored.
func (f *edge) remove(c *keyed.Call, value []byte) error {
	place, rows, err := f.find(c, value)
	switch {
	case rows == 0:
		return err
	case rows > 1:
		return f.setRows(c, value, place, rows-1)
	}

	if err := f.line(c).Delete(place); err != nil {
		return err
	}
	return f.index(c).Delete(value)
}

// keepBest handles a row with the value v that has become final. A final value never leaves the
// line, so only the foremost final value can ever be the result. keepBest takes the row out of
// those that can change. It stores the value as the final one, unless the stored final value stands
// at the same place or before it.
func (f *edge) keepBest(c *keyed.Call, v row.Value) error {
	value := appendValue(nil, v)
	place, rows, err := f.find(c, value)
	if rows == 0 {
		return err
	}
	if err := f.remove(c, value); err != nil {
		return err
	}

	place = append(place, finalSuffix)
	best, found, err := f.index(c).Get(nil)
	if err != nil || found && bytes.Compare(best, place) <= 0 {
		return err
	}

	if found {
		if err := f.line(c).Delete(bytes.Clone(best)); err != nil {
			return err
		}
	}
	if err := f.line(c).Put(btree.Entry{Key: place, Value: value}); err != nil {
		return err
	}
	return f.index(c).Put(btree.Entry{Key: []byte{}, Value: place})
}

// front returns a copy in buf of the first entry of the line, or an empty entry.
func (f *edge) front(c *keyed.Call) (front btree.Entry, err error) {
	err = f.line(c).Scan(nil, func(e btree.Entry) (more bool, _ error) {
		f.buf = append(append(f.buf[:0], e.Key...), e.Value...)
		front = btree.Entry{Key: f.buf[:len(e.Key)], Value: f.buf[len(e.Key):]}
		return false, nil
	})
	return front, err
}

// result is valid until the next call.
func (f *edge) result(c *keyed.Call) (row.Value, error) {
	front, err := f.front(c)
	if err != nil || front.Key == nil {
		return row.Value{}, err
	}
	return readValue(front.Value)
}

// readValue returns a view of what appendValue has written.
func readValue(stored []byte) (row.Value, error) {
	if len(stored) < row.FixedSize || row.TextSize(stored) != uint64(len(stored)-row.FixedSize) {
		return row.Value{}, errCorrupt
	}
	return row.Fixed(stored, stored[row.FixedSize:]), nil
}

// drop removes the trees of the call's key.
func (f *edge) drop(c *keyed.Call) error {
	if err := f.line(c).DeleteRange(nil, nil); err != nil {
		return err
	}
	return f.index(c).DeleteRange(nil, nil)
}
