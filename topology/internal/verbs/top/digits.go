package top

import (
	"encoding/binary"
	"math/bits"
)

// This file is a fast path for encoding the rank of a row. It gives positive integers the same
// bytes as appendInt in rank.go, without a loop over their digits.

// wordLimit is the least number with nine digits. The digits of a smaller one fit into a uint64,
// one in each byte.
const wordLimit = 100_000_000

// appendPositive appends n as one term of a rank. n must be positive and have at most 16 digits, as
// most ranked values do. The encoding is the byte positiveTerm, the number of digits in eight
// bytes, the ASCII digits without trailing zeros, and a zero byte. For a descending term, all bits
// are inverted.
func appendPositive(dst []byte, n uint64, descending bool) []byte {
	const zeros, sign = 0x3030303030303030, 1 << 63
	var flip, low uint64
	if descending {
		flip = ^flip
	}
	// high and low get the 16 digits, one in each byte. The shift then drops the leading zeros, and
	// unused counts the trailing ones. XOR with zeros gives ASCII, and XOR with flip inverts the
	// bits of a descending term.
	high, exponent := spreadDigits(n%wordLimit), 8
	if n >= wordLimit {
		high, low, exponent = spreadDigits(n/wordLimit), high, 16
	}
	shift := bits.LeadingZeros64(high) &^ 7
	high, low = high<<shift|low>>(64-shift), low<<shift
	unused := bits.TrailingZeros64(low) / 8
	if low == 0 {
		unused += bits.TrailingZeros64(high) / 8
	}
	dst = binary.BigEndian.AppendUint64(append(dst, positiveTerm^byte(flip)), uint64(exponent-shift/8)^sign^flip)
	dst = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(dst, high^zeros^flip), low^zeros^flip)
	return append(dst[:len(dst)-unused], byte(flip))
}

// spreadDigits returns the eight decimal digits of n, one in each byte. It splits n into groups of
// four, two and one digit. Each multiplication and shift divides all groups at once, by 100 and
// then by 10.
func spreadDigits(n uint64) uint64 {
	n = n/10_000<<32 | n%10_000
	hundreds := n * 10486 >> 20 & 0x0000007f0000007f
	n = hundreds<<16 | (n - 100*hundreds)
	tens := n * 103 >> 10 & 0x000f000f000f000f
	return tens<<8 | (n - 10*tens)
}
