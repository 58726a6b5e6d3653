package function

import (
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/weirstream/weir/internal/facts/types"
)

// This file has the type rules of the operators, and those of many functions for numbers, times and
// aggregates. The package comment explains type rules.

// gives returns the rule of a function whose result always has the kind k.
func gives(k types.Kind) rule { return func([]Arg) (types.Type, error) { return types.Of(k), nil } }

// likeFirst is the rule of a function whose result has the type of its first argument.
func likeFirst(args []Arg) (types.Type, error) { return args[0].Type, nil }

// unify converts all arguments to their common type, and returns it.
func unify(args []Arg) (types.Type, error) {
	common := types.Of(types.Null)
	for _, a := range args {
		var ok bool
		if common, ok = types.Common(common, a.Type); !ok {
			return common, errTypes
		}
	}
	for i := range args {
		args[i].Type = common
	}
	return common, nil
}

// compare is the rule of comparisons. A string that is compared with a time is converted to that
// kind of time. If the common type is a DECIMAL, no argument is converted: the evaluator compares
// integers and decimals exactly, and a conversion could only lose digits.
func compare(args []Arg) (types.Type, error) {
	if err := checkComparable(args); err != nil {
		return types.Type{}, err
	}
	converted := slices.Clone(args)
	if i := slices.IndexFunc(args, func(a Arg) bool { return a.Type.IsTemporal() }); i >= 0 {
		for j := range converted {
			if converted[j].Type.Kind == types.String {
				converted[j].Type = types.Of(args[i].Type.Kind)
			}
		}
	}
	common, err := unify(converted)
	if common.Kind != types.Decimal {
		copy(args, converted)
	}
	return types.Of(types.Boolean), err
}

// nullIf is the rule of NULLIF(a, b), which compares both and returns a or null.
func nullIf(args []Arg) (types.Type, error) {
	_, err := compare(args)
	return args[0].Type, err
}

// conditions checks that the tests of a CASE or an IF are booleans. A bare NULL is allowed too.
func conditions(args []Arg) (types.Type, error) {
	t, err := unify(args)
	if err != nil || t.Kind != types.Boolean && t.Kind != types.Null {
		return t, errors.New("each WHEN needs a condition, such as x > 0")
	}
	return t, nil
}

// choice returns the rule of a CASE or an IF. The arguments are the operands, then pairs of a test
// and a result, and last the value of ELSE. operands is 1 for CASE x WHEN ..., and otherwise 0. The
// rule ofTests checks the operand and the tests together. The results get their common type.
func choice(operands int, ofTests rule) rule {
	return func(args []Arg) (types.Type, error) {
		const tests, results = 0, 1
		partOf := func(i int) int {
			if i == len(args)-1 || (i-operands)%2 == 1 {
				return results
			}
			return tests
		}
		var parts [2][]Arg
		for i, a := range args {
			parts[partOf(i)] = append(parts[partOf(i)], a)
		}
		_, testsErr := ofTests(parts[tests])
		t, err := unify(parts[results])
		for i := range args {
			part := &parts[partOf(i)]
			args[i], *part = (*part)[0], (*part)[1:]
		}
		return t, errors.Join(testsErr, err)
	}
}

// arithmetic returns the rule of one of + - * / %. A single argument means a sign, as in -x. The
// operands of a decimal operation keep their own types. Other numbers are converted to their common
// type.
func arithmetic(op byte) rule {
	return func(args []Arg) (types.Type, error) {
		a, b := args[0].Type, args[len(args)-1].Type
		if len(args) == 1 && a.IsInterval() {
			return a, nil
		}
		if a.IsInterval() || b.IsInterval() {
			return withInterval(op, a, b)
		}
		switch common, ok := types.Common(a, b); {
		case common.IsTemporal():
			return common, errors.New("a time can only be moved by an INTERVAL; use TIMESTAMPDIFF for the distance of two")
		case !ok, !common.IsNumber() && common.Kind != types.Null:
			return common, errTypes
		case common.Kind == types.Decimal && len(args) == 2 && a.IsNumber() && b.IsNumber():
			return decimalResult(op, a, b), nil
		// A decimal keeps its type under a unary + or -, or if the other operand is NULL.
		case common.Kind == types.Decimal:
			return common, nil
		}
		return unify(args)
	}
}

// decimalResult returns the type of a op b, where one operand is a DECIMAL and the other a DECIMAL
// or an integer. whole counts the digits before the point, and scale those after it. A sum or a
// difference gets one more whole digit for a carry, and a quotient gets at least six places. If the
// total exceeds types.MaxPrecision, DecimalOf or FitDecimal decides which digits go.
func decimalResult(op byte, a, b types.Type) types.Type {
	wholeA, wholeB := a.WholeDigits(), b.WholeDigits()
	whole, scale := max(wholeA, wholeB)+1, max(a.Scale, b.Scale)
	switch op {
	case '*':
		whole, scale = wholeA+wholeB+1, a.Scale+b.Scale
	case '/':
		whole, scale = wholeA+b.Scale, max(6, a.Scale+wholeB+b.Scale+1)
		return types.DecimalOf(whole+scale, scale)
	case '%':
		whole = min(wholeA, wholeB)
	default:
		// At the greatest precision, FitDecimal may drop a place to make room for the carry digit,
		// which would round the sum. For equal scales, omit that digit instead.
		if a.Scale == b.Scale {
			whole = min(whole, types.MaxPrecision-scale)
		}
	}
	return types.FitDecimal(whole, scale)
}

// withInterval returns the type of an arithmetic operation in which at least one operand is an
// interval.
func withInterval(op byte, a, b types.Type) (types.Type, error) {
	if op == '/' && b.IsNumber() {
		return a, nil
	}
	// Put the interval on the right, so that the cases below cover both orders.
	if op != '-' && !b.IsInterval() {
		a, b = b, a
	}
	switch {
	case op == '*' && a.IsNumber():
		return b, nil
	// An interval moves a time, or combines with another interval of the same type.
	case (op == '+' || op == '-') && (a.IsTemporal() || a == b):
		return a, nil
	}
	return a, errTypes
}

// doubles converts all arguments to DOUBLE, which is also the type of the result.
func doubles(args []Arg) (types.Type, error) {
	for i := range args {
		args[i].Type = types.Of(types.Double)
	}
	return args[0].Type, nil
}

// round is the rule of ROUND(number, places) and TRUNCATE, where places defaults to 0. Only a
// DECIMAL changes its type. If it loses places, it gets one more whole digit, because 9.99 rounds
// to 10.0. If places is no literal, it keeps its scale and gets that digit too.
func round(args []Arg) (types.Type, error) {
	t, places := args[0].Type, 0
	if len(args) > 1 && !args[1].Literal {
		return withCarry(t), nil
	}
	if len(args) > 1 {
		var err error
		places, err = strconv.Atoi(args[1].Text)
		if err != nil || places < -types.MaxPrecision || places > types.MaxPrecision {
			return t, fmt.Errorf("the places must be from -%d to %[1]d", types.MaxPrecision)
		}
	}
	if t.Kind != types.Decimal || places >= t.Scale {
		return t, nil
	}
	scale := max(places, 0)
	return types.DecimalOf(t.WholeDigits()+1+scale, scale), nil
}

// sign is the rule of SIGN, whose result has the type of its argument. A type such as DECIMAL(2,2)
// cannot hold 1, and so gets a whole digit.
func sign(args []Arg) (types.Type, error) {
	if t := args[0].Type; t.Kind == types.Decimal && t.WholeDigits() == 0 {
		return types.DecimalOf(t.Precision+1, t.Scale), nil
	}
	return args[0].Type, nil
}

var errNoDate = errors.New("a TIME has no date; use HOUR, MINUTE, SECOND or MILLISECOND")

// extract is the rule of EXTRACT(unit FROM value), whose arguments are the unit and the value.
func extract(args []Arg) (types.Type, error) {
	ofClock := []string{"HOUR", "MINUTE", "SECOND", "MILLISECOND", "MICROSECOND", "NANOSECOND"}
	if args[1].Type.Kind == types.Time && !slices.Contains(ofClock, args[0].Text) {
		return types.Type{}, errNoDate
	}
	return types.Of(types.BigInt), nil
}

// floor is the rule of FLOOR and CEIL. They take either a number, or a time and a unit. A TIME has
// no date, so its unit must be shorter than a day.
func floor(args []Arg) (types.Type, error) {
	switch t := args[0].Type; {
	case len(args) == 1 && (t.IsNumber() || t.Kind == types.Null):
		return round(args)
	case len(args) == 2 && t.IsTemporal():
		u, err := unit(args[1])
		if t.Kind == types.Time && (u.Kind == types.Months || u.Size >= types.Day) {
			return t, errNoDate
		}
		return t, err
	}
	return types.Type{}, errors.New("expected a number, or a time with a unit as in FLOOR(t TO HOUR)")
}

// dateTrunc is the rule of DATE_TRUNC(unit, time), which has the types of FLOOR(time TO unit).
func dateTrunc(args []Arg) (types.Type, error) {
	name := Arg{Text: types.UnitName(args[0].Text)}
	if name.Text == "CENTURY" || name.Text == "MILLENNIUM" {
		return types.Type{}, fmt.Errorf("SQL systems differ on where a %s starts; use FLOOR(time TO %[1]s)", name.Text)
	}
	return floor([]Arg{args[1], name})
}

func unit(a Arg) (types.Unit, error) {
	u, ok := types.UnitOf(a.Text)
	if !ok {
		return u, fmt.Errorf("%.40q is not a unit, expected %s", a.Text, types.UnitNames)
	}
	return u, nil
}

// timestampAdd is the rule of TIMESTAMPADD(unit, count, time). The result has the type of the time,
// which is first widened if it could not show the change: to more digits for microseconds and
// nanoseconds, and from a DATE to a TIMESTAMP for other units below a day.
func timestampAdd(args []Arg) (types.Type, error) {
	u, err := unit(args[0])
	switch t := &args[2].Type; {
	case u.Digits > 0 && t.IsTime():
		*t, _ = types.Common(*t, types.TimestampOf(types.Timestamp, u.Digits))
	case t.Kind == types.Date && u.Kind == types.Millis && u.Size < types.Day:
		*t = types.Of(types.Timestamp)
	}
	return args[2].Type, err
}

// dateFormat is the rule of DATE_FORMAT(time, pattern). It converts a string or a NULL in place of
// the time to a TIMESTAMP.
func dateFormat(args []Arg) (types.Type, error) {
	if t := &args[0].Type; t.Kind == types.String || t.Kind == types.Null {
		*t = types.Of(types.Timestamp)
	} else if !t.IsTime() {
		return *t, errTypes
	}
	return types.Of(types.String), nil
}

// toLocal is the rule of TO_LOCAL(instant, zone). The result keeps the precision of the instant,
// including whether it stores digits below milliseconds (Fine).
func toLocal(args []Arg) (types.Type, error) {
	return types.Type{Kind: types.Timestamp, Precision: args[0].Type.Precision, Fine: args[0].Type.Fine}, nil
}

// fromLocal is the rule of FROM_LOCAL(time, zone, digits), where the time may be a string. The
// optional digits are the precision of the resulting TIMESTAMP_LTZ.
func fromLocal(args []Arg) (types.Type, error) {
	if t := args[0].Type; !t.IsTemporal() && t.Kind != types.String {
		return t, errTypes
	}
	if len(args) < 3 {
		return args[0].Type.As(types.TimestampLTZ), nil
	}

	digits, err := strconv.Atoi(args[2].Text)
	if err != nil || digits < 3 || digits > 9 {
		return types.Type{}, errors.New("the digits of a second must be a literal from 3 to 9")
	}
	return types.TimestampOf(types.TimestampLTZ, digits), nil
}

// timestampDiff is the rule of TIMESTAMPDIFF(unit, from, to). A TIME cannot be compared with a
// value that has a date. (Type.IsTime is true for a DATE or a timestamp, and false for a TIME.) The
// result is an INT, or a BIGINT for microseconds and nanoseconds.
func timestampDiff(args []Arg) (types.Type, error) {
	if args[1].Type.IsTime() != args[2].Type.IsTime() {
		return types.Type{}, errTypes
	}

	u, err := unit(args[0])
	if u.Digits > 0 {
		return types.Of(types.BigInt), err
	}
	return types.Of(types.Int), err
}

// sum is the rule of SUM. A DECIMAL gets the greatest precision, and other numbers keep their type.
func sum(args []Arg) (types.Type, error) {
	if t := args[0].Type; t.Kind == types.Decimal {
		return types.DecimalOf(types.MaxPrecision, t.Scale), nil
	}
	return args[0].Type, nil
}

// average is the rule of AVG. For a DECIMAL, it gives the type of the sum divided by the count.
func average(args []Arg) (types.Type, error) {
	t, err := sum(args)
	if t.Kind == types.Decimal {
		t = decimalResult('/', t, types.Of(types.BigInt))
	}
	return t, err
}
