package groups

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/bind"
	"github.com/weirstream/weir/sql/eventtime"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// GROUP BY ROLLUP (shop) has two grouping sets, (shop) and (). One aggregate computes them all: an
// UNNEST before it copies each row once for each set, and numbers the copies. In the key of a copy,
// a column that its set lacks is null. The key also has a flag, GROUPING(shop), which tells that
// null from a shop that is null in the data.

// setPlanner builds the keys and the copies for ROLLUP, CUBE and GROUPING SETS.
type setPlanner struct {
	*bind.Binder
	at   syntax.Pos
	sets relation.GroupingSets
}

// repeatCall names a further part of the key, which exists only if GROUPING SETS lists a set
// several times. It numbers the occurrences, so that each gives results of its own.
const repeatCall = "repetition"

// groupingBit returns the expression that reads e, which is GROUPING of one column. g.reads has the
// columns and the flags of the key, by their text. g.broken means that the key has an error, which
// is reported already. A column that all sets have has no flag in the key, and gives the constant
// 0.
func (g *grouping) groupingBit(e *expr.Expr) *expr.Expr {
	switch column := e.Args[0]; {
	case g.reads[e.Text] != nil:
		return g.reads[e.Text]
	case g.broken || e.Has(expr.HasError):
		return expr.Invalid()
	case g.reads[column.Text] == nil:
		return g.Fail(column.Pos, "GROUPING takes a column of GROUP BY; add this one there")
	}
	return expr.New(expr.Cast, "CAST", e.Type, expr.IntLiteral(0))
}

// newGroupingSets returns the sets of s with the keys in place of their indexes, or nil for a plain
// GROUP BY. entries has the keys of each entry of s.GroupBy. The sets and their keys are sorted, so
// equal sets are adjacent, and an empty set comes first.
func newGroupingSets(s *syntax.Select, entries [][]*expr.Expr) relation.GroupingSets {
	if s.GroupingSets == nil {
		return nil
	}
	var sets relation.GroupingSets
	byText := func(a, b *expr.Expr) int { return strings.Compare(a.Text, b.Text) }
	for _, indexes := range s.GroupingSets {
		var set []*expr.Expr
		for _, i := range indexes {
			set = append(set, entries[i]...)
		}
		slices.SortFunc(set, byText)
		sets = append(sets, slices.CompactFunc(set, expr.SameText))
	}
	slices.SortFunc(sets, func(a, b []*expr.Expr) int { return slices.CompareFunc(a, b, byText) })
	return sets
}

// repetitions returns how often each set has occurred so far, and reports whether any repeats.
func (g setPlanner) repetitions() (numbers []*expr.Expr, repeats bool) {
	n := 0
	for i, set := range g.sets {
		n++
		if i == 0 || !slices.EqualFunc(set, g.sets[i-1], expr.SameText) {
			n = 1
		}
		numbers, repeats = append(numbers, expr.IntLiteral(n)), repeats || n > 1
	}
	return numbers, repeats
}

// flags returns the further keys that tell the sets apart: GROUPING(key) for each key that some set
// lacks, and repeatCall if a set occurs twice. w is the window of the input, or nil. If the query
// groups by that window, each set must have its bounds.
func (g setPlanner) flags(keys []*expr.Expr, w *eventtime.Window) (flags []*expr.Expr) {
	for _, key := range keys {
		switch {
		case key.Has(expr.HasError) || g.sets.Lacking(key) == nil:
		case key.Constant():
			flags = append(flags, g.Refuse(key.Pos, "a constant in only some grouping sets", "select it in a subquery"))
		case hasBothBounds(w, keys) &&
			(expr.SameText(key, w.Start) || expr.SameText(key, w.End) || expr.SameText(key, w.Time)):
			return []*expr.Expr{
				g.Fail(g.at, "each grouping set needs the window; write GROUP BY window_start, window_end, ROLLUP (...)"),
			}
		default:
			flags = append(flags, bind.GroupingOf(key))
		}
	}
	if _, repeats := g.repetitions(); repeats {
		flags = append(flags, expr.New(expr.AggregateCall, repeatCall, types.Of(types.BigInt)))
	}
	return flags
}

// copyRows inserts two steps between the input of r and its aggregation (group). First a query
// applies WHERE, and computes the values that the key and the aggregates need. An UNNEST then
// copies each row once for each set. The key and the arguments of the group are rewritten to read
// those copies.
func (g setPlanner) copyRows(r *relation.Relation, group *relation.Group) {
	if group.Key.Has(expr.HasError) {
		return
	}
	q := r.Query
	rows := &relation.Relation{
		Name: r.Name + "-sets", Pos: g.at, Facts: q.Input.Facts, Query: &relation.Query{Input: q.Input, Where: q.Where},
	}
	side := &relation.Side{Input: rows, Used: map[string]relation.Column{}}
	carry := func(e *expr.Expr) *expr.Expr {
		field := "in$" + expr.ShortHash(e.Text)
		if _, done := side.Used[field]; !done {
			rows.Columns = append(rows.Columns, relation.Column{Field: field, Value: g.Place(g.at, e)})
			side.Used[field] = relation.Column{Field: field, Value: expr.Stored(e, expr.Field, field)}
		}
		return side.Used[field].Value
	}
	// The sets are sorted, so an empty one is the first.
	if len(g.sets[0]) == 0 {
		group.Global, group.Total = true, g.total(group.Key)
	}
	var parts []*expr.Expr
	for _, part := range group.Key.Args {
		parts = append(parts, g.part(part, carry))
	}
	group.Key = g.Apply(g.at, "ROW", parts...)
	for i, a := range group.Aggregates {
		if a.Argument != nil {
			group.Aggregates[i].Argument = carry(a.Argument)
		}
	}
	if group.Retime != nil {
		group.Retime.From = carry(group.Retime.From)
	}
	// If the key and the aggregates read no input value, the query still needs one column.
	if rows.Columns = relation.SortedByField(rows.Columns); rows.Columns == nil {
		carry(expr.IntLiteral(1))
	}
	q.Input = &relation.Relation{Name: r.Name, Pos: g.at, Facts: rows.Facts, Unnest: g.copiesOf(side, len(g.sets))}
	q.Where = nil
}

func (g setPlanner) copiesOf(parent *relation.Side, n int) *relation.Unnest {
	return &relation.Unnest{Parent: parent, Alias: "sets", Collection: g.Apply(g.at, "ROW_COPIES", expr.IntLiteral(n))}
}

// copyNumber reads the number of a copy, counted from 1. It is also the number of that copy's set.
func copyNumber() *expr.Expr { return expr.New(expr.Field, expr.PositionField, types.Of(types.BigInt)) }

// part returns the expression that computes the part e of the key from a copy, depending on the
// number of that copy. carry makes the copies hold a value of the input, and returns the expression
// that reads it.
func (g setPlanner) part(e *expr.Expr, carry func(*expr.Expr) *expr.Expr) *expr.Expr {
	lacks := func(key *expr.Expr) *expr.Expr {
		return g.Apply(g.at, "IN", slices.Insert(g.sets.Lacking(key), 0, copyNumber())...)
	}
	switch {
	case e.Op == expr.AggregateCall && e.Name == repeatCall:
		numbers, _ := g.repetitions()
		return g.Apply(g.at, "ITEM", g.Apply(g.at, "ARRAY", numbers...), copyNumber())
	// Any other AggregateCall in a key is a flag GROUPING(column), which is 1 if the set lacks it.
	case e.Op == expr.AggregateCall:
		return g.Apply(g.at, "CASE", lacks(e.Args[0]), expr.IntLiteral(1), expr.IntLiteral(0))
	case g.sets.Lacking(e) == nil:
		return carry(e)
	}
	return g.Apply(g.at, "CASE", lacks(e), expr.Null(), carry(e))
}

// total describes the grand totals, which are the results of the empty grouping sets. SQL has those
// rows even for an empty input. In their keys, each column is null and each GROUPING flag is 1. So
// a result is a grand total if the least of its flags is 1 (Total.Is).
func (g setPlanner) total(key *expr.Expr) *relation.Total {
	var parts []*expr.Expr
	flags := []*expr.Expr{expr.IntLiteral(1), expr.IntLiteral(1)} // LEAST needs two arguments
	for i, part := range key.Args {
		switch {
		case part.Op != expr.AggregateCall:
			parts = append(parts, expr.Null())
		case part.Name == repeatCall:
			parts = append(parts, copyNumber())
		default:
			parts = append(parts, expr.IntLiteral(1))
			flags = append(flags, expr.New(expr.Part, "KEY", part.Type, expr.IntLiteral(i+1)))
		}
	}
	empty := slices.DeleteFunc(slices.Clone(g.sets), func(set []*expr.Expr) bool { return len(set) > 0 })
	return &relation.Total{
		Is:   g.Apply(g.at, "=", g.Apply(g.at, "LEAST", flags...), expr.IntLiteral(1)),
		Rows: g.copiesOf(&relation.Side{}, len(empty)).Rows(), Key: g.Apply(g.at, "ROW", parts...),
	}
}
