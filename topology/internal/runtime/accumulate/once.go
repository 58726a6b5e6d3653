package accumulate

import (
	"cmp"

	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/topology/row"
)

// firstOccurrences implements collect_once. It is a collection that keeps the earliest of the values
// with the same JSON.
type firstOccurrences struct {
	collection
	// listed is scratch memory of merge. Its keys are the JSON texts of the values being added. An
	// entry is true once the merge has met that text.
	listed map[string]bool
}

func (f *firstOccurrences) add(c *cell, v row.Value, order []byte, _ int64) (err error) {
	if f.text, err = sortable(v).AppendJSON(f.text[:0]); err != nil {
		return err
	}
	f.item = sized.Append(sized.Append(f.item[:0], order), f.text)
	return f.merge(c, cell{tail: f.item})
}

// admit implements limited.
func (f *firstOccurrences) admit(c cell, v row.Value) error { return admitToList(f, c, v) }

// merge merges both lists in the order of their records, and skips each value that the result has
// already. Only a value of other can occur twice, so f.listed needs only those. Values beyond the
// limit of the list are dropped.
func (f *firstOccurrences) merge(c *cell, other cell) error {
	clear(f.listed)
	for rest := other.tail; len(rest) > 0; {
		it, err := firstItem(rest)
		if err != nil {
			return err
		}
		f.listed[string(it.text)], rest = false, rest[it.size:]
	}
	var size listSize
	f.buf = f.buf[:0]
	for kept, added := c.tail, other.tail; f.hasRoom(size) && len(kept)+len(added) > 0; {
		it, keptErr := firstItem(kept)
		next, addedErr := firstItem(added)
		if err := cmp.Or(keptErr, addedErr); err != nil {
			return err
		}
		from := &kept
		if next.before(it) {
			it, from = next, &added
		}
		if f.isFirst(it) {
			size.add(it)
			f.buf = append(f.buf, (*from)[:it.size]...)
		}
		*from = (*from)[it.size:]
	}
	putInt(c.slot, size.values)
	c.tail = f.buf
	return nil
}

// isFirst notes a value of the current merge, and reports whether it is the first with its JSON.
func (f *firstOccurrences) isFirst(it item) bool {
	listed, mayRepeat := f.listed[string(it.text)]
	if mayRepeat && !listed {
		f.listed[string(it.text)] = true
	}
	return !listed
}
