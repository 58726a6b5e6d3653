package scalar

import (
	"bytes"
	"strconv"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/topology/internal/eval/decimal"
	"github.com/weirstream/weir/topology/row"
)

// This file derives the precision and the scale of a computed decimal. For example, the sum of two
// values of decimal(5,2) is a decimal(6,2).
//
// The rules of this file give a precision that every result fits into. Sinks register schemas with
// them, so a rule that gives a precision must never change.

// intDigits is the number of digits of the largest int, and so of the largest count.
const intDigits = 19

// digits bounds the digits of a number before and after the point. The zero value means that no
// bound is known.
type digits struct {
	// known is false if there is no bound. whole and scale are the most digits before and after the
	// point.
	known        bool
	whole, scale int
	// exact is true if the number is a decimal by itself. It is false for an int or a literal such
	// as 1.5, which becomes a decimal only when it is combined with one.
	exact bool
}

// digitsOf returns the bound for the values of t. A quotient of decimals without a precision has no
// bound, but keeps its scale, so that the method decimal marks the result as a quotient again.
func digitsOf(t *Type) digits {
	switch {
	case t != nil && t.Kind == schema.Int:
		return digits{known: true, whole: intDigits}
	case t != nil && t.Kind == schema.Decimal && t.Precision > 0:
		return digits{known: true, whole: max(t.Precision-t.Scale, 0), scale: max(t.Scale, 0), exact: true}
	case t != nil && t.Quotient:
		return digits{scale: decimal.QuotientScale}
	}
	return digits{}
}

// decimal returns the decimal type that holds all numbers within d. It has no precision if the
// bound is not known.
func (d digits) decimal() *Type {
	if !d.known {
		return &Type{Kind: schema.Decimal, Quotient: d.scale >= decimal.QuotientScale}
	}
	scale := min(d.scale, decimal.MaxScale)
	return &Type{Kind: schema.Decimal, Precision: max(min(d.whole, decimal.MaxDigits)+scale, 1), Scale: scale}
}

// or returns a bound for the numbers of both d and e.
func (d digits) or(e digits) digits {
	return digits{d.known && e.known, max(d.whole, e.whole), max(d.scale, e.scale), d.exact || e.exact}
}

// Sum returns the type of the sum of any number of decimals of type t.
func Sum(t *Type) *Type {
	d := digitsOf(t)
	d.whole += intDigits
	return d.decimal()
}

// Mean returns the type of the mean of decimals of type t.
func Mean(t *Type) *Type {
	d := digitsOf(t)
	d.scale = max(d.scale, decimal.QuotientScale)
	return d.decimal()
}

// digits returns the bound for the values of n, which is part of an expression that is computed
// with decimals.
func (r Record) digits(n Node) digits {
	switch n := n.(type) {
	case Opaque:
		return r.digits(n.Syntax)
	case Const:
		plain, err := decimal.Parse([]byte(n.Text))
		whole, fraction, _ := bytes.Cut(bytes.TrimLeft(plain, "-0"), []byte("."))
		return digits{known: err == nil, whole: len(whole), scale: len(fraction)}
	case Call:
		return r.digitsOfCall(n)
	}
	return digitsOf(r.selected(n))
}

// digitsOfAny returns a bound that holds for each of nodes.
func (r Record) digitsOfAny(nodes []Node) digits {
	d := digits{known: true}
	for _, n := range nodes {
		d = d.or(r.digits(n))
	}
	return d
}

// digitsOfCall returns the bound of a call from the bounds of its arguments. A call that yields one
// of its arguments, such as a ?? b, gets a bound for all of them. A call without a rule has a bound
// only if it selects a part of the record whose type has one.
func (r Record) digitsOfCall(c Call) (d digits) {
	if choices := c.choices(); len(choices) > 0 {
		return r.digitsOfAny(choices)
	}
	switch c.Fn {
	case "+", "-", "*", "/", "%":
		d = r.digits(c.Args[0])
		if len(c.Args) == 2 {
			d = arithmetic(c.Fn, d, r.digits(c.Args[1]))
		}
	case "expr.abs", "expr.min", "expr.max":
		d = r.digitsOfAny(c.Args)
		// If no argument is a decimal, a fraction such as 1.5 is computed as a float, whose digits
		// have no bound.
		d.known = d.known && (d.exact || d.scale == 0)
	case "weir.decimal":
		d = r.digitsOfAny(c.Args)
		d.exact = true
	case "expr.round", "weir.roundHalfEven", "expr.floor", "expr.ceil":
		d = rounded(r.digits(c.Args[0]), c.Args[1:])
	case "expr.int", "expr.len":
		d = digitsOf(OfStorage(row.Int))
	default:
		d = digitsOf(r.selected(c))
	}
	return d
}

// arithmetic returns the bound of a binary operation. A sum may carry into one more digit. A
// quotient is largest for the smallest divisor: dividing by 0.01 adds two whole digits.
func arithmetic(operator string, a, b digits) digits {
	d := a.or(b)
	switch operator {
	case "+", "-":
		d.whole++
	case "*":
		d.whole, d.scale = a.whole+b.whole, a.scale+b.scale
	case "/":
		d.whole, d.scale = a.whole+b.scale, max(a.scale, decimal.QuotientScale)
	case "%":
		d.whole = min(a.whole, b.whole)
	}
	return d
}

// rounded returns the bound after rounding to the optional number of places. 9.99 may become 10.0.
// If the number of places is given, it must be a literal that is not negative, or there is no bound.
func rounded(d digits, places []Node) digits {
	d.whole, d.scale = d.whole+1, 0
	if len(places) == 0 {
		return d
	}
	literal, _ := places[0].(Const)
	n, err := strconv.Atoi(literal.Text)
	return digits{known: d.known && err == nil && n >= 0, whole: d.whole, scale: min(n, decimal.MaxScale), exact: true}
}
