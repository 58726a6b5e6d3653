package parquetfile

import (
	"encoding/binary"

	"github.com/parquet-go/parquet-go"
)

// A packed row is the form in which a row waits for its file. It never outlives the process.
//
// It is a sequence of entries. Each begins with a column in two bytes, the two levels in a byte each,
// and a varint. An even varint is twice the size of the value that follows, in the plain form: the
// bytes of Parquet's plain encoding, without a length. An odd varint is one more than twice the number
// of consecutive columns that get a null, so that a row with few of many columns stays small.

const headerBytes = 4

// packer builds one packed row after another.
type packer struct {
	packed []byte
	// values counts the values of the row, including the nulls.
	values int
	// latest has the place in packed of each column's last value. It is zero for a null.
	latest []extent
	// nulls describes the last entry with nulls.
	nulls struct {
		entry, columns extent
		at             levels
	}
}

type extent struct{ start, end int }

func (p *packer) reset() { p.packed, p.values, p.nulls.entry.end = p.packed[:0], 0, -1 }

func appendHeader(dst []byte, column int, at levels, varint int) []byte {
	dst = binary.LittleEndian.AppendUint32(dst, uint32(column|at.repetition<<16|at.definition<<24))
	return binary.AppendUvarint(dst, uint64(varint))
}

func (p *packer) put(column int, plain []byte, at levels) {
	packed := append(appendHeader(p.packed, column, at, 2*len(plain)), plain...)
	p.packed, p.latest[column] = packed, extent{len(packed) - len(plain), len(packed)}
	p.values++
}

// putNulls adds a null to the columns in [first, end). It extends the last entry if it can.
func (p *packer) putNulls(first, end int, at levels) {
	clear(p.latest[first:end])
	p.values += end - first
	run := &p.nulls
	if run.entry.end != len(p.packed) || run.columns.end != first || run.at != at {
		run.entry.start, run.columns.start, run.at = len(p.packed), first, at
	}
	p.packed = appendHeader(p.packed[:run.entry.start], run.columns.start, at, 2*(end-run.columns.start)+1)
	run.entry.end, run.columns.end = len(p.packed), end
}

// last returns the plain form of a column's last value, or nil for a null.
func (p *packer) last(column int) []byte {
	if e := p.latest[column]; e.end > 0 {
		return p.packed[e.start:e.end]
	}
	return nil
}

// Pack appends the packed form of a row.
func Pack(dst []byte, row parquet.Row) []byte {
	var buffer [12]byte
	for i := range row {
		v := &row[i]
		at := levels{repetition: v.RepetitionLevel(), definition: v.DefinitionLevel()}
		var plain []byte
		switch kind := v.Kind(); {
		case v.IsNull():
			dst = appendHeader(dst, v.Column(), at, 2*1+1)
			continue
		case kind == parquet.ByteArray, kind == parquet.FixedLenByteArray:
			plain = v.ByteArray()
		default:
			plain = v.AppendBytes(buffer[:0])
		}
		dst = append(appendHeader(dst, v.Column(), at, 2*len(plain)), plain...)
	}
	return dst
}

// unpack appends the values of a packed row to their columns, and returns their number. They refer to
// the memory of packed.
func unpack(columns [][]parquet.Value, kinds []parquet.Kind, packed []byte) (count int) {
	for len(packed) > 0 {
		column, repetition, definition := int(binary.LittleEndian.Uint16(packed)), int(packed[2]), int(packed[3])
		varint, n := binary.Uvarint(packed[headerBytes:])
		size := int(varint / 2)
		packed = packed[headerBytes+n:]
		if varint%2 == 1 {
			for i := column; i < column+size; i++ {
				columns[i] = append(columns[i], parquet.Value{}.Level(repetition, definition, i))
			}
			count += size
			continue
		}

		// Each copy of a parquet.Value is slow, and Kind.Value would make several.
		values, plain := &columns[column], packed[:size]
		switch kind := kinds[column]; kind {
		case parquet.ByteArray:
			*values = append(*values, parquet.ByteArrayValue(plain).Level(repetition, definition, column))
		case parquet.Int64:
			n := int64(binary.LittleEndian.Uint64(plain))
			*values = append(*values, parquet.Int64Value(n).Level(repetition, definition, column))
		case parquet.Int32:
			n := int32(binary.LittleEndian.Uint32(plain))
			*values = append(*values, parquet.Int32Value(n).Level(repetition, definition, column))
		default:
			*values = append(*values, kind.Value(plain).Level(repetition, definition, column))
		}
		packed = packed[size:]
		count++
	}
	return count
}
