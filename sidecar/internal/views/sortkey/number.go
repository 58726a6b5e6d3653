package sortkey

import (
	"bytes"

	"github.com/weirstream/weir/internal/formats/numbertext"
)

// The second byte of an encoded number is its class, which is one of these constants. NaN is the
// greatest number, as in PostgreSQL.
const (
	negativeInfinity byte = iota
	negative
	zero
	positive
	infinity
	notANumber
)

// maxShortExponent is the greatest magnitude of an exponent that takes one byte.
const maxShortExponent = 126

// appendNumber appends the encoding of text, and reports whether text is a number. It keeps all
// significant digits. The class is followed by the magnitude, whose bytes are inverted for a
// negative number, so that a greater magnitude sorts first.
func appendNumber(dst, text []byte) ([]byte, bool) {
	switch string(text) {
	case "-Infinity":
		return append(dst, tagNumber, negativeInfinity), true
	case "Infinity":
		return append(dst, tagNumber, infinity), true
	case "NaN":
		return append(dst, tagNumber, notANumber), true
	}
	n, ok := numbertext.Parse(text)
	if !ok {
		return nil, false
	}

	digits := append(make([]byte, 0, 64), n.Whole...)
	digits = bytes.TrimLeft(append(digits, n.Fraction...), "0")
	exponent := n.Exponent + int64(len(digits)-len(n.Fraction))
	digits = bytes.TrimRight(digits, "0")
	switch {
	case len(digits) == 0:
		return append(dst, tagNumber, zero), true
	case !n.Negative:
		return appendMagnitude(append(dst, tagNumber, positive), exponent, digits), true
	}

	dst = append(dst, tagNumber, negative)
	key := appendMagnitude(dst, exponent, digits)
	for i := len(dst); i < len(key); i++ {
		key[i] = ^key[i]
	}
	return key, true
}

// appendMagnitude encodes 0.digits times ten to the power of exponent, so 120 has the digits 12 and
// the exponent 3. The exponent comes first. It normally takes one byte. An exponent too small for
// that is written as the byte 0 and eight more bytes, and one too large as 0xff and eight more, so
// that they sort before and after all one-byte exponents. A zero byte ends the digits.
func appendMagnitude(dst []byte, exponent int64, digits []byte) []byte {
	switch {
	case exponent < -maxShortExponent:
		dst = appendInt(append(dst, 0), exponent)
	case exponent > maxShortExponent:
		dst = appendInt(append(dst, 0xff), exponent)
	default:
		dst = append(dst, byte(exponent+0x80))
	}
	return append(append(dst, digits...), 0)
}
