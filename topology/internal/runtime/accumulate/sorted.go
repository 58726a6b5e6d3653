package accumulate

import (
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/topology/row"
)

// The bytes that precede each element in a sort key, and that end the key.
const (
	endOfKey byte = iota
	nullElement
	valueElement
)

// AppendSortKey appends the bytes by which collect_sorted and collect_distinct order an argument,
// and returns the value to collect. An argument that is a list sorts element by element with nulls
// first, and only its last element is collected: collect_sorted([line, item]) lists the items in
// the order of line. Any other argument counts as a list of one element.
func AppendSortKey(dst []byte, argument row.Value) (key []byte, value row.Value, err error) {
	if argument.Kind() != row.IsJSON || argument.Text()[0] != '[' {
		value = sortable(argument)
		return append(appendElement(dst, value), endOfKey), value, nil
	}
	err = lazyjson.Elements(argument.Text(), func(text []byte) (err error) {
		value, err = row.FromJSON(text)
		dst = appendElement(dst, value)
		return err
	})
	return append(dst, endOfKey), value, err
}

// sortable gives equal floats one spelling, so that the collected value does not depend on which of
// them arrives first. It applies Comparable, which makes 1.50 and 1.5 the same, and turns -0 into
// 0.
func sortable(v row.Value) row.Value {
	v = Comparable(v)
	if v.Kind() == row.IsFloat && !v.HasLiteral() && v.Float() == 0 {
		return row.OfFloat(0)
	}
	return v
}

func appendElement(dst []byte, v row.Value) []byte {
	if v.IsNull() {
		return append(dst, nullElement)
	}
	return AppendOrdered(append(dst, valueElement), v)
}

// sortedCollection implements collect_sorted and collect_distinct. It is a collection that has sort
// keys in place of the positions of records.
type sortedCollection struct {
	collection
	key []byte
}

func (f *sortedCollection) add(c *cell, v row.Value, _ []byte, weight int64) (err error) {
	if f.key, v, err = AppendSortKey(f.key[:0], v); err != nil {
		return err
	}
	return f.collection.add(c, v, f.key, weight)
}

// admit implements limited.
func (f *sortedCollection) admit(c cell, v row.Value) error { return admitToList(f, c, v) }
