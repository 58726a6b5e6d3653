// Package decimal does exact arithmetic on numbers that are held as text.
//
// A decimal is in plain form: an optional minus sign, at most MaxDigits digits without leading
// zeros, and optionally a point and at most MaxScale digits. Trailing zeros are kept, so 25.00 has
// scale 2. Zero has no sign. Parse returns this form, and the arithmetic takes and returns it.
//
// AppendCanonical, AppendPlain, Int64 and Compare take any JSON number. Their cost is linear in the
// length of the text, whatever its exponent is.
package decimal

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"strconv"

	"github.com/weirstream/weir/internal/formats/numbertext"
)

// MaxDigits and MaxScale limit the digits before and after the point.
const (
	MaxDigits = 100
	MaxScale  = 100
)

// ErrRange is returned for a number or a result that exceeds MaxDigits or MaxScale.
var ErrRange = fmt.Errorf("a decimal has at most %d digits before the point and %d after it", MaxDigits, MaxScale)

// ErrSyntax is returned by Parse for text that is not a number.
var ErrSyntax = errors.New("expected a decimal number such as 19.99")

// parts represents a number as digits × 10^exponent, with a sign. digits has no leading zeros and
// is empty for zero.
type parts struct {
	negative bool
	digits   []byte
	exponent int
}

// scratch holds the digits of an ordinary number on the stack.
type scratch [48]byte

// split parses text. It fails with ErrRange if the exponent does not fit into 31 bits.
func split(text []byte, buf *scratch) (parts, error) {
	n, ok := numbertext.Parse(text)
	switch {
	case !ok:
		return parts{}, ErrSyntax
	case n.Exponent < -1<<30 || n.Exponent >= 1<<30:
		return parts{}, ErrRange
	}
	digits := append(append(buf[:0], n.Whole...), n.Fraction...)
	for len(digits) > 0 && digits[0] == '0' {
		digits = digits[1:]
	}
	return parts{n.Negative && len(digits) > 0, digits, int(n.Exponent) - len(n.Fraction)}, nil
}

// magnitude returns the position of the first significant digit relative to the point: 3 for 123, 0
// for 0.5, and -2 for 0.005. It is 0 for the number zero.
func (p parts) magnitude() int {
	if len(p.digits) == 0 {
		return 0
	}
	return len(p.digits) + p.exponent
}

// trim removes trailing zeros for as long as the exponent is below limit. Zero has no digits, and
// its trailing zeros are only in its exponent, as -2 for 0.00. That exponent is raised to limit,
// and is then capped at 0.
func (p parts) trim(limit int) parts {
	if len(p.digits) == 0 {
		p.exponent = min(max(p.exponent, limit), 0)
		return p
	}
	for p.exponent < limit && p.digits[len(p.digits)-1] == '0' {
		p.digits, p.exponent = p.digits[:len(p.digits)-1], p.exponent+1
	}
	return p
}

// reduced removes all trailing zeros.
func (p parts) reduced() parts { return p.trim(max(p.magnitude(), 0)) }

// appendPlain appends the number without an exponent, and does not check its size. The cases are
// zero, a whole number, a number with digits on both sides of the point, and one below 1.
func (p parts) appendPlain(dst []byte) []byte {
	if p.negative {
		dst = append(dst, '-')
	}
	before := p.magnitude()
	switch {
	case p.exponent >= 0 && len(p.digits) == 0:
		return append(dst, '0')
	case p.exponent >= 0:
		return appendZeros(append(dst, p.digits...), p.exponent)
	case before > 0:
		return append(append(append(dst, p.digits[:before]...), '.'), p.digits[before:]...)
	}
	return append(appendZeros(append(dst, "0."...), -p.exponent-len(p.digits)), p.digits...)
}

func appendZeros(dst []byte, n int) []byte {
	for range n {
		dst = append(dst, '0')
	}
	return dst
}

// appendScientific writes a nonzero number as strconv does in format 'e'.
func (p parts) appendScientific(dst []byte) []byte {
	mantissa := parts{p.negative, p.digits, 1 - len(p.digits)}
	return fmt.Appendf(mantissa.appendPlain(dst), "e%+03d", p.magnitude()-1)
}

// appendBounded appends the plain form, or fails with ErrRange.
func (p parts) appendBounded(dst []byte) ([]byte, error) {
	p = p.trim(-MaxScale)
	if p.magnitude() > MaxDigits || p.exponent < -MaxScale {
		return nil, ErrRange
	}
	return p.appendPlain(dst), nil
}

// Parse returns the plain form of a number, which may have a sign, leading zeros and an exponent.
// The result is text itself if that is in plain form already.
func Parse(text []byte) ([]byte, error) {
	if IsPlain(text) {
		return text, nil
	}
	var digits, out scratch
	p, err := split(text, &digits)
	if err != nil {
		return nil, err
	}
	plain, err := p.appendBounded(out[:0])
	if err != nil {
		return nil, err
	}
	if bytes.Equal(plain, text) {
		return text, nil
	}
	return bytes.Clone(plain), nil
}

// AppendCanonical appends the one text that all spellings of a JSON number share: 1.50 and 15e-1
// both give 1.5. Numbers below 1e-6 or with more than MaxDigits digits before the point get an
// exponent. A number whose exponent does not fit into 31 bits is appended unchanged.
func AppendCanonical(dst, number []byte) []byte {
	if s, ok := ParseSmall(number); ok && s.scale == 0 {
		return append(dst, number...)
	}
	var digits scratch
	p, err := split(number, &digits)
	if err != nil {
		return append(dst, number...)
	}
	p = p.reduced()
	if p.magnitude() < -5 || p.magnitude() > MaxDigits {
		return p.appendScientific(dst)
	}
	return p.appendPlain(dst)
}

// maxPadding limits the zeros that AppendPlain adds. It covers the range of a float64.
const maxPadding = 400

// AppendPlain appends a JSON number without an exponent. A number that would need more than 400
// additional zeros is appended unchanged.
func AppendPlain(dst, number []byte) []byte {
	var digits scratch
	p, err := split(number, &digits)
	if err != nil || p.exponent > maxPadding || p.exponent+len(p.digits) < -maxPadding {
		return append(dst, number...)
	}
	return p.appendPlain(dst)
}

// Int64 returns the value of a JSON number, and reports whether it is whole and fits into 64 bits.
// The number of digits is checked first, so that 1e999999 is never written out.
func Int64(number []byte) (int64, bool) {
	var digits, out scratch
	p, err := split(number, &digits)
	p = p.reduced()
	if err != nil || p.exponent < 0 || p.magnitude() > len("9223372036854775807") {
		return 0, false
	}
	n, err := strconv.ParseInt(string(p.appendPlain(out[:0])), 10, 64)
	return n, err == nil
}

// Compare orders two JSON numbers exactly. It reports false if either cannot be parsed.
func Compare(a, b []byte) (order int, ok bool) {
	if order, ok = compareSmall(a, b); ok {
		return order, true
	}
	var left, right scratch
	p, errP := split(a, &left)
	q, errQ := split(b, &right)
	if errP != nil || errQ != nil {
		return 0, false
	}
	if p.sign() != q.sign() {
		return cmp.Compare(p.sign(), q.sign()), true
	}
	p, q = p.reduced(), q.reduced()
	return p.sign() * cmp.Or(cmp.Compare(p.magnitude(), q.magnitude()), bytes.Compare(p.digits, q.digits)), true
}

func (p parts) sign() int {
	if p.negative {
		return -1
	}
	return min(len(p.digits), 1)
}

// SortKey returns a string whose byte order is the numeric order of decimals. The string is a sign
// digit, followed by the number padded to MaxDigits and MaxScale. A negative number has each digit
// replaced by 9 minus that digit, which reverses the order.
func SortKey(plain []byte) string {
	unsigned, negative := bytes.CutPrefix(plain, []byte("-"))
	whole, fraction, _ := bytes.Cut(unsigned, []byte("."))
	key := append(appendZeros([]byte("1"), MaxDigits-len(whole)), whole...)
	key = appendZeros(append(key, fraction...), MaxScale-len(fraction))
	if negative {
		for i, c := range key {
			key[i] = '9' - (c - '0')
		}
		key[0] = '0'
	}
	return string(key)
}
