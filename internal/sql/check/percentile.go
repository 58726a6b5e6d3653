package check

import (
	"strconv"

	"github.com/weirstream/weir/internal/sql/syntax"
)

const percentileCall = "percentile_cont"

// bindPercentile checks PERCENTILE. Each fraction of an ARRAY becomes an aggregate of its own.
func bindPercentile(b *binder, names resolver, e *syntax.Expr) *Expr {
	switch {
	case len(e.Args) != 2:
		return b.fail(e.Pos, "expected PERCENTILE(x, 0.95) or PERCENTILE(x, ARRAY[0.5, 0.95]), without a frequency")
	case e.Distinct:
		return b.refuse(e.Pos, "PERCENTILE(DISTINCT ...)", "read a subquery with SELECT DISTINCT")
	}

	value := b.bind(names, e.Args[0])
	if e.Filter != nil {
		value = b.apply(e.Pos, "CASE", b.condition(names, e.Filter, "FILTER"), value, null())
	}
	value = b.perRow(value, "an aggregate")

	fractions := e.Args[1]
	if !isCallOf(fractions, "ARRAY") || len(fractions.Args) == 0 {
		return percentileAt(b, value, b.bind(names, fractions))
	}

	var results []*Expr
	for _, fraction := range fractions.Args {
		results = append(results, percentileAt(b, value, b.bind(names, fraction)))
	}
	return b.apply(e.Pos, "CASE", b.apply(e.Pos, "IS NULL", results[0]), null(), b.apply(e.Pos, "ARRAY", results...))
}

func percentileAt(b *binder, value, fraction *Expr) *Expr {
	call := b.apply(fraction.Pos, "PERCENTILE", value, fraction)
	if call.has(hasError) {
		return call
	}

	if f, err := strconv.ParseFloat(fraction.Name, 64); err != nil || fraction.Op != Literal || f < 0 || f > 1 {
		return b.fail(fraction.Pos, "expected a literal from 0 to 1, such as 0.95")
	}
	return b.place(fraction.Pos, newExpr(aggregateCall, percentileCall, call.Type, call.Args[0], fraction))
}

// percentile is store for the call e of percentileAt.
func (g *grouping) percentile(field string, e, arg *Expr) *Expr {
	read := g.store(field, e.Name, arg, e.Type, e.Pos)

	a := g.aggregates[field]
	a.Fraction = e.Args[1].Name
	g.aggregates[field] = a
	return read
}
