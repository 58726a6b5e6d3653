package check

import (
	"slices"

	"github.com/weirstream/weir/internal/sql/function"
	"github.com/weirstream/weir/internal/sql/types"
)

// The functions of the verbs that compute a number from the different values of their argument.
const (
	countDistinct   = "count_distinct"
	sumDistinct     = "sum_distinct"
	varSampDistinct = "var_samp_distinct"
	varPopDistinct  = "var_pop_distinct"
)

// Distinct reports whether the call stores each different value in its frame.
func (c OverCall) Distinct() bool {
	return slices.Contains([]string{countDistinct, sumDistinct, varSampDistinct, varPopDistinct}, c.Function)
}

// distinctCall returns the checked call of an aggregate for the different values of its argument.
// store returns the call of a function of the verb.
func distinctCall(b *binder, call *Expr, store func(name string, t types.Type, args ...*Expr) *Expr) *Expr {
	at, arg := call.Pos, call.Args[0]
	switch call.Name {
	case "MIN", "MAX", "FIRST_VALUE":
		return store(function.Find(call.Name).Aggregate, call.Type, arg)
	case "COUNT":
		return store(countDistinct, call.Type, arg)
	case "SUM":
		return store(sumDistinct, call.Type, arg)
	case "AVG":
		sum := store(sumDistinct, b.apply(at, "SUM", arg).Type, arg)
		return cast(b.apply(at, "/", sum, store(countDistinct, types.Of(types.BigInt), arg)), call.Type)
	case "VAR_SAMP":
		return store(varSampDistinct, call.Type, arg)
	case "VAR_POP":
		return store(varPopDistinct, call.Type, arg)
	case "STDDEV_SAMP":
		return b.apply(at, "SQRT", store(varSampDistinct, call.Type, arg))
	case "STDDEV_POP":
		return b.apply(at, "SQRT", store(varPopDistinct, call.Type, arg))
	}
	return b.refuse(at, call.Name+"(DISTINCT ...)", "remove DISTINCT, or keep the first row of each value with ROW_NUMBER")
}
