package accumulate

import (
	"fmt"
	"math"
	"slices"

	"github.com/weirstream/weir/topology/row"
)

// Function is an aggregate function.
type Function uint8

// The functions. Package aggregate exports constants with the same values, so their order must not
// change.
const (
	Count Function = iota
	Sum
	Min
	Max
	Avg
	First
	Last
	CountDistinct
	ApproxDistinct
	Percentile
	Stddev
	Collect
	CollectSorted
	CollectDistinct
	StddevPop
	VarSamp
	VarPop
	SumDistinct
	VarSampDistinct
	VarPopDistinct
	CollectOnce
	PercentileCont
	// ApproxPercentileCont is only a name. A call of it is a PercentileCont that is not Field.Exact.
	ApproxPercentileCont
)

var names = [...]string{
	Count: "count", Sum: "sum", Min: "min", Max: "max", Avg: "avg", First: "first", Last: "last",
	CountDistinct: "count_distinct", ApproxDistinct: "approx_distinct", Percentile: "percentile",
	Stddev: "stddev", Collect: "collect", CollectSorted: "collect_sorted", CollectDistinct: "collect_distinct",
	StddevPop: "stddev_pop", VarSamp: "var_samp", VarPop: "var_pop", SumDistinct: "sum_distinct",
	VarSampDistinct: "var_samp_distinct", VarPopDistinct: "var_pop_distinct", CollectOnce: "collect_once",
	PercentileCont: "percentile_cont", ApproxPercentileCont: "approx_percentile_cont",
}

// String returns the name in a pipeline file.
func (f Function) String() string { return names[f] }

// Names lists the functions.
func Names() []string { return slices.Clone(names[:]) }

// Parse returns the function called name.
func Parse(name string) (Function, bool) {
	i := slices.Index(names[:], name)
	return Function(max(i, 0)), i >= 0
}

// Ordered reports whether the result depends on the order of the records.
func (f Function) Ordered() bool { return f == First || f == Last || f == Collect || f == CollectOnce }

// Sorts reports whether the result is a list in the order of AppendSortKey.
func (f Function) Sorts() bool { return f == CollectSorted || f == CollectDistinct }

// Collects reports whether the result is a list with a limit.
func (f Function) Collects() bool { return f == Collect || f == CollectOnce || f.Sorts() }

// Ranks reports whether the result is a percentile.
func (f Function) Ranks() bool {
	return f == Percentile || f == PercentileCont || f == ApproxPercentileCont
}

// Deviates reports whether the result is a standard deviation or a variance.
func (f Function) Deviates() bool { return f == Stddev || f == StddevPop || f.isVariance() }

func (f Function) isVariance() bool { return f.plain() == VarSamp || f.plain() == VarPop }

// takesLists reports whether the expression language has an ordinary function with the same name,
// which works on a list, such as max([1, 2]).
func (f Function) takesLists() bool {
	return f == Count || f == Sum || f == Min || f == Max || f == First || f == Last
}

// numeric reports whether the function takes only numbers.
func (f Function) numeric() bool {
	return f.plain() == Sum || f == Avg || f.Ranks() || f.Deviates()
}

// Accepts reports whether the function takes arguments of type t, and describes those that it takes.
func (f Function) Accepts(t row.Type) (ok bool, want string) {
	switch {
	case f == Count:
		return t == row.Bool || t == row.Any, "a condition"
	case f.numeric():
		return t == row.Int || t == row.Float || t == row.Decimal || t == row.Any, "a number"
	}
	return true, ""
}

// Result returns the type of the result for an argument of type t.
func (f Function) Result(t row.Type) row.Type {
	switch {
	case f == Count, f == CountDistinct, f == ApproxDistinct:
		return row.Int
	case f == Avg && t != row.Decimal, f.Ranks(), f.Deviates():
		return row.Float
	case f.Collects():
		return row.Any
	}
	return t
}

func finite(f float64) bool { return !math.IsNaN(f) && !math.IsInf(f, 0) }

// maxDeviating bounds the arguments of a deviation, so that its result always fits into a float. A
// variance is a square, so its bound is near the root of the greatest float.
func (f Function) maxDeviating() float64 {
	if f.isVariance() {
		return 1e153
	}
	return 1e308
}

// check returns an error if the function cannot take v. Every function takes null. A number that
// was read from a text such as 1e999 is infinite as a float. It is not refused for that alone,
// because a function such as max can store the text. A DOUBLE of SQL may be NaN or infinite, except
// in the sketch of percentile, which has no bin for that.
func (f Function) check(v row.Value) error {
	switch {
	case v.IsNull(), v.IsNamedFloat() && f != Percentile && f != Count:
	case v.Kind() == row.IsFloat && !v.HasLiteral() && !finite(v.Float()):
		return fmt.Errorf("%v is not a finite number and cannot be stored", v.Float())
	case f.Deviates() && math.Abs(v.Float()) > f.maxDeviating() && v.IsNumber():
		return fmt.Errorf("%s expects a number from %v to %v", f, -f.maxDeviating(), f.maxDeviating())
	case f == PercentileCont && v.IsNumber() && !finite(v.Float()):
		return fmt.Errorf("%s expects a number that fits into a float", f)
	case f == Count && v.Kind() != row.IsBool:
		return fmt.Errorf("%s expects a condition, but the value is of type %s", f, v.Kind())
	case f.numeric() && !v.IsNumber():
		return fmt.Errorf("%s expects a number, but the value is of type %s", f, v.Kind())
	}
	return nil
}
