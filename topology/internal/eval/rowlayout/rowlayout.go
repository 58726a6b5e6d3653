// Package rowlayout locates the parts of a row, which row.Schema describes. Its functions are small
// enough to be inlined. The caller checks that a row has its FixedSize.
//
// A row has three parts. The flags have a bit for each column, which is set unless the column is
// null. A slot of eight bytes follows for each column. It holds a number or a bool, or the position
// of a text. The tail holds those texts.
package rowlayout

import "encoding/binary"

const slotSize = 8

// FlagsSize returns the bytes at the start of a row that tell which columns are not null.
func FlagsSize(columns int) int { return (columns + 7) / 8 }

// FixedSize returns the bytes of a row without its tail.
func FixedSize(columns int) int { return FlagsSize(columns) + slotSize*columns }

// Cut returns a row from its first slot on, and its tail.
func Cut(row []byte, columns int) (slots, tail []byte) {
	return row[FlagsSize(columns):], row[FixedSize(columns):]
}

// IsNull reports whether column i is null.
func IsNull(row []byte, i int) bool { return row[uint(i)/8]>>(uint(i)%8)&1 == 0 }

// SetPresent marks column i as not null.
func SetPresent(row []byte, i int) { row[uint(i)/8] |= 1 << (uint(i) % 8) }

// Slot returns the slot of column i.
func Slot(slots []byte, i int) []byte { return slots[slotSize*i:][:slotSize:slotSize] }

// Bits returns the content of the slot of column i.
func Bits(slots []byte, i int) uint64 { return binary.BigEndian.Uint64(slots[slotSize*i:]) }

// SetBits fills the slot of column i.
func SetBits(slots []byte, i int, bits uint64) { binary.BigEndian.PutUint64(slots[slotSize*i:], bits) }

// Text takes the content of the slot of a text, and returns the bounds of that text in the tail.
// The upper 32 bits are its start, and the lower 32 bits are its length.
func Text(bits uint64) (start, end uint64) { return bits >> 32, bits>>32 + uint64(uint32(bits)) }

// OfText returns the content of the slot of a text.
func OfText(start, size int) uint64 { return uint64(start)<<32 | uint64(size) }
