package decimal

import (
	"errors"
	"fmt"

	"github.com/cockroachdb/apd/v3"
)

// QuotientScale is the number of digits after the point to which a quotient is rounded.
const QuotientScale = 38

// ErrDivisionByZero is returned by Divide and Remainder.
var ErrDivisionByZero = errors.New("division by zero")

// Rounding is a rounding mode.
type Rounding = apd.Rounder

// The rounding modes. HalfUp rounds a tie away from zero, and Down rounds towards zero.
const (
	HalfUp   = apd.RoundHalfUp
	HalfEven = apd.RoundHalfEven
	Floor    = apd.RoundFloor
	Ceiling  = apd.RoundCeiling
	Down     = apd.RoundDown
)

// Add returns a + b.
func Add(a, b []byte) ([]byte, error) {
	if result := addSmall(a, b, 1); result != nil {
		return result, nil
	}
	return apply(apd.BaseContext.Add, a, b)
}

// Subtract returns a - b.
func Subtract(a, b []byte) ([]byte, error) {
	if result := addSmall(a, b, -1); result != nil {
		return result, nil
	}
	return apply(apd.BaseContext.Sub, a, b)
}

// Multiply returns a × b.
func Multiply(a, b []byte) ([]byte, error) {
	if result := multiplySmall(a, b); result != nil {
		return result, nil
	}
	return apply(apd.BaseContext.Mul, a, b)
}

// Remainder returns the remainder of a / b, which has the sign of a.
func Remainder(a, b []byte) ([]byte, error) {
	return apply(func(d, x, y *apd.Decimal) (apd.Condition, error) {
		if y.IsZero() {
			return 0, ErrDivisionByZero
		}
		return apd.BaseContext.WithPrecision(2*(MaxDigits+MaxScale)).Rem(d, x, y)
	}, a, b)
}

// Divide returns a / b, rounded half to even at QuotientScale digits after the point, or at the
// scale of a if that is greater. Trailing zeros beyond the scale of a are removed.
func Divide(a, b []byte) ([]byte, error) {
	var x, y apd.Decimal
	if err := errors.Join(load(&x, a), load(&y, b)); err != nil {
		return nil, err
	}
	if y.IsZero() {
		return nil, ErrDivisionByZero
	}
	return text(quotient(&x, &y, min(x.Exponent, -QuotientScale), HalfEven), int(x.Exponent))
}

// Round returns a with exactly the given number of digits after the point. A negative number of
// places rounds to tens, hundreds and so on.
func Round(a []byte, places int64, mode Rounding) ([]byte, error) {
	if places < -MaxDigits || places > MaxScale {
		return nil, fmt.Errorf("cannot round to %d places, expected %d to %d", places, -MaxDigits, MaxScale)
	}
	if s, ok := ParseSmall(a); ok {
		if s, ok = s.roundBy(mode, int(places)); ok {
			return s.Append(nil), nil
		}
	}

	var x apd.Decimal
	if err := load(&x, a); err != nil {
		return nil, err
	}
	return text(quotient(&x, apd.New(1, 0), int32(-places), mode), -MaxScale)
}

// quotient returns x / y with the given exponent. It divides the coefficients, so the result is
// rounded only once.
func quotient(x, y *apd.Decimal, exponent int32, mode Rounding) *apd.Decimal {
	var dividend, divisor, power, rest apd.BigInt
	dividend.Set(&x.Coeff)
	divisor.Set(&y.Coeff)
	scaled, shift := &dividend, int64(x.Exponent-y.Exponent-exponent)
	if shift < 0 {
		scaled, shift = &divisor, -shift
	}
	scaled.Mul(scaled, power.Exp(apd.NewBigInt(10), apd.NewBigInt(shift), nil))
	d := &apd.Decimal{Negative: x.Negative != y.Negative, Exponent: exponent}
	d.Coeff.QuoRem(&dividend, &divisor, &rest)
	// Comparing twice the remainder with the divisor tells whether the dropped part is below, at or
	// above one half.
	if rest.Sign() != 0 && mode.ShouldAddOne(&d.Coeff, d.Negative, rest.Add(&rest, &rest).Cmp(&divisor)) {
		d.Coeff.Add(&d.Coeff, apd.NewBigInt(1))
	}
	return d
}

// apply runs an operation of package apd on two decimals, and returns the result in plain form.
func apply(operation func(d, x, y *apd.Decimal) (apd.Condition, error), a, b []byte) ([]byte, error) {
	var n struct{ x, y, result apd.Decimal }
	if err := errors.Join(load(&n.x, a), load(&n.y, b)); err != nil {
		return nil, err
	}
	if _, err := operation(&n.result, &n.x, &n.y); err != nil {
		return nil, err
	}
	return text(&n.result, -MaxScale)
}

// load parses a decimal in plain form into d.
func load(d *apd.Decimal, plain []byte) error {
	var buf scratch
	p, err := split(plain, &buf)
	if err != nil {
		return err
	}
	d.Negative, d.Exponent = p.negative, int32(p.exponent)
	if len(p.digits) > 18 { // may not fit into an int64
		d.Coeff.SetString(string(p.digits), 10)
		return nil
	}
	var n int64
	for _, c := range p.digits {
		n = n*10 + int64(c-'0')
	}
	d.Coeff.SetInt64(n)
	return nil
}

// text returns the plain form of d. It drops trailing zeros as long as the exponent of d is below
// the given one. With -2, for example, 1.5000 becomes 1.50.
func text(d *apd.Decimal, exponent int) ([]byte, error) {
	p := parts{exponent: int(d.Exponent)}
	if !d.IsZero() {
		p.negative, p.digits = d.Negative, d.Coeff.Append(nil, 10)
	}
	return p.trim(exponent).appendBounded(make([]byte, 0, len(p.digits)+len("-0.")))
}
