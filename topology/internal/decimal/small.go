package decimal

import (
	"cmp"
	"math/bits"
	"strconv"
)

// small is the decimal coefficient × 10^-scale, where the coefficient has at most smallDigits
// digits. Most amounts of money are small, and their arithmetic needs no big ints.
type small struct {
	coefficient int64
	scale       int
}

const smallDigits, smallLimit = 18, 1e18

// parseSmall reports false unless text is in plain form and has at most smallDigits digits.
func parseSmall(text []byte) (s small, ok bool) {
	negative := len(text) > 0 && text[0] == '-'
	if negative {
		text = text[1:]
	}
	if len(text) == 0 || len(text) > smallDigits || len(text) > 1 && text[0] == '0' && text[1] != '.' {
		return s, false
	}
	for i, c := range text {
		switch {
		case c-'0' <= 9:
			s.coefficient = s.coefficient*10 + int64(c-'0')
		case c == '.' && s.scale == 0 && i > 0 && i < len(text)-1:
			s.scale = len(text) - 1 - i
		default:
			return s, false
		}
	}
	if negative {
		s.coefficient = -s.coefficient
	}
	return s, !negative || s.coefficient != 0
}

// IsPlain reports whether text is a short decimal in plain form, which Parse returns unchanged.
func IsPlain(text []byte) bool {
	_, ok := parseSmall(text)
	return ok
}

// aligned parses two small decimals and gives both the greater scale.
func aligned(a, b []byte) (x, y small, ok bool) {
	x, okX := parseSmall(a)
	y, okY := parseSmall(b)
	ok = okX && okY && x.rescale(y.scale) && y.rescale(x.scale)
	return x, y, ok
}

// rescale raises the scale to the given one, and reports whether s is still small.
func (s *small) rescale(scale int) bool {
	for ; s.scale < scale; s.scale++ {
		if s.magnitude() >= smallLimit/10 {
			return false
		}
		s.coefficient *= 10
	}
	return true
}

func (s *small) magnitude() uint64 { return uint64(max(s.coefficient, -s.coefficient)) }

func (s *small) plain() []byte {
	var digits [smallDigits + 1]byte
	p := parts{negative: s.coefficient < 0, exponent: -s.scale}
	if s.coefficient != 0 {
		p.digits = strconv.AppendUint(digits[:0], s.magnitude(), 10)
	}
	return p.appendPlain(make([]byte, 0, max(len(p.digits), s.scale)+len("-0.")))
}

// addSmall returns a + sign × b, or nil unless both are small.
func addSmall(a, b []byte, sign int64) []byte {
	x, y, ok := aligned(a, b)
	if !ok {
		return nil
	}
	x.coefficient += sign * y.coefficient
	return x.plain()
}

// multiplySmall returns a × b, or nil unless both and their product are small.
func multiplySmall(a, b []byte) []byte {
	x, okX := parseSmall(a)
	y, okY := parseSmall(b)
	if high, low := bits.Mul64(x.magnitude(), y.magnitude()); !okX || !okY || high != 0 || low >= smallLimit {
		return nil
	}
	product := small{x.coefficient * y.coefficient, x.scale + y.scale}
	return product.plain()
}

// compareSmall is Compare for small decimals.
func compareSmall(a, b []byte) (order int, ok bool) {
	x, y, ok := aligned(a, b)
	return cmp.Compare(x.coefficient, y.coefficient), ok
}
