package groups

import (
	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/bind"
	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// aggregate adds the stored fields that the SQL aggregate e needs, and returns the expression that
// computes e from them. AVG, for example, stores a sum and a count. If the input is a table
// (g.overTable), its rows change and have no order of arrival, so the functions that rely on that
// order are computed in another way.
func (g *grouping) aggregate(field string, e *expr.Expr) *expr.Expr {
	if e.Name == bind.GroupingCall {
		return g.groupingBit(e)
	}
	// The argument is computed for a single row, which can be in several hopping windows. WithoutHop
	// refuses it if it reads a bound of such a window, or of a session.
	arg := g.WithoutHop(e.Args[0])
	if g.filter != nil {
		arg = g.Apply(e.Pos, "CASE", g.filter, arg, expr.Null())
	}
	// collect is a list without ORDER BY, as of ARRAY_AGG or LISTAGG. Over a table it is refused at
	// first. If the statement is valid in no other way, it is checked again with fallbacks allowed,
	// and the list is then sorted by value; see clause.StreamForms.
	if g.overTable && e.Name == "collect" {
		if g.Forms.FallBack() {
			return g.store(field, "collect_sorted", arg, e.Type, e.Pos)
		}
		return g.Fail(e.Pos, "rows that change have no order; add one, as in ARRAY_AGG(x ORDER BY id)")
	}
	if g.overTable && e.Name == "collect_once" { // rows that change have no first occurrence
		return g.store(field, "collect_distinct", arg, e.Type, e.Pos)
	}
	if g.overTable && (e.Name == "first" || e.Name == "last") {
		return g.edgeOfRows(field, e, arg)
	}
	if bind.IsPercentile(e.Name) {
		return g.percentile(field, e, arg)
	}
	if e.Name != "avg" {
		return g.store(field, e.Name, arg, e.Type, e.Pos)
	}
	// AVG is computed from a sum and a count, because the aggregate operator's own avg turns
	// integers into a float, which would lose digits.
	sumType, countType := g.Apply(e.Pos, "SUM", arg).Type, e.Type
	if countType.Kind == types.Decimal {
		countType = types.Of(types.BigInt)
	}
	return g.Apply(e.Pos, "/", g.store(field+"$sum", "sum", arg, sumType, e.Pos),
		g.store(field+"$count", "count", arg, countType, e.Pos))
}

// store adds an aggregate of type t to the group, under the given field. It returns the expression
// that reads that field from the group's results. OfNothing is the result for an empty input.
func (g *grouping) store(field, function string, arg *expr.Expr, t types.Type, at syntax.Pos) *expr.Expr {
	a := relation.Aggregate{
		Field: field, Function: function, Argument: arg, Pos: at, OfNothing: expr.CastTo(expr.Null(), t),
	}
	if function == "count" || function == bind.CountDistinct {
		a.OfNothing = expr.IntLiteral(0)
	}
	if function == "count" {
		a.Argument = g.counted(arg, at)
	}
	g.aggregates[field] = a
	// An integer that is computed from a remainder may be inserted into a column of any integer type.
	// FromRemainder passes that permission on to the aggregate.
	traits := arg.Traits & (expr.HasError | expr.FromRemainder)
	return expr.Stored(&expr.Expr{Type: t, Weight: arg.Weight, Traits: traits}, expr.Field, field)
}

// counted returns the condition under which COUNT counts arg, or nil if it always does.
func (g *grouping) counted(arg *expr.Expr, at syntax.Pos) *expr.Expr {
	isValue := func(e *expr.Expr) bool { return e.Op == expr.Literal && e.Type.Kind != types.Null }
	switch {
	case isValue(arg):
		return nil
	case arg.Op == expr.Call && arg.Name == "CASE" && len(arg.Args) == 3 && isValue(arg.Args[1]) &&
		arg.Args[2].Text == expr.CastTo(expr.Null(), arg.Type).Text: // as from COUNT(*) FILTER
		return arg.Args[0]
	}
	return g.Apply(at, "NOT", g.Apply(at, "IS NULL", arg))
}

// edgeOfRows stores the aggregate e, which is FIRST_VALUE or LAST_VALUE over rows that change. The
// aggregate operator keeps one place in its order for each different value. Each value is therefore
// paired with the key of its row, so that a row which leaves does not take the place of another row
// with the same value. A null stays null, without a pair.
func (g *grouping) edgeOfRows(field string, e, value *expr.Expr) *expr.Expr {
	key := expr.New(expr.Part, "KEY", types.Of(types.String))
	pair := g.Apply(e.Pos, "NAMED_ROW", expr.StringLiteral("v"), value, expr.StringLiteral("row"), key)
	pair = g.Apply(e.Pos, "CASE", g.Apply(e.Pos, "IS NULL", value), expr.Null(), pair)

	return g.Apply(e.Pos, "ITEM", g.store(field, e.Name, pair, pair.Type, e.Pos), expr.StringLiteral("v"))
}

// percentile stores the aggregate for the call e of a percentile, with its fraction, and returns
// the expression that reads it.
func (g *grouping) percentile(field string, e, arg *expr.Expr) *expr.Expr {
	read := g.store(field, e.Name, arg, e.Type, e.Pos)

	a := g.aggregates[field]
	a.Fraction = e.Args[1].Name
	g.aggregates[field] = a
	return read
}

// StoreAggregate returns the aggregates that compute a call over a stream, by field. read computes
// the value of the call from those fields.
func StoreAggregate(
	b *clause.Builder, field string, call *expr.Expr,
) (read *expr.Expr, aggregates map[string]relation.Aggregate) {
	g := grouping{Builder: b, aggregates: map[string]relation.Aggregate{}}
	return g.aggregate(field, call), g.aggregates
}
