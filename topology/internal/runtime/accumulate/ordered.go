package accumulate

import (
	"bytes"
	"cmp"

	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/row"
)

// edge implements first and last. The slot is what row.Value.PutFixed writes. The tail is the position
// of the record, as btree.AppendField writes it, and the text of the value.
type edge struct {
	last  bool
	buf   []byte
	fixed [row.FixedSize]byte
}

func (f *edge) add(c *cell, v row.Value, order []byte, _ int64) error {
	v.PutFixed(f.fixed[:])
	return f.offer(c, f.fixed[:], order, v.Text())
}

func (f *edge) merge(c *cell, other cell) error {
	if len(other.tail) == 0 {
		return nil
	}
	order, text, ok := btree.Cut(other.tail)
	if !ok {
		return errCorrupt
	}
	return f.offer(c, other.slot, order, text)
}

// offer keeps a value if it is the first or the last so far. Values decide between equal positions.
func (f *edge) offer(c *cell, fixed, order, text []byte) error {
	if len(c.tail) > 0 {
		keptOrder, keptText, ok := btree.Cut(c.tail)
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
	f.buf = append(btree.AppendField(f.buf[:0], order), text...)
	c.tail = f.buf
	return nil
}

func (*edge) result(c cell) (row.Value, error) {
	if len(c.tail) == 0 {
		return row.Value{}, nil
	}
	_, text, ok := btree.Cut(c.tail)
	if !ok {
		return row.Value{}, errCorrupt
	}
	return storedValue(c.slot, text)
}

// A list of n values allows collectedBytes / n bytes of JSON for each. A limit for each value, unlike
// one for their sum, rejects the same records in any order.
const defaultCollected, maxCollected, collectedBytes = 100, 1000, 1 << 20

// collection implements collect. The slot has the number of values. For each value in order, the tail
// has the position of its record and its JSON, both as btree.AppendField writes them.
type collection struct {
	limit int64
	// distinct keeps one of the values that have the same position.
	distinct        bool
	notices         *notice.Counters
	buf, text, item []byte
}

// item is the first value of a tail. size is its length there.
type item struct {
	order, text []byte
	size        int
}

func firstItem(tail []byte) (it item, err error) {
	if len(tail) == 0 {
		return it, nil
	}
	order, rest, ok := btree.Cut(tail)
	if ok {
		it.text, rest, ok = btree.Cut(rest)
	}
	if !ok {
		return it, errCorrupt
	}
	it.order, it.size = order, len(tail)-len(rest)
	return it, nil
}

// before reports whether it precedes other. The end of a list and an item without position do not.
func (it item) before(other item) bool {
	if it.size == 0 || other.size == 0 {
		return it.size > 0
	}
	return len(it.order) > 0 && cmp.Or(bytes.Compare(it.order, other.order), bytes.Compare(it.text, other.text)) < 0
}

func (f *collection) add(c *cell, v row.Value, order []byte, _ int64) (err error) {
	if len(order) == 0 && readInt(c.slot) >= f.limit {
		f.notices.Add(notice.CollectCut, 1)
		return nil
	}
	if f.text, err = v.AppendJSON(f.text[:0]); err != nil {
		return err
	}
	f.item = btree.AppendField(btree.AppendField(f.item[:0], order), f.text)
	return f.mergeItems(c, f.item, 1)
}

func (f *collection) merge(c *cell, other cell) error {
	return f.mergeItems(c, other.tail, readInt(other.slot))
}

// mergeItems merges a tail with count values into c.
func (f *collection) mergeItems(c *cell, added []byte, count int64) error {
	kept, n := c.tail, int64(0)
	f.buf = f.buf[:0]
	for ; n < f.limit && len(kept)+len(added) > 0; n++ {
		old, err := firstItem(kept)
		if err != nil {
			return err
		}
		next, err := firstItem(added)
		if err != nil {
			return err
		}
		if f.distinct && bytes.Equal(next.order, old.order) {
			added, next, count = added[next.size:], item{}, count-1
		}
		if next.before(old) {
			f.buf, added = append(f.buf, added[:next.size]...), added[next.size:]
		} else {
			f.buf, kept = append(f.buf, kept[:old.size]...), kept[old.size:]
		}
	}
	if cut := readInt(c.slot) + count - f.limit; cut > 0 {
		f.notices.Add(notice.CollectCut, cut)
	}
	putInt(c.slot, n)
	c.tail = f.buf
	return nil
}

func (f *collection) result(c cell) (row.Value, error) {
	f.text = append(f.text[:0], '[')
	for rest := c.tail; len(rest) > 0; {
		it, err := firstItem(rest)
		if err != nil {
			return row.Value{}, err
		}
		if len(f.text) > 1 {
			f.text = append(f.text, ',')
		}
		f.text, rest = append(f.text, it.text...), rest[it.size:]
	}
	f.text = append(f.text, ']')
	return row.FromJSON(f.text)
}
