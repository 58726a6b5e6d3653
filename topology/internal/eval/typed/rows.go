package typed

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/eval/rowlayout"
	"github.com/weirstream/weir/topology/row"
)

// This file copies values between registers and encoded rows. It has fast code for the common cases,
// such as ints and strings, and leaves the others to row.Schema.

// Columns loads the columns of a row. It reports false for a tombstone and for a corrupt row. A row
// has a slot of eight bytes for each column, and a tail with the texts; see package rowlayout.
func (ls Loads) Columns(schema *row.Schema, value []byte) bool {
	if len(value) < schema.FixedSize() {
		return false
	}
	slots, tail := rowlayout.Cut(value, len(schema.Columns))
	for n := range ls {
		l := &ls[n]
		bits := rowlayout.Bits(slots, l.Index)
		start, end := rowlayout.Text(bits)
		switch {
		case rowlayout.IsNull(value, l.Index):
			l.out.Value = row.Value{}
		case l.Type == row.Int:
			l.out.Value = row.OfInt(int64(bits))
		case l.Type == row.String && end <= uint64(len(tail)):
			l.out.Value = row.OfText(tail[start:end])
		case l.Type == row.Decimal && end <= uint64(len(tail)):
			l.out.Value = row.OfDecimal(tail[start:end])
		case !l.out.Set(schema.Get(value, l.Index)):
			return false
		}
	}
	return true
}

// Row encodes the values of the registers as a row in the memory of b. It returns nil if a value
// needs a conversion for its column, or is a float that keeps the JSON text it was read from. The
// caller must then use row.Schema.Append. Row also returns nil for a row without columns.
func Row(b *record.Batch, schema *row.Schema, values []*Register) []byte {
	columns, size := schema.Columns[:len(values)], schema.FixedSize()
	for i, x := range values {
		if storedAsIs[columns[i].Type]>>(x.Value.Kind()&15)&1 == 0 || x.Value.HasLiteral() {
			return nil
		}
		size += len(x.Value.Text())
	}
	if size == 0 {
		return nil
	}
	out, at := b.Alloc(size), 0
	slots, tail := rowlayout.Cut(out, len(values))
	clear(out[:rowlayout.FlagsSize(len(values))])
	for i, x := range values {
		bits := uint64(x.Value.Int())
		if x.Value.Kind().HasText() {
			n := copy(tail[at:], x.Value.Text())
			bits, at = rowlayout.OfText(at, n), at+n
		}
		if !x.Value.IsNull() {
			rowlayout.SetPresent(out, i)
		}
		rowlayout.SetBits(slots, i, bits)
	}
	return out
}

// storedAsIs has, for each type of column, a bit for each kind that needs no conversion. Its
// readers mask the kind with 15, so that the Go compiler knows that the shift is within the 16
// bits.
var storedAsIs = [...]uint16{
	row.Any:     1<<row.Null | 1<<row.IsJSON | 1<<row.IsDecimal,
	row.Bool:    1<<row.Null | 1<<row.IsBool,
	row.Int:     1<<row.Null | 1<<row.IsInt,
	row.Float:   1<<row.Null | 1<<row.IsFloat,
	row.String:  1<<row.Null | 1<<row.IsString,
	row.Decimal: 1<<row.Null | 1<<row.IsDecimal,
}

// SparseRow encodes a row, as Row does, from registers that are all null, apart from those with the
// given indexes.
func SparseRow(b *record.Batch, schema *row.Schema, values []*Register, indexes []int) []byte {
	size := schema.FixedSize()
	for _, i := range indexes {
		v := &values[i].Value
		if storedAsIs[schema.Columns[i].Type]>>(v.Kind()&15)&1 == 0 || v.HasLiteral() {
			return nil
		}
		size += len(v.Text())
	}

	out, at := b.Alloc(size), 0
	slots, tail := rowlayout.Cut(out, len(values))
	clear(out[:schema.FixedSize()])
	for _, i := range indexes {
		v := &values[i].Value
		bits := uint64(v.Int())
		if v.Kind().HasText() {
			n := copy(tail[at:], v.Text())
			bits, at = rowlayout.OfText(at, n), at+n
		}
		if !v.IsNull() {
			rowlayout.SetPresent(out, i)
			rowlayout.SetBits(slots, i, bits)
		}
	}
	return out
}
