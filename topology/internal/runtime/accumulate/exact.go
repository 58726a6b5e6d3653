package accumulate

import (
	"bytes"
	"encoding/binary"
	"math"
	"math/big"
	"slices"
	"strconv"

	"github.com/weirstream/weir/topology/row"
)

// exact is a number that is never rounded: digits × 2^exponent, or digits × 10^exponent if decimal is
// set. It is stored as the exponent (2 bytes), the sign (1 byte), the number of 8-byte words (1 byte)
// and the magnitude in these words. Zero with exponent 0 may also be stored as no bytes at all.
type exact struct {
	decimal  bool
	digits   big.Int
	exponent int
	scratch  big.Int
}

// A sum of squares of floats has at most 4,300 bits, so its words can be counted in one byte.
const exactHeader, wordSize, wordBits = 4, 8, 64

// load reads a stored number and returns the bytes after it.
func (x *exact) load(b []byte) (rest []byte, err error) {
	if len(b) == 0 {
		x.digits.SetInt64(0)
		x.exponent = 0
		return nil, nil
	}
	if len(b) < exactHeader || len(b) < exactHeader+wordSize*int(b[3]) {
		return nil, errCorrupt
	}
	end := exactHeader + wordSize*int(b[3])
	x.exponent = int(int16(binary.BigEndian.Uint16(b)))
	x.digits.SetBytes(b[exactHeader:end])
	if b[2] != 0 {
		x.digits.Neg(&x.digits)
	}
	return b[end:], nil
}

// append appends the stored form of x.
func (x *exact) append(dst []byte) []byte {
	words, sign := (x.digits.BitLen()+wordBits-1)/wordBits, byte(0)
	if x.digits.Sign() < 0 {
		sign = 1
	}
	dst = append(binary.BigEndian.AppendUint16(dst, uint16(x.exponent)), sign, byte(words))
	dst = append(dst, make([]byte, words*wordSize)...)
	x.digits.FillBytes(dst[len(dst)-words*wordSize:])
	return dst
}

// set sets x to v. A number that is neither an int nor a decimal is converted to a float first.
func (x *exact) set(v row.Value) {
	x.exponent = 0
	switch v.Kind() {
	case row.IsInt:
		x.digits.SetInt64(v.Int())
	case row.IsDecimal:
		x.setDecimal(v.Text())
	default:
		fraction, exponent := math.Frexp(v.Float())
		x.digits.SetInt64(int64(fraction * (1 << floatDigits)))
		x.exponent = exponent - floatDigits
	}
}

// setDecimal sets x from the text of a decimal, such as -12.50. narrowDecimal parses the digits into
// one word, short.low. If they may not fit, it still gives the right exponent, and big.Int parses them.
func (x *exact) setDecimal(plain []byte) {
	short, ok := narrowDecimal(plain)
	x.exponent = short.exponent
	if !ok {
		x.digits.SetString(string(bytes.Replace(plain, []byte("."), nil, 1)), 10)
		return
	}

	x.digits.SetUint64(short.low)
	if short.negative {
		x.digits.Neg(&x.digits)
	}
}

// power returns the radix to the power of n, valid until the next call.
func (x *exact) power(n int) *big.Int {
	if x.decimal {
		return x.scratch.Exp(big.NewInt(10), big.NewInt(int64(n)), nil)
	}
	return x.scratch.Lsh(x.scratch.SetInt64(1), uint(n))
}

// rescale changes the exponent. The value must be a multiple of the radix to that power.
func (x *exact) rescale(exponent int) {
	switch by := x.exponent - exponent; {
	case by > 0 && !x.decimal:
		x.digits.Lsh(&x.digits, uint(by))
	case by > 0:
		x.digits.Mul(&x.digits, x.power(by))
	case by < 0:
		x.digits.Quo(&x.digits, x.power(-by))
	}
	x.exponent = exponent
}

// add adds y, or subtracts it if weight is negative. It may change the exponent of y.
func (x *exact) add(y *exact, weight int64) {
	least := min(x.exponent, y.exponent)
	x.rescale(least)
	y.rescale(least)
	if weight < 0 {
		x.digits.Sub(&x.digits, &y.digits)
	} else {
		x.digits.Add(&x.digits, &y.digits)
	}
}

func (x *exact) square() {
	x.digits.Set(x.scratch.Mul(&x.digits, &x.digits))
	x.exponent *= 2
}

// quotient returns x / divisor, rounded once to precision bits.
func (x *exact) quotient(divisor *big.Int, precision uint) *big.Float {
	x.rescale(min(x.exponent, 0))
	scaled := new(big.Int).Mul(divisor, x.power(-x.exponent))
	return new(big.Float).SetPrec(precision).Quo(new(big.Float).SetInt(&x.digits), new(big.Float).SetInt(scaled))
}

// appendPlain appends the text of a decimal x, such as 0.05. The exponent must not be positive.
func (x *exact) appendPlain(dst []byte) []byte {
	if x.digits.Sign() < 0 {
		dst = append(dst, '-')
	}
	start := len(dst)
	if n := x.digits.Int64(); x.digits.IsInt64() {
		dst = strconv.AppendUint(dst, uint64(max(n, -n)), 10)
	} else {
		dst = x.scratch.Abs(&x.digits).Append(dst, 10)
	}
	if x.exponent == 0 {
		return dst
	}

	for len(dst)-start <= -x.exponent {
		dst = slices.Insert(dst, start, '0')
	}
	return slices.Insert(dst, len(dst)+x.exponent, '.')
}

// nearest returns x / n as a float, which is infinite after an overflow.
func (x *exact) nearest(n int64) float64 {
	result, _ := x.quotient(big.NewInt(n), floatDigits).Float64()
	return result
}
