package lazyjson

import (
	"encoding/binary"
	"math/bits"
	"unicode/utf8"
)

// A plain byte stands for itself in a JSON string and needs no check. Quotes, backslashes, control
// characters and non-ASCII bytes are not plain.

// ones and highBits serve to test the eight bytes of a word at once. ones*c has c in every byte.
const ones, highBits = 0x0101010101010101, 0x8080808080808080

// IsPlain reports whether text is ASCII that needs no escape sequence in a JSON string.
func IsPlain(text []byte) bool { return skipPlain(text, 0) == len(text) }

// skipPlain returns the index of the first byte from data[at] on that is not plain, or len(data).
// at must not exceed len(data).
func skipPlain(data []byte, at int) int {
	if hasVectors && len(data) >= vectorSize {
		return skipPlainVectors(data, at)
	}
	return skipPlainWords(data, at)
}

// skipPlainWords is the portable skipPlain. It tests eight bytes at a time.
func skipPlainWords(data []byte, at int) int {
	for ; at+8 <= len(data); at += 8 {
		if matches := notPlain(binary.LittleEndian.Uint64(data[at:])); matches != 0 {
			return at + bits.TrailingZeros64(matches)/8
		}
	}
	if last := len(data) - 8; last >= 0 {
		// The shift drops the bytes before at. The zeros that it adds end the search at len(data).
		return at + bits.TrailingZeros64(notPlain(binary.LittleEndian.Uint64(data[last:])>>(8*uint(at-last))))/8
	}
	for ; at < len(data); at++ {
		if c := data[at]; c < ' ' || c == '"' || c == '\\' || c >= utf8.RuneSelf {
			break
		}
	}
	return at
}

// notPlain sets the high bit of the lowest byte of w that is not plain. Higher bits may be wrong,
// because a byte that matches borrows from its neighbour.
func notPlain(w uint64) uint64 {
	return (w | (w - ones*' ') | ((w ^ ones*'"') - ones) | ((w ^ ones*'\\') - ones)) & highBits
}

// skipDigits returns the index of the first byte from data[at] on that is not a digit, or len(data).
func skipDigits(data []byte, at int) int {
	for ; at+8 <= len(data); at += 8 {
		w := binary.LittleEndian.Uint64(data[at:]) ^ ones*'0'
		// The XOR has turned digits into 0 to 9. Adding 0x80-10 sets the high bit of a larger byte.
		if matches := (w | (w + ones*(0x80-10))) & highBits; matches != 0 {
			return at + bits.TrailingZeros64(matches)/8
		}
	}
	for at < len(data) && data[at]-'0' <= 9 {
		at++
	}
	return at
}
