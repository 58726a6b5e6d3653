package aggregate

import (
	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
	"github.com/weirstream/weir/topology/row"
)

// An edit can change the type of an argument while the call stays the same, as when amount in
// sum(amount) changes from int to float. This file tells whether the stored accumulator can
// continue. A sum of ints always can as a sum of floats. A sum whose type was any can continue as a
// sum of ints only if each stored total fits that type, which the restore has to check.

// Fit is the compatibility of a stored accumulator with a new field.
type Fit int

// The values of Fit. Checked means that compatibility depends on the stored values.
const (
	Never Fit = iota
	Checked
	Always
)

// Fits tells whether the accumulator of the stored field f can continue as that of another field,
// which is from the new pipeline. It compares their functions, types and parameters, but not their
// arguments.
//
// Decimals (fitsDecimal) and functions such as percentile (fitsSummary) have rules of their own.
// Otherwise, a count or an avg has the same accumulator for every type. The remaining functions
// always fit if the new type is wider: if it is any, or if int becomes float. If the stored type is
// any and the new one is narrower, the restore must check the values. The exception is
// count_distinct, which always fits if either type is any.
func (f Field) Fits(now Field) Fit {
	function, known := Parse(f.Function)
	if !known || f.Function != now.Function {
		return Never
	}
	if function.isSummary() {
		return f.fitsSummary(function, now)
	}
	if f.isDecimal() != now.isDecimal() {
		return f.fitsDecimal(function)
	}
	switch function {
	case Count, Avg:
		return Always
	}
	was, _ := row.ParseType(f.Type)
	is, _ := row.ParseType(now.Type)
	switch {
	case was == is, is == row.Any && function != CountDistinct, was == row.Int && is == row.Float:
		return Always
	case function == CountDistinct: // the seen values are stored as JSON, whose encoding depends on the type
		if was == row.Any || is == row.Any {
			return Always
		}
		return Never
	case was == row.Any:
		return Checked
	}
	return Never
}

// fitsDecimal tells whether the stored field f can be kept if its type changes to decimal or from
// decimal. A decimal does not convert to another type, because digits would be lost, and a bool is
// no number. count_distinct can continue only from ints. If it had stored the string "1.5", it
// would count the decimal 1.5 as a further value.
func (f Field) fitsDecimal(function Function) Fit {
	switch was, _ := row.ParseType(f.Type); {
	case was == row.Decimal, was == row.Bool:
		return Never
	case function != CountDistinct:
		return Checked
	case was == row.Int:
		return Always
	}
	return Never
}

// fitsSummary is Fits for a function whose accumulator has its own format (isSummary), such as
// percentile. approx_distinct has the rules of count_distinct. Any other such function fits, except
// after one of three changes: a deviation or a variance changes to or from decimals, a function
// that collects values gets a higher limit, or a function that sorts or deduplicates its values gets
// another type. If a function becomes exact, Layout.ExactCheck tests the stored values.
func (f Field) fitsSummary(function Function, now Field) Fit {
	switch shared := accumulate.Function(function); {
	case function == ApproxDistinct:
		f.Function, now.Function = CountDistinct.String(), CountDistinct.String()
		return f.Fits(now)
	case shared.Deviates() && f.isDecimal() != now.isDecimal(), shared.Collects() && f.isShorterThan(now),
		(shared.Sorts() || shared.Distinct() || function == CollectOnce) && f.Type != now.Type:
		return Never
	}
	return Always
}

// isShorterThan reports whether both lists give a number of values, and that of f is less.
func (f Field) isShorterThan(now Field) bool {
	return !now.Exact && accumulate.Field(f).ListLimit(false).Values < accumulate.Field(now).ListLimit(false).Values
}
