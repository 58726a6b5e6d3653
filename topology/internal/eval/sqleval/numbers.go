package sqleval

import (
	"fmt"
	"math"
	"strconv"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/internal/eval/decimal"
	"github.com/weirstream/weir/topology/internal/eval/function"
	"github.com/weirstream/weir/topology/internal/eval/intmath"
	"github.com/weirstream/weir/topology/row"
)

// This file has the arithmetic operators and the mathematical functions.

// operator is an arithmetic operator for each kind of number.
type operator struct {
	ints     func(a, b int64) (int64, error)
	decimals func(a, b []byte) ([]byte, error)
	doubles  func(a, b float64) float64
	// divides is true for / and %, whose right operand must not be zero.
	divides bool
}

var plus = operator{intmath.Add, decimal.Add, func(a, b float64) float64 { return a + b }, false}

var minus = operator{intmath.Subtract, decimal.Subtract, func(a, b float64) float64 { return a - b }, false}

var numbers = map[string]builder{
	"+": typed(plus.body),
	"-": typed(minus.body),
	"*": typed(operator{intmath.Multiply, decimal.Multiply, func(a, b float64) float64 { return a * b }, false}.body),
	"/": typed(operator{divideInts, divideDecimals, func(a, b float64) float64 { return a / b }, true}.body),
	"%": typed(operator{func(a, b int64) (int64, error) { return a % b, nil }, decimal.Remainder, math.Mod, true}.body),

	"ABS": typed(abs), "SIGN": typed(sign), "ROUND": rounding(decimal.HalfUp, math.Round),
	"FLOOR": rounding(decimal.Floor, math.Floor), "CEIL": rounding(decimal.Ceiling, math.Ceil),
	"SQRT": ofDouble(math.Sqrt), "EXP": ofDouble(math.Exp), "LN": ofDouble(math.Log), "LOG10": ofDouble(log10),
	"TRUNCATE": rounding(decimal.Down, math.Trunc), "LOG": plain(logarithm), "LOG2": ofDouble(log2),
	"E": constantDouble(math.E), "POWER": plain(power),
}

var trigonometry = map[string]builder{
	"SIN": ofDouble(math.Sin), "COS": ofDouble(math.Cos), "TAN": ofDouble(math.Tan),
	"ASIN": ofDouble(math.Asin), "ACOS": ofDouble(math.Acos), "ATAN": ofDouble(math.Atan),
	"SINH": ofDouble(math.Sinh), "COSH": ofDouble(math.Cosh), "TANH": ofDouble(math.Tanh),

	"PI":      constantDouble(math.Pi),
	"COT":     ofDouble(func(x float64) float64 { return 1 / math.Tan(x) }),
	"DEGREES": ofDouble(func(x float64) float64 { return x * (180 / math.Pi) }),
	"RADIANS": ofDouble(func(x float64) float64 { return x * (math.Pi / 180) }),
	"ATAN2": plain(func(v []row.Value) (row.Value, error) {
		return double(math.Atan2(v[0].Float(), v[1].Float()), v...)
	}),
}

var zero = row.OfInt(0)

// body returns the function that computes the call e of this operator. If the result is a time, the
// call adds or subtracts an interval, which shift does. The unary forms, such as -x, are computed
// with 0 as the left operand.
func (o operator) body(e *expr.Expr) body {
	switch {
	case e.Type.IsTemporal():
		return shift(e)
	case len(e.Args) == 1:
		return func(v []row.Value) (row.Value, error) { return o.apply(zero, v[0], e.Type) }
	}
	return func(v []row.Value) (row.Value, error) { return o.apply(v[0], v[1], e.Type) }
}

// apply computes the operator for two values that are not null. The type t of the result selects
// the arithmetic. A DECIMAL is rounded to the scale of t.
func (o operator) apply(a, b row.Value, t types.Type) (row.Value, error) {
	switch {
	case o.divides && b.Order(zero) == 0:
		return null, decimal.ErrDivisionByZero
	// An interval is an int, so the other operand is a DECIMAL or a DOUBLE, as in interval * 1.5.
	case t.IsInterval() && a.Kind() != b.Kind():
		return o.scaleInterval(a, b)
	case t.Kind == types.Double:
		f := o.doubles(a.Float(), b.Float())
		if isOrdinary(f) {
			return row.OfFloat(f), nil
		}
		return double(f, a, b)
	case t.Kind == types.Decimal:
		digits, err := o.decimals(digitsOf(a), digitsOf(b))
		if err != nil {
			return null, err
		}
		return fit(digits, t)
	}
	n, err := o.ints(a.Int(), b.Int())
	return row.OfInt(n), err
}

// digitsOf returns the text of an integer or a decimal.
func digitsOf(exact row.Value) []byte {
	if exact.Kind() == row.IsInt {
		return strconv.AppendInt(nil, exact.Int(), 10)
	}
	return exact.Text()
}

// divideInts returns a / b, truncated. Only the least int64 divided by -1 overflows. Multiplying by
// -1 gives the same results, and reports that overflow.
func divideInts(a, b int64) (int64, error) {
	if b == -1 {
		return intmath.Multiply(a, b)
	}
	return a / b, nil
}

// divideDecimals returns a / b with many more decimal places than any type has. It gets them by
// padding a with zeros before the division. The caller rounds the quotient again, to the scale of
// its type. Rounding twice could go wrong only after a long run of nines, and a divisor of n digits
// cannot give a run of more than n.
func divideDecimals(a, b []byte) ([]byte, error) {
	a, err := decimal.Round(a, 2*types.MaxPrecision+2, decimal.Down)
	if err != nil {
		return nil, err
	}
	return decimal.Divide(a, b)
}

func abs(e *expr.Expr) body {
	return func(v []row.Value) (row.Value, error) {
		if less(v[0], zero) {
			return minus.apply(zero, v[0], e.Type)
		}
		return v[0], nil
	}
}

func sign(e *expr.Expr) body {
	return func(v []row.Value) (row.Value, error) {
		if isNaN(v[0]) {
			return v[0], nil
		}
		return convert(row.OfInt(int64(v[0].Order(zero))), e.Type)
	}
}

// rounding builds ROUND, FLOOR, CEIL or TRUNCATE. The optional second argument is the number of
// decimal places, or the unit for a time. toWhole rounds a float to a whole number as mode does.
func rounding(mode decimal.Rounding, toWhole func(float64) float64) builder {
	return typed(func(e *expr.Expr) body {
		if e.Type.IsTemporal() {
			return roundTime(e)
		}
		return func(v []row.Value) (row.Value, error) {
			var places int64
			if len(v) > 1 {
				places = v[1].Int()
			}
			if places < -types.MaxPrecision || places > types.MaxPrecision {
				return null, fmt.Errorf("%s cannot keep %d places, expected -%d to %[3]d", e.Name, places, types.MaxPrecision)
			}
			if x := v[0]; x.Kind() == row.IsFloat {
				// function.Round computes with decimals, which cannot hold a very small or very
				// large float. Such a float has no significant digit within the allowed places, so
				// rounding it to a whole number is enough.
				if size := math.Abs(x.Float()); places == 0 || size < 1e-60 || size > 1e60 || isNaN(x) {
					return double(toWhole(x.Float()), x)
				}
			}
			rounded, err := function.Round(v[0], places, mode)
			if err != nil {
				return null, err
			}
			return convert(rounded, e.Type)
		}
	})
}

func ofDouble(f func(float64) float64) builder {
	return plain(func(v []row.Value) (row.Value, error) { return double(f(v[0].Float()), v...) })
}

// log10 is exact for the powers of ten, which math.Log10 is not.
func log10(x float64) float64 {
	y := math.Log10(x)
	if n := math.Round(y); x > 0 && math.Pow10(int(n)) == x {
		return n
	}
	return y
}

// logarithm is LOG(x), the natural logarithm, or LOG(base, x).
func logarithm(v []row.Value) (row.Value, error) {
	if len(v) == 1 {
		return double(math.Log(v[0].Float()), v...)
	}
	return double(math.Log(v[1].Float())/math.Log(v[0].Float()), v...)
}

func constantDouble(x float64) builder {
	return plain(func([]row.Value) (row.Value, error) { return row.OfFloat(x), nil })
}

// log2 rounds as Flink does, which math.Log2 does not.
func log2(x float64) float64 { return math.Log(x) / math.Ln2 }
