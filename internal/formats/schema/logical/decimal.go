package logical

import (
	"fmt"
	"math/bits"
	"strconv"
)

// MaxDigits is the number of digits that a decimal may have on each side of its point.
const MaxDigits = 100

var errTooManyDigits = fmt.Errorf("the decimal has more than %d digits before or after the point", MaxDigits)

// AppendDecimal appends a number with scale digits after the point and no exponent. unscaled is the
// number without its point, in big-endian two's complement. A negative scale adds zeros.
func AppendDecimal(dst, unscaled []byte, scale int) ([]byte, error) {
	if scale > MaxDigits || scale < -MaxDigits {
		return dst, errTooManyDigits
	}
	negative := len(unscaled) > 0 && unscaled[0] >= 0x80
	if len(unscaled) <= 8 {
		var buf [20]byte
		return appendPointed(dst, negative, strconv.AppendUint(buf[:0], shortMagnitude(unscaled, negative), 10), scale)
	}
	m, ok := magnitudeOf(unscaled, negative)
	if !ok {
		return dst, errTooManyDigits
	}
	var buf [magnitudeDigits]byte
	return appendPointed(dst, negative, m.digits(&buf), scale)
}

// shortMagnitude returns the absolute value of a number of at most eight bytes in two's complement.
func shortMagnitude(unscaled []byte, negative bool) (abs uint64) {
	if negative {
		abs = ^abs
	}
	for _, b := range unscaled {
		abs = abs<<8 | uint64(b)
	}
	if negative {
		return -abs
	}
	return abs
}

// appendPointed appends the digits of an unscaled number with the point in its place. The digits
// 125 give 1.25 with the scale 2, 0.0125 with 4, and 1250 with -1. Zero gets no further zeros from
// a negative scale.
func appendPointed(dst []byte, negative bool, digits []byte, scale int) ([]byte, error) {
	if scale < 0 && digits[0] == '0' {
		scale = 0
	}
	whole := len(digits) - scale
	if whole > MaxDigits {
		return dst, errTooManyDigits
	}
	if negative {
		dst = append(dst, '-')
	}
	switch {
	case scale <= 0:
		return appendZeros(append(dst, digits...), -scale), nil
	case whole <= 0:
		return append(appendZeros(append(dst, '0', '.'), -whole), digits...), nil
	}
	return append(append(append(dst, digits[:whole]...), '.'), digits[whole:]...), nil
}

func appendZeros(dst []byte, n int) []byte {
	for range n {
		dst = append(dst, '0')
	}
	return dst
}

// ParseDecimal appends the unscaled form of a decimal to dst, in the fewest bytes of big-endian
// two's complement. value is a number or a string that holds one. A precision of 0 is no limit.
// ParseDecimal never rounds: it fails if a digit beyond scale is not 0.
func ParseDecimal(dst, value []byte, precision, scale int) ([]byte, error) {
	// Each character but the point is a digit, so such a text is within the precision.
	if unscaled, written, ok := parseShort(value); ok && written == scale && len(value)-min(scale, 1) <= precision {
		m := magnitude{words: [magnitudeWords]uint64{unscaled}, size: 1}
		return m.appendTwosComplement(dst, false), nil
	}

	n, err := parseDecimal(value)
	switch {
	case err != nil:
		return dst, err
	case scale > MaxDigits || scale < -MaxDigits:
		return dst, errTooManyDigits
	case n.digits() == 0:
		return append(dst, 0), nil
	case -n.exponent > int64(scale):
		return dst, fmt.Errorf("%s has more than %d digits after the point; round it first", Show(value), scale)
	case precision > 0 && n.digits()+n.exponent+int64(scale) > int64(precision):
		return dst, fmt.Errorf("%s does not fit into decimal(%d,%d)", Show(value), precision, scale)
	}
	m := n.scaled(scale)
	return m.appendTwosComplement(dst, n.negative), nil
}

// Scale returns the number of digits after the point that a decimal has as written, between 0 and
// MaxDigits. ParseDecimal accepts value with that scale.
func Scale(value []byte) (int, error) {
	n, err := parseDecimal(value)
	return int(min(max(n.scale, 0), MaxDigits)), err
}

// parseDecimal reads a number, or a string that holds one, and checks it against MaxDigits.
func parseDecimal(value []byte) (number, error) {
	text, quoted := unquote(value)
	if !quoted {
		text = value
	}
	n, ok := parseNumber(text)
	switch {
	case !ok:
		return n, Mismatch("a decimal", value)
	case -n.exponent > MaxDigits || n.digits()+n.exponent > MaxDigits:
		return n, errTooManyDigits
	}
	return n, nil
}

const (
	// magnitudeWords is the number of words that hold 2*MaxDigits digits.
	magnitudeWords = 11
	// wordDigits is the number of digits that always fit into one word.
	wordDigits = 19
	// magnitudeDigits is the size of a buffer for the digits of any magnitude.
	magnitudeDigits = (magnitudeWords + 1) * wordDigits
)

// magnitude is an unsigned int that needs no heap, unlike a big.Int. The lowest word comes first,
// and the words from size on are 0.
type magnitude struct {
	words [magnitudeWords]uint64
	size  int
}

// magnitudeOf returns the absolute value of a number in two's complement, or false if it is too
// large.
func magnitudeOf(unscaled []byte, negative bool) (m magnitude, ok bool) {
	var sign byte
	if negative {
		sign = 0xff
	}
	for len(unscaled) > 0 && unscaled[0] == sign {
		unscaled = unscaled[1:]
	}
	if len(unscaled) >= 8*magnitudeWords {
		return m, false
	}
	for i, b := range unscaled {
		place := len(unscaled) - 1 - i
		m.words[place/8] |= uint64(b^sign) << (place % 8 * 8)
	}
	m.size = (len(unscaled) + 7) / 8
	if negative {
		// The loop has inverted the bits, and adding 1 completes the negation.
		m.multiplyAdd(1, 1)
	}
	return m, true
}

func (m *magnitude) appendDigit(digit byte) { m.multiplyAdd(10, uint64(digit)) }

// multiplyAdd sets m to m*factor + carry.
func (m *magnitude) multiplyAdd(factor, carry uint64) {
	for i, word := range m.words[:m.size] {
		high, low := bits.Mul64(word, factor)
		m.words[i], carry = bits.Add64(low, carry, 0)
		carry += high
	}
	if carry != 0 {
		m.words[m.size] = carry
		m.size++
	}
}

// digits writes the decimal digits of m into buf and leaves m at zero.
func (m *magnitude) digits(buf *[magnitudeDigits]byte) []byte {
	at := len(buf)
	for more := true; more; more = m.size > 0 {
		var rest uint64
		for i := m.size - 1; i >= 0; i-- {
			m.words[i], rest = bits.Div64(rest, m.words[i], 1e19)
		}
		if m.size > 0 && m.words[m.size-1] == 0 {
			m.size--
		}
		for range wordDigits {
			at--
			buf[at], rest = '0'+byte(rest%10), rest/10
		}
	}
	for at < len(buf)-1 && buf[at] == '0' {
		at++
	}
	return buf[at:]
}

// appendTwosComplement appends m or its negation. It changes m, which must have a word, and must
// not be zero if negative is true.
func (m *magnitude) appendTwosComplement(dst []byte, negative bool) []byte {
	var sign byte
	if negative {
		// The bits of -m are those of m-1, inverted.
		sign = 0xff
		for i, borrow := 0, uint64(1); borrow != 0; i++ {
			m.words[i], borrow = bits.Sub64(m.words[i], borrow, 0)
		}
	}
	// length is the number of significant bits. The bytes hold at least one more, for the sign.
	length := (m.size-1)*64 + bits.Len64(m.words[m.size-1])
	for place := length / 8; place >= 0; place-- {
		dst = append(dst, byte(m.words[place/8]>>(place%8*8))^sign)
	}
	return dst
}
