package bind

import (
	"strconv"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/function"
	"github.com/weirstream/weir/sql/syntax"
)

// aggregate checks a SQL aggregate such as SUM(x), and returns a call of the corresponding function
// of the verb, such as sum. FILTER becomes a CASE that yields null for the excluded rows, which
// works because aggregates skip nulls.
func (b *Binder) aggregate(names Resolver, e *syntax.Expr) *expr.Expr {
	if len(e.Args) != 1 {
		return b.Fail(e.Pos, "%s takes one argument", e.Text)
	}
	name, arg := function.Find(e.Text).Aggregate, expr.IntLiteral(1)
	if !countsAllRows(e) {
		arg = b.Bind(names, e.Args[0])
	}
	if e.Filter != nil {
		arg = b.Apply(e.Pos, "CASE", b.Condition(names, e.Filter, "FILTER"), arg, expr.Null())
	}
	call := b.Apply(e.Pos, e.Text, b.PerRow(arg, "an aggregate"))
	if call.Has(expr.HasError) {
		return call
	}
	if e.Distinct {
		return distinctCall(b, call, func(name string, t types.Type, args ...*expr.Expr) *expr.Expr {
			return b.Place(e.Pos, expr.New(expr.AggregateCall, name, t, args...))
		})
	}
	return expr.New(expr.AggregateCall, name, call.Type, call.Args...)
}

// countsAllRows reports whether a call with one argument is COUNT(*).
func countsAllRows(e *syntax.Expr) bool {
	return e.Text == "COUNT" && !e.Distinct && e.Args[0].Kind == syntax.Star && e.Args[0].Table.Text == ""
}

// The functions of the verbs that compute a number from the distinct values of their argument.
const (
	CountDistinct   = "count_distinct"
	SumDistinct     = "sum_distinct"
	VarSampDistinct = "var_samp_distinct"
	VarPopDistinct  = "var_pop_distinct"
)

// distinctCall returns the expression for a checked aggregate with DISTINCT. MIN, MAX and
// FIRST_VALUE give the same result without it. The callback store builds a call of a function of
// the verb.
func distinctCall(
	b *Binder, call *expr.Expr, store func(name string, t types.Type, args ...*expr.Expr) *expr.Expr,
) *expr.Expr {
	at, arg := call.Pos, b.Comparable(call.Args[0])
	if arg.Has(expr.HasError) {
		return arg
	}
	switch call.Name {
	case "MIN", "MAX", "FIRST_VALUE":
		return store(function.Find(call.Name).Aggregate, call.Type, arg)
	case "COUNT":
		return store(CountDistinct, call.Type, arg)
	case "SUM":
		return store(SumDistinct, call.Type, arg)
	case "AVG":
		sum := store(SumDistinct, b.Apply(at, "SUM", arg).Type, arg)
		return expr.CastTo(b.Apply(at, "/", sum, store(CountDistinct, types.Of(types.BigInt), arg)), call.Type)
	case "VAR_SAMP":
		return store(VarSampDistinct, call.Type, arg)
	case "VAR_POP":
		return store(VarPopDistinct, call.Type, arg)
	case "STDDEV_SAMP":
		return b.Apply(at, "SQRT", store(VarSampDistinct, call.Type, arg))
	case "STDDEV_POP":
		return b.Apply(at, "SQRT", store(VarPopDistinct, call.Type, arg))
	}
	return b.Refuse(at, call.Name+"(DISTINCT ...)", "remove DISTINCT, or keep the first row of each value with ROW_NUMBER")
}

// IsPercentile reports whether an aggregate is that of PERCENTILE or APPROX_PERCENTILE.
func IsPercentile(aggregate string) bool {
	return aggregate == "percentile_cont" || aggregate == "approx_percentile_cont"
}

// bindPercentile checks PERCENTILE, APPROX_PERCENTILE or MEDIAN. Each fraction of an ARRAY becomes an
// aggregate of its own. MEDIAN(x) is PERCENTILE(x, 0.5). For a group without values, the result is
// null, and not an array of nulls.
func bindPercentile(b *Binder, names Resolver, e *syntax.Expr) *expr.Expr {
	isMedian := e.Text == "MEDIAN"
	switch {
	case isMedian && len(e.Args) != 1:
		return b.Fail(e.Pos, "MEDIAN takes one argument")
	case !isMedian && len(e.Args) != 2:
		return b.Fail(e.Pos, "expected %s(x, 0.95) or %[1]s(x, ARRAY[0.5, 0.95]), without a frequency", e.Text)
	case e.Distinct:
		return b.Refuse(e.Pos, e.Text+"(DISTINCT ...)", "read a subquery with SELECT DISTINCT")
	}

	value := b.Bind(names, e.Args[0])
	if e.Filter != nil {
		value = b.Apply(e.Pos, "CASE", b.Condition(names, e.Filter, "FILTER"), value, expr.Null())
	}
	value = b.PerRow(value, "an aggregate")

	if isMedian {
		half := syntax.LiteralAt(e.Pos, types.Double, "0.5")
		if checked := b.Apply(e.Pos, e.Text, value); checked.Has(expr.HasError) {
			return checked
		}
		return percentileAt(b, "PERCENTILE", value, b.Bind(names, half))
	}

	fractions := e.Args[1]
	if !syntax.IsCallOf(fractions, "ARRAY") || len(fractions.Args) == 0 {
		return percentileAt(b, e.Text, value, b.Bind(names, fractions))
	}

	var results []*expr.Expr
	for _, fraction := range fractions.Args {
		results = append(results, percentileAt(b, e.Text, value, b.Bind(names, fraction)))
	}
	return b.Apply(e.Pos, "CASE", b.Apply(e.Pos, "IS NULL", results[0]), expr.Null(), b.Apply(e.Pos, "ARRAY", results...))
}

// percentileAt returns the aggregate of the named function for one fraction, which must be a literal
// from 0 to 1.
func percentileAt(b *Binder, name string, value, fraction *expr.Expr) *expr.Expr {
	call := b.Apply(fraction.Pos, name, value, fraction)
	if call.Has(expr.HasError) {
		return call
	}

	if f, err := strconv.ParseFloat(fraction.Name, 64); err != nil || fraction.Op != expr.Literal || f < 0 || f > 1 {
		return b.Fail(fraction.Pos, "expected a literal from 0 to 1, such as 0.95")
	}
	aggregate := function.Find(name).Aggregate
	return b.Place(fraction.Pos, expr.New(expr.AggregateCall, aggregate, call.Type, call.Args[0], fraction))
}

// GroupingCall names the expr.AggregateCall of GROUPING with one argument.
const GroupingCall = "grouping"

// GroupingOf returns GROUPING(column).
func GroupingOf(column *expr.Expr) *expr.Expr {
	e := expr.New(expr.AggregateCall, GroupingCall, types.Of(types.BigInt), column)
	e.Pos = column.Pos
	if column.Column != "" {
		e.Column = "GROUPING(" + column.Column + ")"
	}
	return e
}

// groupingBits checks a call of GROUPING. The last argument has the lowest bit.
func groupingBits(b *Binder, names Resolver, e *syntax.Expr) (bits *expr.Expr) {
	// Each argument takes one bit of a BIGINT, which must stay positive.
	const most = 63
	if len(e.Args) == 0 || len(e.Args) > most || e.Distinct || e.Filter != nil {
		return b.Fail(e.Pos, "%s takes 1 to %d columns of GROUP BY, and neither DISTINCT nor FILTER", e.Text, most)
	}
	for _, arg := range e.Args {
		bit := GroupingOf(b.PerRow(b.Bind(names, arg), e.Text))
		bit.Column = ""
		if bits != nil {
			bit = b.Apply(e.Pos, "+", b.Apply(e.Pos, "*", bits, expr.IntLiteral(2)), bit)
		}
		bits = bit
	}
	return bits
}
