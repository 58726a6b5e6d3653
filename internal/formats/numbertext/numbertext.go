// Package numbertext takes the text of a decimal number apart. Decimal arithmetic and the encoders of
// schemas both use it, so they accept the same spellings.
package numbertext

// MaxExponent caps the magnitude of an exponent, so that parsing it cannot overflow. No text has
// nearly that many digits to make up for such an exponent. So a caller still finds the capped
// number too large or too precise, as it would the real one.
const MaxExponent = 1 << 40

// Number is a number as it was written. Whole and Fraction are views into its text.
type Number struct {
	Negative        bool
	Whole, Fraction []byte
	Exponent        int64
}

// Parse reads a JSON number. It also accepts a plus sign, leading zeros, and a point that has digits on
// only one side.
func Parse(text []byte) (n Number, ok bool) {
	n.Negative, text = cutSign(text)
	n.Whole, text = CutDigits(text)
	if len(text) > 0 && text[0] == '.' {
		n.Fraction, text = CutDigits(text[1:])
	}
	ok = len(n.Whole)+len(n.Fraction) > 0
	if ok && len(text) > 0 {
		n.Exponent, ok = parseExponent(text)
	}
	return n, ok
}

// CutDigits splits text after its leading digits.
func CutDigits(text []byte) (digits, rest []byte) {
	n := 0
	for n < len(text) && text[n]-'0' <= 9 {
		n++
	}
	return text[:n], text[n:]
}

func cutSign(text []byte) (negative bool, rest []byte) {
	if len(text) > 0 && (text[0] == '-' || text[0] == '+') {
		return text[0] == '-', text[1:]
	}
	return false, text
}

// parseExponent reads an exponent such as e-5, which must be the whole of text. text is not empty.
func parseExponent(text []byte) (exponent int64, ok bool) {
	if text[0] != 'e' && text[0] != 'E' {
		return 0, false
	}
	negative, text := cutSign(text[1:])
	digits, rest := CutDigits(text)
	for _, c := range digits {
		exponent = min(exponent*10+int64(c-'0'), MaxExponent)
	}
	if negative {
		exponent = -exponent
	}
	return exponent, len(digits) > 0 && len(rest) == 0
}
