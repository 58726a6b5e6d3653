package sqleval

import (
	"bytes"

	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/internal/eval/function"
	"github.com/weirstream/weir/topology/row"
)

// Some SQL functions, such as those for regular expressions and time patterns, are also functions
// of the expressions in pipeline files. Package function implements them once. This file converts
// the arguments of a SQL call, and passes them there.

// operand is an argument for package function. constant is null unless the argument is a literal.
type operand struct {
	eval     Eval
	constant row.Value
	// secret is set only for the key of hmacSHA256.
	secret *function.Secret
}

// fixed returns an operand with the constant value v.
func fixed(v row.Value) operand {
	return operand{eval: func(*Frame) (row.Value, error) { return v, nil }, constant: v}
}

// operandsOf converts the arguments of a call. A time becomes epoch milliseconds. One with digits
// below the millisecond is passed as text, except to sprintf, whose pattern expects a number.
func operandsOf(e *expr.Expr, args []Eval) (list []operand) {
	for i, arg := range e.Args {
		o := operand{eval: args[i]}
		if arg.Op == expr.Literal {
			o.constant, _ = literal(arg) // the parser has checked it
		} else if arg.Type.IsTime() {
			o.eval = then(args[i], func(v row.Value) (row.Value, error) {
				if arg.Type.Fine && fineTime(v).Nanosecond()%1e6 != 0 && e.Name != "sprintf" {
					return v, nil
				}
				return row.OfInt(millisOf(v, arg.Type)), nil
			})
		}
		list = append(list, o)
	}
	return list
}

// shared builds a call of a function that pipeline files have too.
func shared(name string) builder {
	return overData(func(e *expr.Expr, args []Eval) (Eval, error) { return delegate(name, operandsOf(e, args)...) })
}

// bind prepares a call of the named function of package function. That package checks the constant
// operands, such as a pattern, at this point.
func bind(name string, operands []operand) (*function.Call, error) {
	known := make([]function.Operand, len(operands))
	for i, o := range operands {
		known[i] = function.Operand{Constant: o.constant, Secret: o.secret}
	}
	return function.Find(name).Bind(known)
}

// delegate returns an evaluator that computes the operands and passes them to the named function of
// package function. It collects their values in the scratch slice Frame.shared. An operand may
// itself be a delegated call, so each call appends to that slice and removes only its own values.
func delegate(name string, operands ...operand) (Eval, error) {
	bound, err := bind(name, operands)
	return func(f *Frame) (row.Value, error) {
		base := len(f.shared)
		defer func() { f.shared = f.shared[:base] }()
		for _, o := range operands {
			v, err := o.eval(f)
			if err != nil {
				return null, err
			}
			f.shared = append(f.shared, function.Arg{Value: v})
		}
		return bound.Apply(f.shared[base:])
	}, err
}

// regexpExtract builds REGEXP_EXTRACT and REGEXP_SUBSTR.
func regexpExtract(e *expr.Expr, args []Eval) (Eval, error) {
	return delegate("regexExtract", extractOperands(e, args)...)
}

// extractOperands returns the three operands of regexExtract: the text, the pattern and the group.
// A call without a group gets 0, which is the whole match.
func extractOperands(e *expr.Expr, args []Eval) []operand {
	return append(operandsOf(e, args), fixed(row.OfInt(0)))[:3]
}

// regexpMatches builds REGEXP(text, pattern), which is true if regexExtract finds a match.
func regexpMatches(e *expr.Expr, args []Eval) (Eval, error) {
	// Only the pattern needs to be known in advance. The text and the group come with each call.
	bound, err := bind("regexExtract", []operand{{}, operandsOf(e, args)[1], {}})
	return call(args, true, func(v []row.Value) (row.Value, error) {
		match, err := bound.Apply([]function.Arg{{Value: v[0]}, {Value: v[1]}, {Value: row.OfInt(0)}})
		return row.OfBool(!match.IsNull()), err
	}), err
}

// regexpReplace builds REGEXP_REPLACE(text, pattern, replacement). The replacement is literal text.
func regexpReplace(e *expr.Expr, args []Eval) (Eval, error) {
	operands := operandsOf(e, args)
	operands[2] = operand{eval: then(args[2], func(v row.Value) (row.Value, error) {
		return withoutReferences(v), nil
	})}
	return delegate("regexReplace", operands...)
}

// withoutReferences doubles each $ in a replacement, so that regexReplace does not read it as a group.
func withoutReferences(v row.Value) row.Value {
	if bytes.IndexByte(v.Text(), '$') < 0 {
		return v
	}
	return row.OfText(bytes.ReplaceAll(v.Text(), []byte("$"), []byte("$$")))
}
