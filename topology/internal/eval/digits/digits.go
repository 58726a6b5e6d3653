// Package digits converts between ints and decimal text, eight digits at a time. A word is a uint64
// that holds eight digits, one per byte, with the first in its lowest byte. XOR with zeroDigits turns
// the characters '0' to '9' into the values 0 to 9.
//
// The &63 in shift counts changes no result. It spares the compiler's check for a count above 63.
package digits

import (
	"encoding/binary"
	"math/bits"
	"strconv"
)

// ones has 1 in each byte, and zeroDigits has the character '0' in each. eightDigits is 10^8, the
// factor between two words.
const ones, zeroDigits, eightDigits = 0x0101010101010101, ones * '0', 100_000_000

// Parse reads an optional minus sign and up to 18 digits, which always fit an int64. It reports false
// for any other text. A text of 4 to 16 digits without a sign is read as words, with two loads that
// may overlap.
func Parse(raw []byte) (int64, bool) {
	switch n := len(raw); {
	case n < 4 || n > 16 || raw[0] == '-':
		return parseBytes(raw)
	case n <= 8:
		// The two halves overlap. The shifts align the digits with the end of the word.
		w := uint64(binary.LittleEndian.Uint32(raw)^zeroDigits>>32)<<(8*uint(8-n)&63) |
			uint64(binary.LittleEndian.Uint32(raw[n-4:])^zeroDigits>>32)<<32
		return valueOf(w), areDigits(w)
	default:
		high, low := (binary.LittleEndian.Uint64(raw)^zeroDigits)<<(8*uint(16-n)&63),
			binary.LittleEndian.Uint64(raw[n-8:])^zeroDigits
		return valueOf(high)*eightDigits + valueOf(low), areDigits(high) && areDigits(low)
	}
}

// parseBytes is Parse, one byte at a time.
func parseBytes(raw []byte) (int64, bool) {
	digits, sign := raw, int64(1)
	if len(raw) > 0 && raw[0] == '-' {
		digits, sign = raw[1:], -1
	}
	if len(digits) == 0 || len(digits) > 18 {
		return 0, false
	}
	var n int64
	for _, c := range digits {
		if c < '0' || c > '9' {
			return 0, false
		}
		n = n*10 + int64(c-'0')
	}
	return sign * n, true
}

// areDigits reports whether every byte of w is less than 10.
func areDigits(w uint64) bool { return (w|(w+ones*(0x80-10)))&(ones*0x80) == 0 }

// valueOf returns the number that a word of digits stands for. It joins neighbours into pairs, fours
// and eights.
func valueOf(w uint64) int64 {
	w = (w*10 + w>>8) & 0x00ff00ff00ff00ff
	w = (w*100 + w>>16) & 0x0000ffff0000ffff
	return int64(uint32(w*10000 + w>>32))
}

// digitsOf is the inverse of valueOf, for n below 10^8. It splits n into two groups of four digits,
// those into pairs, and those into digits. All groups are divided at once: ×10486 >> 20 divides by
// 100, and ×103 >> 10 by 10.
func digitsOf(n uint64) uint64 {
	w := n/10000 | n%10000<<32
	high := w * 10486 >> 20 & 0x0000007f0000007f
	w = high | (w-high*100)<<16
	high = w * 103 >> 10 & 0x000f000f000f000f
	return high | (w-high*10)<<8
}

// Append is strconv.AppendInt in base 10. It may overwrite seven bytes of dst's spare capacity.
func Append(dst []byte, n int64) []byte {
	switch u := uint64(n); {
	case n <= 0 || n >= eightDigits*eightDigits:
		return strconv.AppendInt(dst, n, 10)
	case n < eightDigits:
		return appendSignificant(dst, digitsOf(u))
	default:
		return binary.LittleEndian.AppendUint64(appendSignificant(dst, digitsOf(u/eightDigits)),
			digitsOf(u%eightDigits)|zeroDigits)
	}
}

// appendSignificant appends a nonzero word of digits without its leading zeros.
func appendSignificant(dst []byte, w uint64) []byte {
	zeros := bits.TrailingZeros64(w) / 8
	return binary.LittleEndian.AppendUint64(dst, (w|zeroDigits)>>(8*uint(zeros)&63))[:len(dst)+8-zeros]
}

// MaxKnown is the most digits that Known reads.
const MaxKnown = 16

// Known returns the number in text[start:end], which must be 1 to MaxKnown digits. It reads whole
// words of text, so that the length of a short number causes no branch.
func Known(text []byte, start, end int) int64 {
	if end < 8 { // text has no whole word that ends with the number
		n, _ := parseBytes(text[start:end])
		return n
	}
	n, low := uint(end-start), binary.LittleEndian.Uint64(text[end-8:end])^zeroDigits
	if n <= 8 {
		return valueOf(low & (^uint64(0) << (8 * (8 - n) & 63)))
	}
	high := (binary.LittleEndian.Uint64(text[start:end]) ^ zeroDigits) << (8 * (16 - n) & 63)
	return valueOf(high)*eightDigits + valueOf(low)
}

// ParsePointed reads four to eight bytes that are digits with one point between them. It returns the
// number without its point, and in scale the number of digits after that point. All lengths run the
// same code, so the processor has no branch to mispredict.
func ParsePointed(raw []byte) (n int64, scale int, ok bool) {
	size := len(raw)
	if size < 4 || size > 8 {
		return 0, 0, false
	}

	w := uint64(binary.LittleEndian.Uint32(raw)^zeroDigits>>32)<<(8*uint(8-size)&63) |
		uint64(binary.LittleEndian.Uint32(raw[size-4:])^zeroDigits>>32)<<32
	point := uint(bits.TrailingZeros64(w&(ones*0x10))) & 56 // no digit has this bit
	scale = 7 - int(point/8)
	// point is a bit position. The digits before the point move up by one byte and overwrite it.
	// The result is valid if that byte was a point, with at least one digit on each side.
	joined := w&(1<<point-1)<<8 | w&(0xffffffffffffff00<<point)
	return valueOf(joined), scale, byte(w>>point) == '.'^'0' && areDigits(joined) && scale > 0 && scale < size-1
}
