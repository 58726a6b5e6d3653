package decimal

import (
	"cmp"
	"math/bits"

	"github.com/weirstream/weir/topology/internal/eval/digits"
)

// Small represents a decimal as coefficient × 10^-scale. A number is called small if it fits into
// this type, within the limits below. Most amounts of money do, and their arithmetic then needs no
// big integers.
type Small struct {
	coefficient int64
	scale       int
}

// A coefficient has at most smallDigits digits, and so is below smallLimit. The sum of two then
// fits into an int64. maxSmallScale is the greatest scale of a Small.
const smallDigits, smallLimit, maxSmallScale = 18, 1e18, 32

var powersOfTen = [smallDigits + 1]uint64{
	1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15, 1e16, 1e17, 1e18,
}

// ParseSmall reports false unless text is in plain form, and has at most smallDigits bytes after
// its sign. The plain form rules out a leading zero as in 07, and a negative zero.
func ParseSmall(text []byte) (s Small, ok bool) {
	negative := len(text) > 0 && text[0] == '-'
	if negative {
		text = text[1:]
	}
	if len(text) == 0 || len(text) > smallDigits || len(text) > 1 && text[0] == '0' && text[1] != '.' {
		return s, false
	}
	// ParsePointed is a fast path for four to eight bytes with a point, such as 19.99.
	s.coefficient, s.scale, ok = digits.ParsePointed(text)
	if !ok {
		s, ok = parseUnsigned(text)
	}
	if negative {
		s.coefficient = -s.coefficient
	}
	return s, ok && (!negative || s.coefficient != 0)
}

// parseUnsigned reads digits that may have a point between them.
func parseUnsigned(text []byte) (s Small, ok bool) {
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
	return s, true
}

// SmallInt returns n as a decimal, and reports whether that is small.
func SmallInt(n int64) (Small, bool) { return Small{coefficient: n}, -smallLimit < n && n < smallLimit }

// NewSmall returns n × 10^-scale, and reports whether that is small.
func NewSmall(n int64, scale int) (Small, bool) {
	_, ok := SmallInt(n)
	return Small{n, scale}, ok && scale >= 0 && scale <= maxSmallScale
}

// Fits reports whether s has exactly the given scale, and at most precision digits.
func (s Small) Fits(precision, scale int) bool {
	return s.scale == scale && (precision >= smallDigits || s.magnitude() < powersOfTen[precision])
}

// IsPlain reports whether text is a short decimal in plain form, which Parse returns unchanged.
func IsPlain(text []byte) bool {
	_, ok := ParseSmall(text)
	return ok
}

// rescale raises the scale to the given one, and reports whether s is still small.
func (s *Small) rescale(scale int) bool {
	for ; s.scale < scale; s.scale++ {
		if s.magnitude() >= smallLimit/10 {
			return false
		}
		s.coefficient *= 10
	}
	return true
}

func (s Small) magnitude() uint64 { return uint64(max(s.coefficient, -s.coefficient)) }

// Append appends the plain form. It may overwrite the spare capacity of dst.
func (s Small) Append(dst []byte) []byte {
	if s.coefficient < 0 {
		dst = append(dst, '-')
	}
	start := len(dst)
	dst = digits.Append(dst, int64(s.magnitude()))
	if s.scale == 0 {
		return dst
	}
	// A number below 1 needs leading zeros: 5 with scale 2 is written as 005, and becomes 0.05.
	if zeros := s.scale + 1 - (len(dst) - start); zeros > 0 {
		dst = dst[:start]
		for range zeros {
			dst = append(dst, '0')
		}
		dst = digits.Append(dst, int64(s.magnitude()))
	}
	// Insert the point by moving the digits of the fraction one place to the right.
	moved := byte('.')
	for i := len(dst) - s.scale; i < len(dst); i++ {
		dst[i], moved = moved, dst[i]
	}
	return append(dst, moved)
}

// Add returns s + t, and reports whether that is small.
func (s Small) Add(t Small) (Small, bool) {
	ok := s.rescale(t.scale) && t.rescale(s.scale)
	s.coefficient += t.coefficient
	return s, ok && s.magnitude() < smallLimit
}

// Subtract returns s - t, and reports whether that is small.
func (s Small) Subtract(t Small) (Small, bool) { return s.Add(Small{-t.coefficient, t.scale}) }

// Multiply returns s × t, and reports whether that is small.
func (s Small) Multiply(t Small) (Small, bool) {
	high, low := bits.Mul64(s.magnitude(), t.magnitude())
	product := Small{s.coefficient * t.coefficient, s.scale + t.scale}
	return product, high == 0 && low < smallLimit && product.scale <= maxSmallScale
}

// Divide returns s ÷ t with the given scale, rounded by HalfUp. It reports false unless that is small.
func (s Small) Divide(t Small, scale int) (Small, bool) {
	// The result's coefficient is that of s, times 10^shift, divided by that of t. Rescaling t
	// keeps shift from being negative.
	ok := t.rescale(s.scale - scale)
	shift := scale + t.scale - s.scale
	if !ok || shift > smallDigits || scale < 0 || scale > maxSmallScale {
		return Small{}, false
	}

	high, low := bits.Mul64(s.magnitude(), powersOfTen[shift])
	if high >= t.magnitude() { // the quotient exceeds 64 bits, or t is zero
		return Small{}, false
	}
	whole, rest := bits.Div64(high, low, t.magnitude())

	result := Small{int64(whole), scale}
	if 2*rest >= t.magnitude() {
		result.coefficient++
	}
	if (s.coefficient < 0) != (t.coefficient < 0) {
		result.coefficient = -result.coefficient
	}
	return result, whole < smallLimit-1 // rounding may have added 1
}

// Round returns s with the given scale, rounded by HalfUp. It reports false unless that is small.
func (s Small) Round(scale int) (Small, bool) {
	if scale == s.scale {
		return s, true
	}
	return s.Divide(Small{coefficient: 1}, scale)
}

// roundBy returns s with the given scale. It handles the modes HalfUp, Floor, Ceiling and Down. It
// reports false if the result is not small, and for any other mode if digits must be dropped.
func (s Small) roundBy(mode Rounding, scale int) (Small, bool) {
	dropped := s.scale - scale
	if mode == HalfUp || dropped <= 0 {
		return s.Round(scale)
	}
	if scale < 0 || dropped > smallDigits {
		return Small{}, false
	}

	unit := int64(powersOfTen[dropped])
	whole, rest := s.coefficient/unit, s.coefficient%unit
	switch {
	case mode == Floor && rest < 0:
		whole--
	case mode == Ceiling && rest > 0:
		whole++
	}
	return Small{whole, scale}, mode == Floor || mode == Ceiling || mode == Down
}

// Float returns the nearest float. It reports false if the coefficient or the power of ten may not
// be exact as a float, because their quotient could then be rounded twice.
func (s Small) Float() (float64, bool) {
	if s.magnitude() > 1<<53 || s.scale > smallDigits {
		return 0, false
	}
	return float64(s.coefficient) / float64(powersOfTen[s.scale]), true
}

// Compare orders s and t. It reports false unless both are small at the greater scale.
func (s Small) Compare(t Small) (order int, ok bool) {
	ok = s.rescale(t.scale) && t.rescale(s.scale)
	return cmp.Compare(s.coefficient, t.coefficient), ok
}

func parseBoth(a, b []byte) (x, y Small, ok bool) {
	x, okX := ParseSmall(a)
	y, okY := ParseSmall(b)
	return x, y, okX && okY
}

// addSmall returns a + sign × b, or nil unless both and the result are small.
func addSmall(a, b []byte, sign int64) []byte {
	if x, y, ok := parseBoth(a, b); ok {
		if sum, ok := x.Add(Small{sign * y.coefficient, y.scale}); ok {
			return sum.Append(nil)
		}
	}
	return nil
}

// multiplySmall returns a × b, or nil unless both and their product are small.
func multiplySmall(a, b []byte) []byte {
	if x, y, ok := parseBoth(a, b); ok {
		if product, ok := x.Multiply(y); ok {
			return product.Append(nil)
		}
	}
	return nil
}

// compareSmall orders two JSON numbers. It reports false unless both fit into a Small.
func compareSmall(a, b []byte) (order int, ok bool) {
	if x, y, ok := parseBoth(a, b); ok {
		return x.Compare(y)
	}
	return 0, false
}
