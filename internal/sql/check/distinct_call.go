package check

import (
	"github.com/weirstream/weir/internal/sql/function"
	"github.com/weirstream/weir/internal/sql/types"
)

// distinctCall returns the checked call of an aggregate for the different values of its argument.
// store returns the call of a function of the verb.
func distinctCall(b *binder, call *Expr, store func(name string, t types.Type, args ...*Expr) *Expr) *Expr {
	at, arg := call.Pos, call.Args[0]
	switch call.Name {
	case "MIN", "MAX", "FIRST_VALUE":
		return store(function.Find(call.Name).Aggregate, call.Type, arg)
	case "COUNT":
		return store("count_distinct", call.Type, arg)
	case "SUM":
		return store("sum_distinct", call.Type, arg)
	case "AVG":
		sum := store("sum_distinct", b.apply(at, "SUM", arg).Type, arg)
		return cast(b.apply(at, "/", sum, store("count_distinct", types.Of(types.BigInt), arg)), call.Type)
	case "VAR_SAMP":
		return store("var_samp_distinct", call.Type, arg)
	case "VAR_POP":
		return store("var_pop_distinct", call.Type, arg)
	case "STDDEV_SAMP":
		return b.apply(at, "SQRT", store("var_samp_distinct", call.Type, arg))
	case "STDDEV_POP":
		return b.apply(at, "SQRT", store("var_pop_distinct", call.Type, arg))
	}
	return b.refuse(at, call.Name+"(DISTINCT ...)", "remove DISTINCT, or keep the first row of each value with ROW_NUMBER")
}
