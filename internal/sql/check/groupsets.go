package check

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/sql/syntax"
	"github.com/weirstream/weir/internal/sql/types"
)

// Total describes the rows of the empty grouping sets, which an empty input has too.
type Total struct {
	// Is tells them from the other results of the group.
	Is *Expr
	// Rows makes a record for each of them, and Key computes its key.
	Rows, Key *Expr
}

// groupingSets has the keys of each set of ROLLUP, CUBE or GROUPING SETS. The sets are sorted, so
// that their order in the query may change. They are numbered from 1.
type groupingSets [][]*Expr

// setPlanner checks ROLLUP, CUBE and GROUPING SETS. One aggregate gets a copy of each row for each
// set. Its key has null for the columns that the set lacks, and GROUPING of each column that varies.
type setPlanner struct {
	*binder
	at   syntax.Pos
	sets groupingSets
}

// groupingCall names the aggregateCall of GROUPING with one argument.
const groupingCall = "grouping"

// repeatCall is the part of the key that numbers the sets which occur several times.
const repeatCall = "repetition"

func groupingOf(column *Expr) *Expr {
	e := newExpr(aggregateCall, groupingCall, types.Of(types.BigInt), column)
	e.Pos = column.Pos
	if column.column != "" {
		e.column = "GROUPING(" + column.column + ")"
	}
	return e
}

// groupingBits checks a call of GROUPING. The last argument has the lowest bit.
func groupingBits(b *binder, names resolver, e *syntax.Expr) (bits *Expr) {
	const most = 63
	if len(e.Args) == 0 || len(e.Args) > most || e.Distinct || e.Filter != nil {
		return b.fail(e.Pos, "%s takes 1 to %d columns of GROUP BY, and neither DISTINCT nor FILTER", e.Text, most)
	}
	for _, arg := range e.Args {
		bit := groupingOf(b.perRow(b.bind(names, arg), e.Text))
		bit.column = ""
		if bits != nil {
			bit = b.apply(e.Pos, "+", b.apply(e.Pos, "*", bits, intLiteral(2)), bit)
		}
		bits = bit
	}
	return bits
}

// groupingBit returns the expression that reads GROUPING of one column.
func (g *grouping) groupingBit(e *Expr) *Expr {
	switch column := e.Args[0]; {
	case g.reads[e.Text] != nil:
		return g.reads[e.Text]
	case g.broken || e.has(hasError):
		return invalid()
	case g.reads[column.Text] == nil:
		return g.fail(column.Pos, "GROUPING takes a column of GROUP BY; add this one there")
	}
	return newExpr(Cast, "CAST", e.Type, intLiteral(0))
}

// newGroupingSets returns nil for a plain GROUP BY. entries has the keys of each entry of s.GroupBy.
func newGroupingSets(s *syntax.Select, entries [][]*Expr) groupingSets {
	if s.GroupingSets == nil {
		return nil
	}
	var sets groupingSets
	byText := func(a, b *Expr) int { return strings.Compare(a.Text, b.Text) }
	for _, indexes := range s.GroupingSets {
		var set []*Expr
		for _, i := range indexes {
			set = append(set, entries[i]...)
		}
		slices.SortFunc(set, byText)
		sets = append(sets, slices.CompactFunc(set, sameText))
	}
	slices.SortFunc(sets, func(a, b []*Expr) int { return slices.CompareFunc(a, b, byText) })
	return sets
}

// lacking returns the numbers of the sets without a key.
func (g groupingSets) lacking(key *Expr) (numbers []*Expr) {
	for i, set := range g {
		if _, has := slices.BinarySearchFunc(set, key.Text, func(e *Expr, text string) int {
			return strings.Compare(e.Text, text)
		}); !has {
			numbers = append(numbers, intLiteral(i+1))
		}
	}
	return numbers
}

// repetitions returns how often each set has occurred so far, and reports whether any repeats.
func (g setPlanner) repetitions() (numbers []*Expr, repeats bool) {
	n := 0
	for i, set := range g.sets {
		n++
		if i == 0 || !slices.EqualFunc(set, g.sets[i-1], sameText) {
			n = 1
		}
		numbers, repeats = append(numbers, intLiteral(n)), repeats || n > 1
	}
	return numbers, repeats
}

// flags returns the further keys that tell the sets apart.
func (g setPlanner) flags(keys []*Expr, w *Window) (flags []*Expr) {
	for _, key := range keys {
		switch {
		case key.has(hasError) || g.sets.lacking(key) == nil:
		case key.Constant():
			flags = append(flags, g.refuse(key.Pos, "a constant in only some grouping sets", "select it in a subquery"))
		case hasBothBounds(w, keys) && (sameText(key, w.start) || sameText(key, w.end) || sameText(key, w.time)):
			return []*Expr{
				g.fail(g.at, "each grouping set needs the window; write GROUP BY window_start, window_end, ROLLUP (...)"),
			}
		default:
			flags = append(flags, groupingOf(key))
		}
	}
	if _, repeats := g.repetitions(); repeats {
		flags = append(flags, newExpr(aggregateCall, repeatCall, types.Of(types.BigInt)))
	}
	return flags
}

// copyRows puts the copying of rows before the group of r, and makes the group read the copies.
func (g setPlanner) copyRows(r *Relation, group *Group) {
	if group.Key.has(hasError) {
		return
	}
	q := r.Query
	rows := &Relation{
		Name: r.Name + "-sets", Pos: g.at, Facts: q.Input.Facts, Query: &Query{Input: q.Input, Where: q.Where},
	}
	side := &Side{Input: rows, carried: map[string]Column{}}
	carry := func(e *Expr) *Expr {
		field := "in$" + shortHash(e.Text)
		if _, done := side.carried[field]; !done {
			rows.Columns = append(rows.Columns, Column{Field: field, Value: g.place(g.at, e)})
			side.carried[field] = Column{Field: field, Value: stored(e, Field, field)}
		}
		return side.carried[field].Value
	}
	if len(g.sets[0]) == 0 {
		group.Global, group.Total = true, g.total(group.Key)
	}
	var parts []*Expr
	for _, part := range group.Key.Args {
		parts = append(parts, g.part(part, carry))
	}
	group.Key = g.apply(g.at, "ROW", parts...)
	for i, a := range group.Aggregates {
		if a.Argument != nil {
			group.Aggregates[i].Argument = carry(a.Argument)
		}
	}
	if group.Retime != nil {
		group.Retime.From = carry(group.Retime.From)
	}
	if rows.Columns = sortedByField(rows.Columns); rows.Columns == nil {
		carry(intLiteral(1))
	}
	q.Input, q.Where = &Relation{Name: r.Name, Pos: g.at, Facts: rows.Facts, Unnest: g.copiesOf(side, len(g.sets))}, nil
}

func (g setPlanner) copiesOf(parent *Side, n int) *Unnest {
	return &Unnest{Parent: parent, Alias: "sets", collection: g.apply(g.at, "ROW_COPIES", intLiteral(n))}
}

func copyNumber() *Expr { return newExpr(Field, PositionField, types.Of(types.BigInt)) }

// part computes a part of the key from a copy.
func (g setPlanner) part(e *Expr, carry func(*Expr) *Expr) *Expr {
	lacks := func(key *Expr) *Expr {
		return g.apply(g.at, "IN", slices.Insert(g.sets.lacking(key), 0, copyNumber())...)
	}
	switch {
	case e.Op == aggregateCall && e.Name == repeatCall:
		numbers, _ := g.repetitions()
		return g.apply(g.at, "ITEM", g.apply(g.at, "ARRAY", numbers...), copyNumber())
	case e.Op == aggregateCall:
		return g.apply(g.at, "CASE", lacks(e.Args[0]), intLiteral(1), intLiteral(0))
	case g.sets.lacking(e) == nil:
		return carry(e)
	}
	return g.apply(g.at, "CASE", lacks(e), null(), carry(e))
}

func (g setPlanner) total(key *Expr) *Total {
	var parts []*Expr
	flags := []*Expr{intLiteral(1), intLiteral(1)} // LEAST needs two arguments
	for i, part := range key.Args {
		switch {
		case part.Op != aggregateCall:
			parts = append(parts, null())
		case part.Name == repeatCall:
			parts = append(parts, copyNumber())
		default:
			parts, flags = append(parts, intLiteral(1)), append(flags, newExpr(Part, "KEY", part.Type, intLiteral(i+1)))
		}
	}
	empty := slices.DeleteFunc(slices.Clone(g.sets), func(set []*Expr) bool { return len(set) > 0 })
	return &Total{
		Is:   g.apply(g.at, "=", g.apply(g.at, "LEAST", flags...), intLiteral(1)),
		Rows: g.copiesOf(&Side{}, len(empty)).Rows(), Key: g.apply(g.at, "ROW", parts...),
	}
}
