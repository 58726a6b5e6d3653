package typed

import (
	bytewise "encoding/binary"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/row"
)

// This file moves the usual values between registers and rows. row.Schema describes the layout, and
// handles the other kinds.

// Columns loads the columns of a row. It reports false for a tombstone and for a corrupt row.
func (ls Loads) Columns(schema *row.Schema, value []byte) bool {
	if len(value) < schema.FixedSize() {
		return false
	}
	slots, tail := value[(len(schema.Columns)+7)/8:], value[schema.FixedSize():]
	for n := range ls {
		l := &ls[n]
		i := uint(l.Index)
		bits := bytewise.BigEndian.Uint64(slots[8*i:])
		start, end := bits>>32, bits>>32+uint64(uint32(bits))
		switch {
		case value[i/8]>>(i%8)&1 == 0:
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

// Row returns the row of the registers in the memory of b. It returns nil if a value needs
// row.Schema.Append.
func Row(b *record.Batch, schema *row.Schema, values []*Register) []byte {
	columns, fixed := schema.Columns[:len(values)], schema.FixedSize()
	size := fixed
	for i, x := range values {
		if storedAsIs[columns[i].Type]>>(x.Value.Kind()&15)&1 == 0 || x.Value.HasLiteral() {
			return nil
		}
		size += len(x.Value.Text())
	}
	if size == 0 {
		return nil
	}
	out := b.Alloc(size)
	slots, tail, at := out[(len(values)+7)/8:], out[fixed:], 0
	var present byte
	for i, x := range values {
		bits := uint64(x.Value.Int())
		if x.Value.Kind().HasText() {
			n := copy(tail[at:], x.Value.Text())
			bits, at = uint64(at)<<32|uint64(n), at+n
		}
		if i%8 == 0 {
			present = 0
		}
		present |= byte(oneIf(!x.Value.IsNull())) << (uint(i) % 8)
		out[uint(i)/8] = present
		bytewise.BigEndian.PutUint64(slots[8*i:], bits)
	}
	return out
}

// storedAsIs has, for each type of column, a bit for each kind that needs no conversion.
var storedAsIs = [...]uint16{
	row.Any:     1<<row.Null | 1<<row.IsJSON | 1<<row.IsDecimal,
	row.Bool:    1<<row.Null | 1<<row.IsBool,
	row.Int:     1<<row.Null | 1<<row.IsInt,
	row.Float:   1<<row.Null | 1<<row.IsFloat,
	row.String:  1<<row.Null | 1<<row.IsString,
	row.Decimal: 1<<row.Null | 1<<row.IsDecimal,
}
