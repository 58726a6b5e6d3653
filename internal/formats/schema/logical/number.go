package logical

import (
	"fmt"
	"math"
	"math/bits"

	"github.com/weirstream/weir/internal/formats/numbertext"
)

// number is the text of a decimal number, taken apart. Its value is the digits of whole and then
// fraction, times ten to the power of exponent. The digits have no leading or trailing zeros.
type number struct {
	negative        bool
	whole, fraction []byte
	exponent        int64
	// scale is the number of digits after the point as written, with trailing zeros.
	scale int64
}

// IsNumber reports whether a valid JSON value is a number.
func IsNumber(value []byte) bool { return len(value) > 0 && (value[0] == '-' || isDigit(value[0])) }

func isDigit(c byte) bool { return c-'0' <= 9 }

func parseNumber(text []byte) (n number, ok bool) {
	written, ok := numbertext.Parse(text)
	n.negative, n.whole, n.fraction = written.Negative, written.Whole, written.Fraction
	n.exponent = written.Exponent - int64(len(n.fraction))
	n.scale = -n.exponent
	n.trimZeros()
	return n, ok
}

// trimZeros removes trailing zeros, which go into the exponent, and then leading zeros. The digits
// of whole and fraction count as one sequence. Zero ends up without digits, sign and exponent.
func (n *number) trimZeros() {
	for len(n.fraction) > 0 && n.fraction[len(n.fraction)-1] == '0' {
		n.fraction, n.exponent = n.fraction[:len(n.fraction)-1], n.exponent+1
	}
	for len(n.fraction) == 0 && len(n.whole) > 0 && n.whole[len(n.whole)-1] == '0' {
		n.whole, n.exponent = n.whole[:len(n.whole)-1], n.exponent+1
	}
	for len(n.whole) > 0 && n.whole[0] == '0' {
		n.whole = n.whole[1:]
	}
	for len(n.whole) == 0 && len(n.fraction) > 0 && n.fraction[0] == '0' {
		n.fraction = n.fraction[1:]
	}
	if n.digits() == 0 {
		n.negative, n.exponent = false, 0
	}
}

// digits returns the number of significant digits, which is 0 for zero.
func (n *number) digits() int64 { return int64(len(n.whole) + len(n.fraction)) }

// scaled returns the absolute value of n times ten to the power of scale. The caller has checked
// that this is a whole number of at most 2*MaxDigits digits.
func (n *number) scaled(scale int) (m magnitude) {
	for _, c := range n.whole {
		m.appendDigit(c - '0')
	}
	for _, c := range n.fraction {
		m.appendDigit(c - '0')
	}
	for range n.exponent + int64(scale) {
		m.appendDigit(0)
	}
	return m
}

// parseShort is a shortcut for the usual number, which has no sign, no exponent and at most wordDigits
// characters. It returns the number without its point, and the count of the digits after the point.
func parseShort(text []byte) (unscaled uint64, scale int, ok bool) {
	if len(text) > wordDigits {
		return 0, 0, false
	}
	for i, c := range text {
		switch {
		case isDigit(c):
			unscaled, ok = unscaled*10+uint64(c-'0'), true
		case c == '.' && scale == 0 && i < len(text)-1:
			scale = len(text) - 1 - i
		default:
			return 0, 0, false
		}
	}
	return unscaled, scale, ok
}

// ParseInt returns a whole number that fits into a signed int of size bits. The number may have a
// point or an exponent, as 1.0 and 1e3 have.
func ParseInt(value []byte, size int) (int64, error) {
	abs, negative, err := parseWhole(value)
	limit := uint64(1) << (size - 1)
	switch {
	case err != nil:
		return 0, err
	case abs > limit || abs == limit && !negative: // the negative range is larger by one
		return 0, fmt.Errorf("%s does not fit into an int of %d bits", Show(value), size)
	case negative:
		return -int64(abs), nil
	}
	return int64(abs), nil
}

// ParseUint parses a JSON value as an unsigned integer of size bits.
func ParseUint(value []byte, size int) (uint64, error) {
	abs, negative, err := parseWhole(value)
	if err == nil && (negative || bits.Len64(abs) > size) {
		return 0, fmt.Errorf("%s does not fit into an unsigned int of %d bits", Show(value), size)
	}
	return abs, err
}

// parseWhole returns the absolute value and the sign of a whole number. It fails if the absolute
// value needs more than 64 bits.
func parseWhole(value []byte) (abs uint64, negative bool, err error) {
	if abs, scale, ok := parseShort(value); ok && scale == 0 {
		return abs, false, nil
	}

	const maxUintDigits = 20
	n, ok := parseNumber(value)
	if !ok || n.exponent < 0 {
		return 0, false, Mismatch("a whole number", value)
	}
	if n.digits()+n.exponent <= maxUintDigits {
		if m := n.scaled(0); m.size <= 1 {
			return m.words[0], n.negative, nil
		}
	}
	return math.MaxUint64, false, fmt.Errorf("%s does not fit into 64 bits", Show(value))
}
