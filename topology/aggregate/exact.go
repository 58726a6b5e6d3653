package aggregate

import (
	"encoding/binary"
	"slices"

	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
	"github.com/weirstream/weir/topology/row"
)

// With exact sums, sum and avg keep a running total of package accumulate. A total that is one float
// stays in the accumulator. A longer total is the text of its column. The float is then a NaN that
// consists of longTotal and the length of that text, with 4 bytes each.
const longTotal = 0xffff_ffff

// SumsFloats reports whether a field may have a float as its total. l may be nil.
func (l *Layout) SumsFloats() bool {
	return l != nil && slices.ContainsFunc(l.Fields, func(f Field) bool {
		return !f.isDecimal() && (f.Function == Avg.String() || f.Function == Sum.String() && f.Type != row.Int.String())
	})
}

// floatOf returns the float in an accumulator of sum or avg.
func (f Function) floatOf(acc []byte) []byte {
	if f == Avg {
		return acc[countSize:avgSize]
	}
	return acc[1:row.FixedSize]
}

// hasFloatTotal reports whether floatOf applies to the accumulator of a column without decimals.
func (f Function) hasFloatTotal(acc []byte) bool {
	return f == Avg || f == Sum && row.Kind(acc[0]) == row.IsFloat
}

// longTotalSize returns the length of the text that a float refers to, or 0 for an ordinary float.
func longTotalSize(float []byte) uint64 {
	if binary.BigEndian.Uint32(float) != longTotal {
		return 0
	}
	return uint64(binary.BigEndian.Uint32(float[4:]))
}

// staysInt reports whether the accumulator of a sum is an int after x is added.
func staysInt(acc []byte, x row.Value) bool {
	return x.Kind() == row.IsInt && row.Kind(acc[0]) != row.IsFloat
}

// hasLongTotal reports whether the text of a column is a running total.
func (v *value) hasLongTotal(column int) bool {
	return len(v.texts[column]) > 0 && v.totals[column] != nil
}

// total returns the running total of a column that has a float total.
func (v *value) total(column int) []byte {
	if v.hasLongTotal(column) {
		return v.texts[column]
	}
	return v.functions[column].floatOf(v.accumulator(v.fixed, column))
}

// addExactly adds x to a sum or an avg of ints and floats.
func (v *value) addExactly(column int, x row.Value) error {
	switch acc := v.accumulator(v.fixed, column); {
	case v.functions[column] == Avg:
		increment(acc)
	case staysInt(acc, x):
		return sum(acc, x)
	case !Sum.hasFloatTotal(acc):
		ints := row.OfInt(row.Fixed(acc, nil).Int())
		row.OfFloat(0).PutFixed(acc)
		if err := v.addToTotal(column, ints); err != nil {
			return err
		}
	}
	return v.addToTotal(column, x)
}

func (v *value) addToTotal(column int, x row.Value) error {
	total, err := v.totals[column].Add(v.total(column), x)
	if err != nil {
		return err
	}

	float := v.functions[column].floatOf(v.accumulator(v.fixed, column))
	if len(total) == accumulate.FloatSize { // a total never returns to this form
		copy(float, total)
		return nil
	}
	binary.BigEndian.PutUint64(float, longTotal<<32|uint64(len(total)))
	v.texts[column], v.grown = total, true
	return nil
}

// exactResult returns the result of a column with a long total.
func (v *value) exactResult(column int) (row.Value, error) {
	divisor := int64(1)
	if v.functions[column] == Avg {
		divisor = int64(binary.BigEndian.Uint64(v.accumulator(v.fixed, column)))
	}
	return v.totals[column].Quotient(v.texts[column], divisor)
}
