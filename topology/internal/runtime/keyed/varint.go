package keyed

import (
	"encoding/binary"
	"math/bits"
)

// A timestamp takes six bytes as a varint. These functions convert up to eight bytes at once, where
// encoding/binary loops over them.

// continuationBits has the highest bit of each byte.
const continuationBits = 0x8080808080808080

// putVarint writes n in the format of binary.PutVarint. b must have at least binary.MaxVarintLen64
// bytes, and those that follow the number may be overwritten.
func putVarint(b []byte, n int64) int {
	// Zigzag encoding moves the sign into the lowest bit. Eight bytes hold 56 bits of the result.
	v := uint64(n<<1 ^ n>>63)
	if v >= 1<<56 {
		return binary.PutUvarint(b, v)
	}
	// Spread the bits into groups of 28, then 14, then 7, so that each byte has one group.
	v = v&0x000000000fffffff | v&0x00fffffff0000000<<4
	v = v&0x00003fff00003fff | v&0x0fffc0000fffc000<<2
	v = v&0x007f007f007f007f | v&0x3f803f803f803f80<<1
	last := (bits.Len64(v|1) - 1) & 56 // the first bit of the last byte
	binary.LittleEndian.PutUint64(b, v|continuationBits&(1<<last-1))
	return last>>3 + 1
}

// varint decodes a number in the format of binary.Varint. It reads eight bytes at once where it
// can.
func varint(b []byte) (n int64, size int) {
	if len(b) < 8 {
		return binary.Varint(b)
	}
	v := binary.LittleEndian.Uint64(b)
	ends := ^v & continuationBits
	if ends == 0 {
		return binary.Varint(b)
	}
	// Keep the bytes up to the first one without a continuation bit, and pack their groups of 7
	// bits together. The last line undoes the zigzag encoding.
	v &= ends ^ (ends - 1)
	v = v&0x007f007f007f007f | v&0x7f007f007f007f00>>1
	v = v&0x00003fff00003fff | v&0x3fff00003fff0000>>2
	v = v&0x000000000fffffff | v&0x0fffffff00000000>>4
	return int64(v>>1) ^ -int64(v&1), bits.TrailingZeros64(ends)>>3 + 1
}

// putVarints writes the six numbers of a stored record, such as its times (see appendRecordHead in
// stored.go), and returns their size. b must have binary.MaxVarintLen64 bytes for each number.
func putVarints(b []byte, numbers *[6]int64) (size int) {
	for _, n := range numbers {
		// A number from 0 to 63 takes one byte, which is twice the number.
		if uint64(n) < 0x40 {
			b[size] = byte(n << 1)
			size++
		} else {
			size += putVarint(b[size:], n)
		}
	}
	return size
}

// readVarints reads the numbers of a stored record. It returns their size, or -1 if one is malformed.
func readVarints(numbers *[6]int64, stored []byte) (size int) {
	for i := range numbers {
		n := 1
		// A byte without the continuation bit and the sign bit is a whole number from 0 to 63.
		if size < len(stored) && stored[size]&0x81 == 0 {
			numbers[i] = int64(stored[size] >> 1)
		} else {
			numbers[i], n = varint(stored[size:])
			if n <= 0 {
				return -1
			}
		}
		size += n
	}
	return size
}
