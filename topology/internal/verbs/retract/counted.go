package retract

import (
	"encoding/binary"
	"strconv"

	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/row"
)

// counted is a field that keeps its values in a btree, with the number of rows that have each.
//
//	function        key                               value
//	min             accumulate.AppendOrdered          rows (varint), row.Value.PutFixed, text
//	max             the same with all bits inverted   the same
//	count_distinct  Arguments.AppendDistinct          rows (varint)
//	percentile      accumulate.Bin + 2^31 (4 bytes)   rows (varint)
//	percentile_cont as min, of the value as a float
//	sorted lists    accumulate.AppendSortKey          rows (varint), JSON
//
// The group's accumulator has a count for the field. For a distinct function, that is the number of
// different values. For the others, it is the number of rows with a value. sum_distinct and the
// distinct variances use a tree like that of count_distinct, but have their own accumulators.
type counted struct {
	// column is the index of the field among the aggregates.
	column   int
	function accumulate.Function
	field    accumulate.Field
	// percent is the parameter of a percentile, and limit is that of a sorted list.
	percent float64
	limit   accumulate.ListLimit
	// name tells the tree of this field from the other trees of a group.
	name      []byte
	tree      *btree.Tree
	arguments *accumulate.Arguments
	// bookmarks speeds up percentile_cont; see percentile.go.
	bookmarks bookmarks
	// key and value are scratch memory. value also holds the text of the last result.
	key, value []byte
}

// The function percentile counts its values in bins, each of which covers a small range. The key of
// a bin has binSize bytes. binBias flips its sign bit, so that negative bins sort first.
const binSize, binBias = 4, 1 << 31

func isCounted(f accumulate.Function) bool {
	return f == accumulate.Min || f == accumulate.Max || f.Distinct() || f.Ranks() || f.Sorts()
}

func newCounted(i int, column accumulate.Column, tree *btree.Tree, h *handler) *counted {
	f := &counted{
		column: i, function: column.Function, name: binary.AppendUvarint(nil, uint64(i)), tree: tree,
		arguments: h.arguments, field: column.Field(),
	}
	f.percent, _ = strconv.ParseFloat(column.Parameter, 64) // Compile has checked the parameter
	// The parameter of a sorted list is its limit, and no percentage.
	if f.function.Sorts() {
		f.limit = f.field.ListLimit(h.ctx.WholeLists)
	}
	return f
}

// keepsValues reports whether each entry of the tree has its value in the form of appendValue,
// after the number of rows.
func (f *counted) keepsValues() bool {
	return f.function == accumulate.Min || f.function == accumulate.Max || f.function == accumulate.PercentileCont
}

func (f *counted) isDistinct() bool {
	return f.function.Distinct() || f.function == accumulate.CollectDistinct
}

// appendKey appends the key of v in the tree, for any function but a sorted list. The bits are
// inverted for max, so that the result is the first entry, as it is for min.
func (f *counted) appendKey(dst []byte, v row.Value) ([]byte, error) {
	switch {
	case f.function.Distinct():
		return f.arguments.AppendDistinct(dst, f.column, v)
	case f.function == accumulate.Percentile:
		return binary.BigEndian.AppendUint32(dst, uint32(accumulate.Bin(v.Float()))^binBias), nil
	}
	start := len(dst)
	dst = accumulate.AppendOrdered(dst, v)
	if f.function == accumulate.Max {
		for i := start; i < len(dst); i++ {
			dst[i] = ^dst[i]
		}
	}
	return dst, nil
}

// asFloat returns a number as a float without source text.
func asFloat(v row.Value) row.Value {
	if v.IsNamedFloat() {
		return v
	}
	return row.OfFloat(v.Float())
}

// add changes the number of rows with a value by weight. It returns the change of the accumulator.
//
// weight is 1 for a new row and -1 for a retracted one. For a distinct function, the result is 0
// unless this is the first row with the value, or the last one to leave.
func (f *counted) add(c *keyed.Call, v row.Value, weight int64) (added int64, err error) {
	if v.IsNull() {
		return 0, nil
	}
	if f.function == accumulate.PercentileCont {
		v = asFloat(v)
	}
	// A float may carry the text that it was read from. Comparable drops that text where it adds no
	// digits, so that 1.5 and 1.50 share an entry.
	if f.keepsValues() {
		v = accumulate.Comparable(v)
	}
	if f.function.Sorts() {
		f.key, v, err = accumulate.AppendSortKey(f.key[:0], v)
	} else {
		f.key, err = f.appendKey(f.key[:0], v)
	}
	if err != nil {
		return 0, err
	}
	var at btree.Place
	if err := f.tree.SelectKey(c.Group, c.Key, f.name).Locate(&at, f.key); err != nil {
		return 0, err
	}
	found := at.Value != nil
	rows, n := binary.Varint(at.Value)
	if found && n <= 0 {
		return 0, errCorrupt
	}
	rows += weight
	f.bookmarks.count(c.Key, f.key, weight)
	if rows == 0 || !found || !f.isDistinct() {
		added = weight
	}
	if rows == 0 {
		return added, f.tree.DeleteAt(&at)
	}
	f.value = binary.AppendVarint(f.value[:0], rows)
	if f.keepsValues() {
		f.value = appendValue(f.value, v)
	} else if f.function.Sorts() {
		if f.value, err = v.AppendJSON(f.value); err != nil {
			return 0, err
		}
	}
	return added, f.tree.PutAt(&at, f.value)
}

// result returns the value of the field, which is valid until the next call. count is the number
// that the accumulator has for the field. min and max are the first entry of the tree. percentile
// scans the tree up to the bin that has the wanted rank.
func (f *counted) result(c *keyed.Call, count int64) (result row.Value, err error) {
	if f.function == accumulate.CountDistinct {
		return row.OfInt(count), nil
	}
	if f.function.Sorts() {
		return f.list(c)
	}
	if f.function == accumulate.PercentileCont {
		return f.interpolate(c, count)
	}
	if f.keepsValues() {
		first, err := f.tree.SelectKey(c.Group, c.Key, f.name).First()
		if err != nil {
			return result, err
		}
		if rows, n := binary.Varint(first.Value); rows > 0 {
			return f.read(first.Key, first.Value[n:])
		}
	}

	// min and max get here only if the tree is empty or its first entry has no positive number of rows.
	// Their rank is 0, and the result is null if the scan finds no row.
	rank := accumulate.Rank(f.percent, count)
	err = f.tree.SelectKey(c.Group, c.Key, f.name).Scan(nil, func(e btree.Entry) (more bool, err error) {
		rows, n := binary.Varint(e.Value)
		if n <= 0 {
			return false, errCorrupt
		}
		rank -= rows
		if rank < 0 {
			result, err = f.read(e.Key, e.Value[n:])
		}
		return rank >= 0, err
	})
	return result, err
}

// read returns the value of an entry, without its number of rows.
func (f *counted) read(key, value []byte) (row.Value, error) {
	if !f.keepsValues() && len(key) == binSize {
		return row.OfFloat(accumulate.BinValue(int32(binary.BigEndian.Uint32(key) ^ binBias))), nil
	}
	f.value = append(f.value[:0], value...)
	return readValue(f.value)
}
