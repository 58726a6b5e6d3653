package over

import (
	"cmp"
	"encoding/binary"

	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/verb"
)

// A function over a sliding frame must remember the values in that frame, to remove them later. The
// state store has no lists, so each value, an item, is an entry of its own with a running number.

// list gives access to the numbered entries of each key in one table. The suffix of an entry's key is
// a level of one byte and a number of eight. Level 0 has the items, and blocks.go describes the others.
type list struct {
	table    verb.Table
	key, buf []byte
}

func (l *list) keyOf(c *keyed.Call, level int, n int64) []byte {
	l.key = binary.BigEndian.AppendUint64(append(verb.AppendKey(l.key[:0], c.Key, nil), byte(level)), uint64(n))
	return l.key
}

// isBlock reports whether the key of an entry has a level above 0.
func isBlock(key []byte) bool {
	const suffixSize = 1 + 8
	return len(key) > suffixSize && key[len(key)-suffixSize] > 0
}

// get returns a copy of an entry that must exist. The copy is valid until the next get.
func (l *list) get(c *keyed.Call, level int, n int64) ([]byte, error) {
	value, found, err := l.table.Get(c.Group, l.keyOf(c, level, n))
	if err == nil && !found {
		err = errCorrupt
	}
	l.buf = append(l.buf[:0], value...)
	return l.buf, err
}

func (l *list) put(c *keyed.Call, level int, n int64, value []byte) error {
	return l.table.Put(c.Group, l.keyOf(c, level, n), value)
}

func (l *list) delete(c *keyed.Call, level int, n int64) error {
	return l.table.Delete(c.Group, l.keyOf(c, level, n))
}

// push appends an item.
func (l *list) push(c *keyed.Call, x *extent, item []byte) error {
	x.end++
	return l.put(c, 0, x.end-1, item)
}

// pop removes the first item.
func (l *list) pop(c *keyed.Call, x *extent) error {
	x.first++
	return l.delete(c, 0, x.first-1)
}

// frame is the list of one call. An item is a varint with its position, and then a payload. The
// position is the time of the record for a range, and otherwise its row number.
type frame struct {
	list
	// track points into the head of the current key. Its extent is the range of item numbers in
	// use.
	*track
	item []byte
}

// enter appends an item.
func (f *frame) enter(c *keyed.Call, position int64, payload []byte) error {
	f.item = append(binary.AppendVarint(f.item[:0], position), payload...)
	return f.push(c, &f.extent, f.item)
}

// at returns item n, which is valid until the next get.
func (f *frame) at(c *keyed.Call, n int64) (position int64, payload []byte, err error) {
	item, err := f.get(c, 0, n)
	d := sized.Reader{Rest: item}
	position = d.Varint()
	return position, d.Rest, cmp.Or(err, d.Err(errCorrupt))
}
