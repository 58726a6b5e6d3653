package aggregate

import (
	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
	"github.com/weirstream/weir/topology/row"
)

// Function folds the values of a key into one.
type Function uint8

// The functions. Package accumulate defines and computes them.
const (
	Count          = Function(accumulate.Count)
	Sum            = Function(accumulate.Sum)
	Min            = Function(accumulate.Min)
	Max            = Function(accumulate.Max)
	Avg            = Function(accumulate.Avg)
	First          = Function(accumulate.First)
	Last           = Function(accumulate.Last)
	CountDistinct  = Function(accumulate.CountDistinct)
	ApproxDistinct = Function(accumulate.ApproxDistinct)
	Percentile     = Function(accumulate.Percentile)
	Stddev         = Function(accumulate.Stddev)
	Collect        = Function(accumulate.Collect)

	CollectSorted   = Function(accumulate.CollectSorted)
	CollectDistinct = Function(accumulate.CollectDistinct)
	StddevPop       = Function(accumulate.StddevPop)
	VarSamp         = Function(accumulate.VarSamp)
	VarPop          = Function(accumulate.VarPop)
	SumDistinct     = Function(accumulate.SumDistinct)
	VarSampDistinct = Function(accumulate.VarSampDistinct)
	VarPopDistinct  = Function(accumulate.VarPopDistinct)
	CollectOnce     = Function(accumulate.CollectOnce)
	PercentileCont  = Function(accumulate.PercentileCont)
)

// String returns the name in a pipeline file.
func (f Function) String() string { return accumulate.Function(f).String() }

// Names lists the functions.
func Names() []string { return accumulate.Names() }

// Parse returns the function called name.
func Parse(name string) (Function, bool) {
	f, ok := accumulate.Parse(name)
	return Function(f), ok
}

// Accepts reports whether arguments of type t can be folded, and tells what is wanted if not.
func (f Function) Accepts(t row.Type) (ok bool, want string) {
	return accumulate.Function(f).Accepts(t)
}

// countSize is the number of bytes of a stored count.
const countSize = 8

// counts reports whether the accumulator is only a count.
func (f Function) counts() bool { return f == Count || f == CountDistinct }

// isSummary reports whether the accumulator has a format of its own, such as a sketch or a list,
// and is not just a count, a sum or one of the input values. It relies on the order of the
// constants in package accumulate.
func (f Function) isSummary() bool { return f >= ApproxDistinct }
