package aggregate

import (
	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
	"github.com/weirstream/weir/topology/row"
)

// Fit is the compatibility of a stored accumulator with a new field.
type Fit int

// The values of Fit. Checked means that compatibility depends on the stored values.
const (
	Never Fit = iota
	Checked
	Always
)

// Fits returns the compatibility of the stored field f with the new field now.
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
// decimal. A decimal does not convert back, because digits would be lost. count_distinct converts
// only ints: it would count the string "1.5" again as the decimal 1.5.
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

// fitsSummary tells whether the stored field f can be kept as the field now, which has the same
// summary function.
func (f Field) fitsSummary(function Function, now Field) Fit {
	switch shared := accumulate.Function(function); {
	case function == ApproxDistinct:
		f.Function, now.Function = CountDistinct.String(), CountDistinct.String()
		return f.Fits(now)
	case shared.Deviates() && f.isDecimal() != now.isDecimal(), shared.Collects() && f.Parameter != now.Parameter,
		(shared.Sorts() || shared.Distinct() || function == CollectOnce) && f.Type != now.Type:
		return Never
	}
	return Always
}
