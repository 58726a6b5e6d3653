package bind

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/syntax"
)

// An average or a division of integers drops the fraction: the AVG of 1 and 2 gives 1, and 3 / 2
// gives 1. This file warns where a script shows that it expects 1.5, as in ROUND(AVG(n), 1).

// withTruncation returns bound, which is the checked call e. If e is an AVG or a division of
// integers, it returns a copy with a Truncation, which has the call as written and with the cast
// that keeps the fraction. The warning comes only where the result is used as if it had a fraction.
func withTruncation(e *syntax.Expr, bound *expr.Expr) *expr.Expr {
	if e.Text != "AVG" && e.Text != "/" || !bound.Type.IsInteger() {
		return bound
	}

	first := sketch(e.Args[0])
	var start, rest string
	switch {
	case e.Text == "/":
		rest = " / " + sketch(e.Args[1])
	case e.Distinct:
		start, rest = "AVG(DISTINCT ", ")"
	default:
		start, rest = "AVG(", ")"
	}
	marked := *bound
	marked.Truncation = &expr.Truncation{
		Written: start + first + rest, Corrected: start + "CAST(" + first + " AS DOUBLE)" + rest,
	}
	if bound.Calls("/") { // in AVG(n) / 2, the average is the first to need a cast
		marked.Truncation = cmp.Or(bound.Args[0].Truncation, marked.Truncation)
	}
	return &marked
}

// sketch returns an operand for a message. It spells out columns, literals and plain aggregates.
// Anything else becomes "(...)", including a column with a generated table alias (DerivedMark),
// which the user would not recognize.
func sketch(e *syntax.Expr) string {
	switch {
	case e.Kind == syntax.Star:
		return "*"
	case e.Kind == syntax.Literal:
		return e.Text
	case e.Kind == syntax.Column && !strings.HasPrefix(e.Table.Text, DerivedMark):
		name := syntax.QuoteName(e.Name.Text)
		if e.Table.Text != "" {
			return syntax.QuoteName(e.Table.Text) + "." + name
		}
		return name
	case e.Distinct, e.Filter != nil, e.Frame != nil:
	case slices.Contains(RunningAggregates, e.Text) && len(e.Args) == 1:
		return e.Text + "(" + sketch(e.Args[0]) + ")"
	}
	return "(...)"
}

// warnOfTruncatedArguments warns if the call e expects a fraction that one of args has lost.
func warnOfTruncatedArguments(b *Binder, e *syntax.Expr, args []*expr.Expr) {
	switch e.Text {
	case "CEIL", "CEILING", "ROUND", "TRUNCATE":
		if len(args) > 0 && readsFraction(e.Text, args[1:]) {
			warnOfTruncation(b, e.Pos, args[0])
		}
	case "+", "-", "*", "/", "=", "<>", "<", "<=", ">", ">=", "BETWEEN", "COALESCE", "IFNULL":
		if slices.ContainsFunc(args, func(arg *expr.Expr) bool { return hasFraction(arg.Type) }) {
			for _, arg := range args {
				warnOfTruncation(b, e.Pos, arg)
			}
		}
	}
}

// readsFraction reports whether a fraction can change the result of a rounding function. rest has
// the arguments after the number, of which the first is the number of decimal places. TRUNCATE to 0
// places drops the fraction anyway. With negative places, or places that are no literal, the result
// is false.
func readsFraction(function string, rest []*expr.Expr) bool {
	if len(rest) == 0 {
		return function != "TRUNCATE"
	}
	places, err := strconv.Atoi(rest[0].Name)
	return err == nil && (places > 0 || places == 0 && function == "ROUND")
}

// WarnOfLostFraction warns if a truncated integer is converted to a type with a fraction.
func WarnOfLostFraction(b *Binder, value *expr.Expr, to types.Type) {
	if hasFraction(to) {
		warnOfTruncation(b, value.Pos, value)
	}
}

// hasFraction reports whether t is a floating-point type, or a DECIMAL with digits after the point.
func hasFraction(t types.Type) bool {
	return t.IsNumber() && !t.IsInteger() && (t.Kind != types.Decimal || t.Scale > 0)
}

func warnOfTruncation(b *Binder, at syntax.Pos, value *expr.Expr) {
	if t := value.Truncation; t != nil {
		b.Warnf(at, "%s of integers drops the fraction, as in Flink; to keep it, write %s, "+
			"or cast to a DECIMAL for money; if you mean an integer, write TRUNCATE(%[1]s)", t.Written, t.Corrected)
	}
}
