package expression

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"

	"github.com/weirstream/weir/topology/internal/eval/decimal"
	"github.com/weirstream/weir/topology/internal/eval/function"
	"github.com/weirstream/weir/topology/row"
)

// This file has the arithmetic and the rounding of decimals at run time. A decimal is held as its
// digits in text form, on which package decimal calculates. decimal_types.go decides at compile time
// which parts of an expression are decimals.

// These are the internal names of decimal(x), of the function exact, of round(x, places) and of
// roundHalfEven(x, places).
const decimalName, exactName, halfUpName, halfEvenName = "$decimal", "$exact", "$round", "$roundHalfEven"

// valueFunctions are the functions that package typed and the virtual machine of the library expr
// share. An absent argument is null.
var valueFunctions = map[string]func(x, y row.Value) (row.Value, error){
	decimalName:  func(x, _ row.Value) (row.Value, error) { return x.As(row.Decimal) },
	exactName:    exact,
	halfUpName:   rounding("round", decimal.HalfUp),
	halfEvenName: rounding("roundHalfEven", decimal.HalfEven),

	timePrefix + "==": comparingTimes("=="),
	timePrefix + "!=": comparingTimes("!="),
	timePrefix + "<":  comparingTimes("<"),
	timePrefix + "<=": comparingTimes("<="),
	timePrefix + ">":  comparingTimes(">"),
	timePrefix + ">=": comparingTimes(">="),
	timePrefix + "in": amongTimes(),
}

// rounding returns a function that rounds in the given mode. Its errors begin with name.
func rounding(name string, mode decimal.Rounding) func(x, places row.Value) (row.Value, error) {
	return func(x, places row.Value) (row.Value, error) {
		v, err := round(x, places, mode)
		if err != nil {
			return v, fmt.Errorf("%s: %w", name, err)
		}
		return v, nil
	}
}

// exact converts a number to a decimal and leaves other values unchanged. Users cannot call it.
// decimal_types.go wraps it around operands that must be calculated as decimals.
func exact(x, _ row.Value) (row.Value, error) {
	if !x.IsNumber() {
		return x, nil
	}
	return x.As(row.Decimal)
}

// boxed adapts one of valueFunctions to expr's virtual machine, which passes Go values.
func boxed(name string) func(params ...any) (any, error) {
	return func(params ...any) (any, error) {
		// exact leaves anything but a number unchanged, so such a value needs no conversion.
		if name == exactName && !isGoNumber(params[0]) {
			return params[0], nil
		}
		var of [2]row.Value
		for i, x := range params {
			var err error
			if of[i], err = row.FromGo(x); err != nil {
				return nil, err
			}
		}
		v, err := valueFunctions[name](of[0], of[1])
		return v.Exact(), err
	}
}

// round rounds x to the given number of places after the point. A null stays null.
func round(x, places row.Value, mode decimal.Rounding) (row.Value, error) {
	if x.IsNull() {
		return x, nil
	}
	n, err := places.As(row.Int)
	if err != nil || n.IsNull() {
		return row.Value{}, fmt.Errorf("the number of places is of type %s, want int", places.Kind())
	}
	return function.Round(x, n.Int(), mode)
}

// applyToDigits applies an arithmetic operator to the digits of two decimals.
func applyToDigits(operator string, a, b []byte) ([]byte, error) {
	switch operator {
	case "+":
		return decimal.Add(a, b)
	case "-":
		return decimal.Subtract(a, b)
	case "*":
		return decimal.Multiply(a, b)
	case "/":
		return decimal.Divide(a, b)
	case "%":
		return decimal.Remainder(a, b)
	}
	return power(a, b)
}

func eitherDecimal(l, r row.Value) bool {
	return l.Kind() == row.IsDecimal || r.Kind() == row.IsDecimal
}

// calculate applies an arithmetic operator to two numbers as decimals.
func calculate(operator string, l, r row.Value) (row.Value, error) {
	if !l.IsNumber() || !r.IsNumber() {
		return row.Value{}, noResult(operator, l, r)
	}
	a, err := l.As(row.Decimal)
	if err != nil {
		return a, err
	}
	b, err := r.As(row.Decimal)
	if err != nil {
		return b, err
	}
	digits, err := applyToDigits(operator, a.Text(), b.Text())
	if err != nil {
		return row.Value{}, fmt.Errorf("%s %s %s: %w", a.Text(), operator, b.Text(), err)
	}
	return row.OfDecimal(digits), nil
}

// maxPower limits the exponent of **. Beyond it, every base but 0, 1 and -1 is out of range.
const maxPower = 400

// power raises a decimal to a whole exponent by repeated multiplication. The arguments and the
// result are the digits of decimals.
func power(base, exponent []byte) (result []byte, err error) {
	n, whole := decimal.Int64(exponent)
	if !whole || n < -maxPower || n > maxPower {
		return nil, fmt.Errorf("expected a whole exponent from %d to %d; float(x) ** y takes any", -maxPower, maxPower)
	}
	result = []byte("1")
	for i := int64(0); i < max(n, -n) && err == nil; i++ {
		result, err = decimal.Multiply(result, base)
	}
	if n < 0 && err == nil {
		return decimal.Divide([]byte("1"), result)
	}
	return result, err
}

// decimalFunction applies the numeric function or operator called name to arguments of which at
// least one is a decimal. It converts them all to decimals, and flattens lists.
func decimalFunction(name string, arguments []any) (row.Value, error) {
	numbers, err := appendDecimals(nil, arguments)
	if err != nil {
		return row.Value{}, fmt.Errorf("%s: %w", name, err)
	}
	switch name {
	case "min":
		return slices.MinFunc(numbers, row.Value.Order), nil
	case "max":
		return slices.MaxFunc(numbers, row.Value.Order), nil
	case "mean":
		return mean(numbers)
	case "median": // the mean of the middle number, or of the middle two
		slices.SortStableFunc(numbers, row.Value.Order)
		return mean(numbers[(len(numbers)-1)/2 : len(numbers)/2+1])
	case "**":
		return calculate(name, numbers[0], numbers[1])
	}
	return decimalUnary(name, numbers[0])
}

// decimalUnary applies a sign or a function of one argument to the decimal x. round rounds a half
// away from zero, and int cuts off the fraction.
func decimalUnary(name string, x row.Value) (row.Value, error) {
	zero := row.OfInt(0)
	switch name {
	case "-":
		return calculate(name, zero, x)
	case "abs":
		return row.OfDecimal(bytes.TrimPrefix(x.Text(), []byte("-"))), nil
	case "ceil":
		return round(x, zero, decimal.Ceiling)
	case "floor":
		return round(x, zero, decimal.Floor)
	case "round":
		return round(x, zero, decimal.HalfUp)
	case "float":
		return x.As(row.Float)
	case "int":
		whole, err := round(x, zero, decimal.Down)
		if err != nil {
			return whole, err
		}
		return whole.As(row.Int)
	}
	return x, nil // unary plus
}

// appendDecimals appends the numbers among arguments, and those in lists, as decimals.
func appendDecimals(dst []row.Value, arguments []any) (_ []row.Value, err error) {
	for _, x := range arguments {
		if list, ok := x.([]any); ok {
			if dst, err = appendDecimals(dst, list); err != nil {
				return nil, err
			}
			continue
		}
		v, err := row.FromGo(x)
		if err != nil || !v.IsNumber() {
			return nil, fmt.Errorf("a value is of type %s, want a number", v.Kind())
		}
		if v, err = v.As(row.Decimal); err != nil {
			return nil, err
		}
		dst = append(dst, v)
	}
	return dst, nil
}

func mean(numbers []row.Value) (total row.Value, err error) {
	total = row.OfInt(0)
	for _, v := range numbers {
		if total, err = calculate("+", total, v); err != nil {
			return total, err
		}
	}
	return calculate("/", total, row.OfDecimal(strconv.AppendInt(nil, int64(len(numbers)), 10)))
}

// sortKey turns a number into a string that sorts as its exact value does, for the careful program
// (large.go). It leaves any other value unchanged.
func sortKey(params ...any) (any, error) {
	if !isGoNumber(params[0]) {
		return params[0], nil
	}
	numbers, err := appendDecimals(nil, params)
	if err != nil {
		return nil, err
	}
	return decimal.SortKey(numbers[0].Text()), nil
}
