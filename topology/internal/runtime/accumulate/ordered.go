package accumulate

import (
	"bytes"
	"cmp"
	"fmt"
	"strconv"

	"github.com/weirstream/weir/internal/base/headroom"
	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/topology/internal/runtime/position"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

// edge implements first and last. The slot is what row.Value.PutFixed writes. The tail is the position
// of the record, as sized.Append writes it, and the text of the value.
type edge struct {
	last  bool
	buf   []byte
	fixed [row.FixedSize]byte
	// current is nil unless records can overtake each other; see overtaking.go. marks is scratch memory.
	current *position.Position
	marks   []byte
}

func (f *edge) add(c *cell, v row.Value, order []byte, _ int64) error {
	if f.current != nil {
		return f.addAtPosition(c, v)
	}
	v.PutFixed(f.fixed[:])
	return f.offer(c, f.fixed[:], order, v.Text())
}

func (f *edge) merge(c *cell, other cell) error {
	if len(other.tail) == 0 {
		return nil
	}
	order, text, ok := sized.Cut(other.tail)
	if !ok {
		return errCorrupt
	}
	return f.offer(c, other.slot, order, text)
}

// offer keeps a value if its position, order, is the earliest so far (for first) or the latest (for
// last). The value comes as the bytes of row.Value.PutFixed and its text. If two positions are
// equal, those bytes break the tie, so that the result does not depend on the order of the calls.
// An empty order means that the record follows all earlier ones.
func (f *edge) offer(c *cell, fixed, order, text []byte) error {
	if len(c.tail) > 0 {
		keptOrder, keptText, ok := sized.Cut(c.tail)
		if !ok {
			return errCorrupt
		}
		later := len(order) == 0 ||
			cmp.Or(bytes.Compare(order, keptOrder), bytes.Compare(fixed, c.slot), bytes.Compare(text, keptText)) > 0
		if later != f.last {
			return nil
		}
	}
	copy(c.slot, fixed)
	f.buf = append(sized.Append(f.buf[:0], order), text...)
	c.tail = f.buf
	return nil
}

func (*edge) result(c cell) (row.Value, error) {
	if len(c.tail) == 0 {
		return row.Value{}, nil
	}
	_, text, ok := sized.Cut(c.tail)
	if !ok {
		return row.Value{}, errCorrupt
	}
	return storedValue(c.slot, text)
}

// maxCollected is the greatest n, the number of values, in a call such as collect(x, n).
// defaultCollected is the Field.Parameter of a call without n.
const defaultCollected, maxCollected = 100, 1000

// ListBytes limits the JSON of a list. The list ends with the value that reaches this size, so it is
// the same for any order of the merges. A value above valueBytes is a record error.
const ListBytes, valueBytes = 2 << 20, 1 << 20

// ListLimit describes the limits of a list.
type ListLimit struct {
	// Values is the number of values that the call asks for. No list has more values than bytes, so
	// ListBytes stands for all.
	Values int64
	// checkedLater is true for a list of SQL, which is no error if it reaches ListBytes. The query also
	// counts the values, and SORTED_VALUES fails if it reads a list that lacks some.
	checkedLater bool
}

// ListLimit returns the limits of the list f. With the setting whole_lists, maxCollected asks for
// all values.
func (f Field) ListLimit(wholeLists bool) ListLimit {
	n, _ := strconv.ParseInt(f.Parameter, 10, 64) // parseParameter checks it
	switch {
	case f.Exact:
		return ListLimit{Values: ListBytes}
	case wholeLists && n == maxCollected:
		return ListLimit{Values: ListBytes, checkedLater: f.isSQL()}
	}
	return ListLimit{Values: n}
}

// IsExceeded reports whether a list may lack values that its call asks for. It has the given number
// of values, and that many bytes as JSON.
func (l ListLimit) IsExceeded(values int64, bytes int) bool {
	return bytes > ListBytes && values < l.Values && !l.checkedLater
}

// collection implements collect. The slot has the number of values. For each value in order, the tail
// has the position of its record and its JSON, both as sized.Append writes them.
type collection struct {
	field Field
	limit ListLimit
	// distinct is true for collect_distinct, which stores sort keys in place of positions
	// (sorted.go). Of the values with the same sort key, the list then keeps only one.
	distinct        bool
	buf, text, item []byte
}

// newCollection returns the function of a list. Until runIn it assumes whole_lists, so that a reader
// of stored state gets all stored values.
func newCollection(f Field, distinct bool) collection {
	return collection{field: f, limit: f.ListLimit(true), distinct: distinct}
}

func (f *collection) runIn(ctx *verb.Context) { f.limit = f.field.ListLimit(ctx.WholeLists) }

// mayExceed implements limited.
func (f *collection) mayExceed(int64) bool { return !f.limit.checkedLater }

// admit implements limited.
func (f *collection) admit(c cell, v row.Value) error { return admitToList(f, c, v) }

// admitToList implements limited.admit for any list. It adds v to a copy of c, unless the list stays
// short even if JSON escapes each byte of v.
func admitToList(f function, c cell, v row.Value) error {
	const escapedBytes, numberBytes = len(`\u0000`), 400
	if len(c.tail)+escapedBytes*len(v.Text())+numberBytes < ListBytes {
		return nil
	}
	trial := cell{slot: bytes.Clone(c.slot), tail: c.tail} // a list never changes its tail in place
	if err := f.add(&trial, v, nil, 1); err != nil {
		return err
	}
	_, err := f.result(trial)
	return err
}

// checkExact implements lossy. A full list does not show whether a further value has come. The
// stored list may be from a pipeline without whole_lists.
func (f *collection) checkExact(c cell) error {
	values, err := f.writeJSON(c)
	if err != nil || values < f.field.ListLimit(false).Values && len(f.text) <= ListBytes {
		return err
	}
	return inexactError{
		fault: fmt.Sprintf("a stored list may have been cut after %d values", values),
		call:  call(f.field.Function, f.field.Argument, fmt.Sprint(min(values, maxCollected))),
	}
}

// listSize measures a list while it is built.
type listSize struct{ values, bytes int64 }

func (s *listSize) add(it item) {
	s.values++
	s.bytes += int64(len(it.text) + len(","))
}

func (f *collection) hasRoom(s listSize) bool {
	return s.values < f.limit.Values && s.bytes < ListBytes
}

// item is one value in the tail of a collection, with the position of its record and its JSON. size
// is its length in the tail. The zero item stands for the end of a list.
type item struct {
	order, text []byte
	size        int
}

func firstItem(tail []byte) (it item, err error) {
	if len(tail) == 0 {
		return it, nil
	}
	order, rest, ok := sized.Cut(tail)
	if ok {
		it.text, rest, ok = sized.Cut(rest)
	}
	if !ok {
		return it, errCorrupt
	}
	it.order, it.size = order, len(tail)-len(rest)
	return it, nil
}

// before reports whether the receiver sorts before other, by position and then by text. Any item
// precedes the end of a list. Apart from that, an item without a position precedes nothing, because
// its record follows all earlier ones.
func (it item) before(other item) bool {
	if it.size == 0 || other.size == 0 {
		return it.size > 0
	}
	return len(it.order) > 0 && cmp.Or(bytes.Compare(it.order, other.order), bytes.Compare(it.text, other.text)) < 0
}

func (f *collection) add(c *cell, v row.Value, order []byte, _ int64) (err error) {
	// A value without a position would go last, so a full list drops it without a merge.
	if len(order) == 0 && readInt(c.slot) >= f.limit.Values {
		return nil
	}
	if f.text, err = v.AppendJSON(f.text[:0]); err != nil {
		return err
	}
	f.item = sized.Append(sized.Append(f.item[:0], order), f.text)
	return f.mergeItems(c, f.item)
}

func (f *collection) merge(c *cell, other cell) error {
	return f.mergeItems(c, other.tail)
}

// mergeItems merges a tail into c. Both lists are sorted by position. The merge stops at the limits
// of the list.
func (f *collection) mergeItems(c *cell, added []byte) error {
	kept, size := c.tail, listSize{}
	f.buf = headroom.Grow(f.buf, len(kept)+len(added))
	for f.hasRoom(size) && len(kept)+len(added) > 0 {
		old, err := firstItem(kept)
		if err != nil {
			return err
		}
		next, err := firstItem(added)
		if err != nil {
			return err
		}
		if f.distinct && bytes.Equal(next.order, old.order) {
			added, next = added[next.size:], item{}
		}
		if next.before(old) {
			f.buf, added = append(f.buf, added[:next.size]...), added[next.size:]
			size.add(next)
		} else {
			f.buf, kept = append(f.buf, kept[:old.size]...), kept[old.size:]
			size.add(old)
		}
	}
	putInt(c.slot, size.values)
	// The tail shares its memory with f.buf, so it is valid only until the next merge. Scratch keeps
	// that memory for reuse unless it is large.
	c.tail, f.buf = f.buf, headroom.Scratch(f.buf)
	return nil
}

// result returns the values as a JSON array, which is empty if there are none.
func (f *collection) result(c cell) (row.Value, error) {
	values, err := f.writeJSON(c)
	if err != nil {
		return row.Value{}, err
	}
	if f.limit.IsExceeded(values, len(f.text)) {
		return row.Value{}, f.field.TooLong(values)
	}
	return row.FromJSON(f.text)
}

// writeJSON sets f.text to the list as an array, and returns the number of its values. After an edit
// has lowered the limit, the tail may have further values.
func (f *collection) writeJSON(c cell) (values int64, err error) {
	f.text = append(f.text[:0], '[')
	for rest := c.tail; len(rest) > 0 && values < f.limit.Values; values++ {
		it, err := firstItem(rest)
		if err != nil {
			return 0, err
		}
		if values > 0 {
			f.text = append(f.text, ',')
		}
		f.text, rest = append(f.text, it.text...), rest[it.size:]
	}
	f.text = append(f.text, ']')
	return values, nil
}
