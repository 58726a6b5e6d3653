package check

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/sql/connector"
	"github.com/weirstream/weir/internal/sql/types"
)

// distinctSum is the function of SUM(DISTINCT x) until splitDistinct replaces it.
const distinctSum = "sum_distinct"

const useDistinctSubquery = "aggregate a subquery with SELECT DISTINCT"

// distinctAggregate returns the checked call of SUM or AVG with DISTINCT.
func distinctAggregate(b *binder, call *Expr) *Expr {
	at, arg := call.Pos, call.Args[0]
	sum := b.place(at, newExpr(aggregateCall, distinctSum, b.apply(at, "SUM", arg).Type, arg))
	if call.Name == "SUM" {
		return sum
	}
	count := b.place(at, newExpr(aggregateCall, "count_distinct", types.Of(types.BigInt), arg))
	return cast(b.apply(at, "/", sum, count), call.Type)
}

// combiners has the function that combines the partial results of another.
var combiners = map[string]string{"count": "sum", "sum": "sum", "min": "min", "max": "max"}

// splitDistinct computes a group with SUM(DISTINCT x) in two steps. The first also groups by x, and
// has partial results of the other aggregates. The second sees each x once.
func (g *grouping) splitDistinct(r *Relation, group *Group) {
	i := slices.IndexFunc(group.Aggregates, func(a Aggregate) bool { return a.Function == distinctSum })
	if i < 0 || group.Key.has(hasError) || !g.canSplit(r, group, group.Aggregates[i]) {
		return
	}
	x, first := group.Aggregates[i].Argument, &Group{Pos: group.Pos, Window: group.Window, TTL: group.TTL}
	first.Key = g.apply(group.Pos, "ROW", append(slices.Clip(group.Key.Args), x)...)
	values := &Relation{Name: r.Name + "-values", Pos: r.Pos, Facts: r.Facts}
	values.Key = append(slices.Clip(r.Key), Column{Name: "the argument of DISTINCT"})
	if values.Query = (&Query{Input: r.Query.Input, Where: r.Query.Where, Group: first}); r.Previously != "" {
		values.Previously = r.Previously + "-values"
	}
	pass := func(field string, e *Expr) *Expr {
		values.Columns = append(values.Columns, Column{Field: field, Value: g.place(group.Pos, e)})
		return stored(e, Field, field)
	}
	var parts []*Expr
	for i, part := range group.Key.Args {
		parts = append(parts, pass(fmt.Sprint("key$", i+1), stored(part, Part, "KEY", intLiteral(i+1))))
	}
	once := pass("distinct$", stored(x, Part, "KEY", intLiteral(len(parts)+1)))
	for i := range group.Aggregates {
		switch a := &group.Aggregates[i]; a.Function {
		case distinctSum:
			a.Function, a.Argument = "sum", once
		case "count_distinct":
			a.Function, a.Argument = "count", g.apply(a.Pos, "NOT", g.apply(a.Pos, "IS NULL", once))
		default:
			first.Aggregates = append(first.Aggregates, *a)
			a.Function, a.Argument = combiners[a.Function], pass(a.Field, stored(a.OfNothing, Field, a.Field))
		}
	}
	if first.Aggregates == nil {
		first.Aggregates = []Aggregate{{Field: "present$", Function: "max", Argument: intLiteral(1), Pos: group.Pos}}
	}
	first.saveInputKey()
	group.Key, group.TTL = g.apply(group.Pos, "ROW", parts...), connector.Forever
	r.Query.Input, r.Query.Where = values, nil
}

// canSplit reports whether two steps give the results of group, and refuses the query otherwise.
func (g *grouping) canSplit(r *Relation, group *Group, sum Aggregate) bool {
	if w := group.Window; w != nil && w.kind != "TUMBLE" {
		g.Unsupported(sum.Pos, "DISTINCT in SUM or AVG with "+w.kind, "use TUMBLE")
		return false
	}
	if r.Expires {
		g.Unsupported(sum.Pos, "DISTINCT in SUM or AVG with a TTL", "use TUMBLE, or /*+ STATE_TTL('table' = '0') */")
		return false
	}
	for _, a := range group.Aggregates {
		distinct := a.Function == distinctSum || a.Function == "count_distinct"
		if combiners[a.Function] == "" && !(distinct && sameText(a.Argument, sum.Argument)) {
			g.Unsupported(a.Pos, "this aggregate beside DISTINCT in SUM or AVG",
				"use COUNT, SUM, AVG, MIN and MAX with one DISTINCT argument, or "+useDistinctSubquery)
			return false
		}
	}
	return !sum.Argument.has(hasError)
}
