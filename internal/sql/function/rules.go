package function

import (
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/weirstream/weir/internal/sql/types"
)

func gives(k types.Kind) rule { return func([]Arg) (types.Type, error) { return types.Of(k), nil } }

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

// compare is the rule of comparisons. A string beside a time is read as a time. Integers and decimals
// are compared exactly, so they stay as they are.
func compare(args []Arg) (types.Type, error) {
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

func nullIf(args []Arg) (types.Type, error) {
	_, err := compare(args)
	return args[0].Type, err
}

func conditions(args []Arg) (types.Type, error) {
	t, err := unify(args)
	if err != nil || t.Kind != types.Boolean && t.Kind != types.Null {
		return t, errors.New("each WHEN needs a condition, such as x > 0")
	}
	return t, nil
}

// choice is the rule of a CASE with the given number of operands before its first WHEN.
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

// arithmetic is the rule of one of + - * / %.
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
		case common.Kind == types.Decimal:
			return common, nil
		}
		return unify(args)
	}
}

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
		if a.Scale == b.Scale { // a possible carry must not round a sum of like amounts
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
	case (op == '+' || op == '-') && (a.IsTemporal() || a == b):
		return a, nil
	}
	return a, errTypes
}

func doubles(args []Arg) (types.Type, error) {
	for i := range args {
		args[i].Type = types.Of(types.Double)
	}
	return args[0].Type, nil
}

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

func sign(args []Arg) (types.Type, error) {
	if t := args[0].Type; t.Kind == types.Decimal && t.WholeDigits() == 0 {
		return types.DecimalOf(t.Precision+1, t.Scale), nil
	}
	return args[0].Type, nil
}

var errNoDate = errors.New("a TIME has no date; use HOUR, MINUTE, SECOND or MILLISECOND")

func extract(args []Arg) (types.Type, error) {
	ofClock := []string{"HOUR", "MINUTE", "SECOND", "MILLISECOND", "MICROSECOND", "NANOSECOND"}
	if args[1].Type.Kind == types.Time && !slices.Contains(ofClock, args[0].Text) {
		return types.Type{}, errNoDate
	}
	return types.Of(types.BigInt), nil
}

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

// dateFormat reads a string as a timestamp.
func dateFormat(args []Arg) (types.Type, error) {
	if t := &args[0].Type; t.Kind == types.String || t.Kind == types.Null {
		*t = types.Of(types.Timestamp)
	} else if !t.IsTime() {
		return *t, errTypes
	}
	return types.Of(types.String), nil
}

func toLocal(args []Arg) (types.Type, error) {
	return types.Type{Kind: types.Timestamp, Precision: args[0].Type.Precision, Fine: args[0].Type.Fine}, nil
}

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

func sum(args []Arg) (types.Type, error) {
	if t := args[0].Type; t.Kind == types.Decimal {
		return types.DecimalOf(types.MaxPrecision, t.Scale), nil
	}
	return args[0].Type, nil
}

func average(args []Arg) (types.Type, error) {
	t, err := sum(args)
	if t.Kind == types.Decimal {
		t = decimalResult('/', t, types.Of(types.BigInt))
	}
	return t, err
}
