package sqleval

import (
	"bytes"
	"cmp"
	"errors"
	"slices"

	"github.com/weirstream/weir/internal/contracts/implied"
	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/row"
)

// This file has the comparisons, the logical operators and the conditional expressions. They follow
// SQL's logic of three values, in which null means unknown.

var logic = map[string]builder{
	"=": comparison, "<": comparison, "<=": comparison, ">": comparison, ">=": comparison,
	"<>": plain(test(func(v []row.Value) bool { return !equal(v[0], v[1]) })),

	implied.NaNAsNull: plain(nanAsNull),

	"AND": connective(false), "OR": connective(true), "IN": withNulls(in), "BETWEEN": withNulls(between),
	"CASE": choose, "CASE OF": choose, "IF": choose, "COALESCE": coalesce, "NULLIF": withNulls(nullIf),

	"NOT":      plain(test(func(v []row.Value) bool { return !v[0].Bool() })),
	"IS NULL":  withNulls(test(func(v []row.Value) bool { return v[0].IsNull() })),
	"IS TRUE":  withNulls(test(func(v []row.Value) bool { return v[0] == row.OfBool(true) })),
	"IS FALSE": withNulls(test(func(v []row.Value) bool { return v[0] == row.OfBool(false) })),
	"GREATEST": plain(func(v []row.Value) (row.Value, error) { return slices.MaxFunc(v, order), nil }),
	"LEAST":    plain(func(v []row.Value) (row.Value, error) { return slices.MinFunc(v, order), nil }),

	// The test with != makes two nulls or NaNs not distinct, for which equal alone would report false.
	"IS DISTINCT FROM": withNulls(test(func(v []row.Value) bool { return v[0] != v[1] && !equal(v[0], v[1]) })),
}

// order compares two values of comparable types that are not null. For nested values of one type,
// the result only tells whether they are equal. NaN is the greatest DOUBLE, and equals itself.
func order(a, b row.Value) int {
	switch a.Kind() {
	case row.IsString, row.IsJSON:
		return bytes.Compare(a.Text(), b.Text())
	case row.IsBool:
		return cmp.Compare(a.Int(), b.Int())
	}
	return a.Order(b)
}

// equal and less report whether the comparison is true, and so neither false nor null.
func equal(a, b row.Value) bool { return !a.IsNull() && !b.IsNull() && order(a, b) == 0 && !isNaN(a) }
func less(a, b row.Value) bool  { return !a.IsNull() && !b.IsNull() && order(a, b) < 0 && !isNaN(b) }

// test turns a predicate into a body that gives a BOOLEAN.
func test(holds func([]row.Value) bool) body {
	return func(v []row.Value) (row.Value, error) { return row.OfBool(holds(v)), nil }
}

// operators tells for each comparison whether it holds, given the result of order.
var operators = map[string]func(order int) bool{
	"=":  func(o int) bool { return o == 0 },
	"<":  func(o int) bool { return o < 0 },
	"<=": func(o int) bool { return o <= 0 },
	">":  func(o int) bool { return o > 0 },
	">=": func(o int) bool { return o >= 0 },
}

// comparison builds an operator such as <, which may have a rule for NaN; see package implied.
func comparison(e *expr.Expr, args []Eval) (Eval, error) {
	rule, operator := implied.Rule(e.Name)
	holds := operators[operator]
	ordersNaN, forNaN := rule == implied.NaNGreatest, row.OfBool(rule == implied.NaNHolds)
	return call(args, true, func(v []row.Value) (row.Value, error) {
		if unordered(v[0], v[1]) && !ordersNaN {
			return forNaN, nil
		}
		return row.OfBool(holds(order(v[0], v[1]))), nil
	}), nil
}

func nanAsNull(v []row.Value) (row.Value, error) {
	if isNaN(v[0]) {
		return null, nil
	}
	return v[0], nil
}

// compareAsNumbers builds a comparison between strings and numbers, such as '1.5' < 2. It parses
// each string as a decimal, without rounding.
func compareAsNumbers(e *expr.Expr, args []Eval) (Eval, error) {
	operands := slices.Clone(args)
	for i, arg := range e.Args {
		if arg.Type.Kind == types.String {
			operands[i] = then(args[i], exactNumber)
		}
	}
	return logic[e.Name](e, operands)
}

var errNoNumber = errors.New("a string is compared with a number, but cannot be read as one; " +
	"convert it with TRY_CAST to get null")

func exactNumber(text row.Value) (row.Value, error) {
	number, err := row.OfText(bytes.TrimSpace(text.Text())).As(row.Decimal)
	if err != nil {
		return null, errNoNumber
	}
	return number, nil
}

// connective builds AND or OR. If the left side has the deciding value, the right one is not
// computed. The deciding value is false for AND, and true for OR.
func connective(deciding bool) builder {
	decided := row.OfBool(deciding)
	return func(_ *expr.Expr, args []Eval) (Eval, error) {
		return func(f *Frame) (row.Value, error) {
			left, err := args[0](f)
			if err != nil || left == decided {
				return left, err
			}
			right, err := args[1](f)
			if left.IsNull() && right != decided {
				return null, err
			}
			return right, err
		}, nil
	}
}

// bothTrue rewrites (x AND y) IS TRUE as (x IS TRUE) AND (y IS TRUE). If x is null, y is then not
// computed and so cannot fail, just as if x were false. The new nodes keep the Text of the nodes
// that they are copied from, so use them only to compile an evaluator.
func bothTrue(e *expr.Expr) *expr.Expr {
	both := *e.Args[0]
	left, right := *e, *e
	left.Args, right.Args = both.Args[:1], both.Args[1:]
	both.Args = []*expr.Expr{&left, &right}
	return &both
}

// unlessNull returns b, or null if one of the values is null.
func unlessNull(values []row.Value, b bool) row.Value {
	if slices.ContainsFunc(values, row.Value.IsNull) {
		return null
	}
	return row.OfBool(b)
}

// in is x IN (a, b, ...), where v[0] is x. Without a match, a null argument makes the result null.
func in(v []row.Value) (row.Value, error) {
	if slices.ContainsFunc(v[1:], func(element row.Value) bool { return equal(v[0], element) }) {
		return row.OfBool(true), nil
	}
	return unlessNull(v, false), nil
}

// between is v[0] BETWEEN v[1] AND v[2]. A bound that excludes the value gives false, even if the
// other bound is null.
func between(v []row.Value) (row.Value, error) {
	excludes := func(low, high row.Value) bool {
		return !low.IsNull() && !high.IsNull() && (order(low, high) > 0 || unordered(low, high))
	}
	if excludes(v[1], v[0]) || excludes(v[0], v[2]) {
		return row.OfBool(false), nil
	}
	return unlessNull(v, true), nil
}

func nullIf(v []row.Value) (row.Value, error) {
	if equal(v[0], v[1]) {
		return null, nil
	}
	return v[0], nil
}

// choose builds CASE and IF. The arguments are pairs of a WHEN and its THEN, followed by the ELSE.
// In "CASE OF", the operand precedes them and is compared with each WHEN. The other forms compare
// each WHEN with true. Only the chosen result is computed.
func choose(e *expr.Expr, args []Eval) (Eval, error) {
	subject := fixed(row.OfBool(true)).eval
	if e.Name == "CASE OF" {
		subject, args = args[0], args[1:]
	}
	return func(f *Frame) (row.Value, error) {
		wanted, err := subject(f)
		for i := 0; err == nil; i += 2 {
			if i == len(args)-1 {
				return args[i](f)
			}
			var v row.Value
			v, err = args[i](f)
			if err == nil && equal(wanted, v) {
				return args[i+1](f)
			}
		}
		return null, err
	}, nil
}

func coalesce(_ *expr.Expr, args []Eval) (Eval, error) {
	return func(f *Frame) (row.Value, error) {
		for _, arg := range args {
			if v, err := arg(f); err != nil || !v.IsNull() {
				return v, err
			}
		}
		return null, nil
	}, nil
}
