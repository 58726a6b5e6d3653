package expression

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math"
	"reflect"

	"github.com/weirstream/weir/topology/internal/eval/intmath"
	"github.com/weirstream/weir/topology/row"
)

// This file defines the operators for all values. Package typed and expr's machine both call them.

// negate implements the unary minus. Negating the least int64 is an overflow, and so an error. An
// int of more than 64 bits (IsLargeInt) counts as its nearest float, as in the binary +, - and *,
// so its result may lose digits.
func negate(v row.Value) (row.Value, error) {
	switch v.Kind() {
	case row.IsInt:
		n, err := intmath.Subtract(0, v.Int())
		return row.OfInt(n), err
	case row.IsFloat, row.IsLargeInt:
		return row.OfFloat(-v.Float()), nil
	case row.IsDecimal:
		return decimalUnary("-", v)
	}
	return row.Value{}, fmt.Errorf("a value of type %s cannot be negated", v.Kind())
}

// operation returns the definition of a binary operator, or nil if this file has none, as for **.
func operation(operator string) func(l, r row.Value) (row.Value, error) {
	switch operator {
	case "==":
		return func(l, r row.Value) (row.Value, error) { return row.OfBool(equal(l, r)), nil }
	case "!=":
		return func(l, r row.Value) (row.Value, error) { return row.OfBool(!equal(l, r)), nil }
	case "<":
		return comparison(func(order int) bool { return order < 0 })
	case "<=":
		return comparison(func(order int) bool { return order <= 0 })
	case ">":
		return comparison(func(order int) bool { return order > 0 })
	case ">=":
		return comparison(func(order int) bool { return order >= 0 })
	case "contains":
		return textual(bytes.Contains)
	case "startsWith":
		return textual(bytes.HasPrefix)
	case "endsWith":
		return textual(bytes.HasSuffix)
	}
	return arithmetic(operator)
}

// equal implements ==. Numbers are compared by value, whatever their kinds. If one is a float and
// neither is a decimal, they are compared as floats. NaN equals nothing. Other values of different
// kinds are unequal, and null equals null.
func equal(l, r row.Value) bool {
	switch {
	case l.Kind() == row.IsInt && r.Kind() == row.IsInt:
		return l.Int() == r.Int()
	case l.IsNumber() && r.IsNumber():
		// Order agrees with == on numbers, except that it takes two NaNs for equal. Both paths below
		// rule that out. Order compares ints of any size and decimals exactly.
		if (l.Kind() == row.IsFloat || r.Kind() == row.IsFloat) && !eitherDecimal(l, r) {
			return l.Float() == r.Float()
		}
		return !isNaN(l) && !isNaN(r) && l.Order(r) == 0
	case l.Kind() != r.Kind():
		return false
	case l.Kind() == row.IsString:
		return bytes.Equal(l.Text(), r.Text())
	case l.Kind() == row.IsJSON:
		return reflect.DeepEqual(l.Go(), r.Go())
	}
	return l.Kind() == row.Null || l.Bool() == r.Bool()
}

// comparison orders numbers and strings. Any comparison with NaN is false.
func comparison(holds func(order int) bool) func(l, r row.Value) (row.Value, error) {
	return func(l, r row.Value) (row.Value, error) {
		switch {
		case l.Kind() == row.IsInt && r.Kind() == row.IsInt:
			return row.OfBool(holds(cmp.Compare(l.Int(), r.Int()))), nil
		case l.IsNumber() && r.IsNumber():
			return row.OfBool(!isNaN(l) && !isNaN(r) && holds(l.Order(r))), nil
		case l.Kind() == row.IsString && r.Kind() == row.IsString:
			return row.OfBool(holds(bytes.Compare(l.Text(), r.Text()))), nil
		}
		return row.Value{}, fmt.Errorf("a value of type %s cannot be compared with one of type %s", l.Kind(), r.Kind())
	}
}

func isNaN(v row.Value) bool { return v.Kind() == row.IsFloat && math.IsNaN(v.Float()) }

// textual returns an operator on two strings, such as contains. Its result is false if an operand is
// null, as in expr.
func textual(holds func(text, part []byte) bool) func(l, r row.Value) (row.Value, error) {
	return func(l, r row.Value) (row.Value, error) {
		switch {
		case l.IsNull() || r.IsNull():
			return row.OfBool(false), nil
		case l.Kind() == row.IsString && r.Kind() == row.IsString:
			return row.OfBool(holds(l.Text(), r.Text())), nil
		}
		return row.Value{}, fmt.Errorf("values of type %s and %s, want strings", l.Kind(), r.Kind())
	}
}

var errModuloZero = errors.New("remainder of a division by zero")

// arithmetic returns the definition of +, -, *, / or %, and nil for any other operator. It computes
// with ints if both operands are ints, with decimals if one is a decimal, and otherwise with floats.
// A quotient of ints is a float, as in expr.
func arithmetic(operator string) func(l, r row.Value) (row.Value, error) {
	var ints func(a, b int64) (int64, error)
	var floats func(a, b float64) row.Value
	switch operator {
	case "+":
		return plus
	case "-":
		ints = intmath.Subtract
		floats = func(a, b float64) row.Value { return row.OfFloat(a - b) }
	case "*":
		ints = intmath.Multiply
		floats = func(a, b float64) row.Value { return row.OfFloat(a * b) }
	case "/":
		floats = func(a, b float64) row.Value { return row.OfFloat(a / b) }
	case "%":
		return remainder
	default:
		return nil
	}
	return func(l, r row.Value) (row.Value, error) {
		switch {
		case ints != nil && l.Kind() == row.IsInt && r.Kind() == row.IsInt:
			n, err := ints(l.Int(), r.Int())
			return row.OfInt(n), err
		case eitherDecimal(l, r):
			return calculate(operator, l, r)
		case l.IsNumber() && r.IsNumber():
			return floats(l.Float(), r.Float()), nil
		}
		return row.Value{}, noResult(operator, l, r)
	}
}

func noResult(operator string, l, r row.Value) error {
	return fmt.Errorf("%s is not defined for values of type %s and %s", operator, l.Kind(), r.Kind())
}

// remainder implements %. It takes ints and decimals. It also takes a float that still has its
// source text, as one read from a record does, if that text is a whole number such as 200.0.
// Value.As converts such a float to an int by its digits. A computed float has no text, so it is an
// error even if it is whole. So are null and a divisor of zero.
func remainder(l, r row.Value) (row.Value, error) {
	if l.Kind() == row.IsInt && r.Kind() == row.IsInt && r.Int() != 0 {
		return row.OfInt(l.Int() % r.Int()), nil
	}
	if eitherDecimal(l, r) {
		return calculate("%", l, r)
	}
	a, errA := l.As(row.Int)
	b, errB := r.As(row.Int)
	switch {
	case errA != nil || errB != nil || a.IsNull() || b.IsNull():
		return row.Value{}, noResult("%", l, r)
	case b.Int() == 0:
		return row.Value{}, errModuloZero
	}
	return row.OfInt(a.Int() % b.Int()), nil
}

// plus implements +, which adds numbers and joins strings. An overflow of ints is an error.
func plus(l, r row.Value) (row.Value, error) {
	switch {
	case l.Kind() == row.IsInt && r.Kind() == row.IsInt:
		n, err := intmath.Add(l.Int(), r.Int())
		return row.OfInt(n), err
	case eitherDecimal(l, r):
		return calculate("+", l, r)
	case l.IsNumber() && r.IsNumber():
		return row.OfFloat(l.Float() + r.Float()), nil
	case l.Kind() == row.IsString && r.Kind() == row.IsString:
		return row.OfText(append(append([]byte{}, l.Text()...), r.Text()...)), nil
	}
	return row.Value{}, noResult("+", l, r)
}
