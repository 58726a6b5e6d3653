package syntax

import (
	"math"
	"slices"
)

// Order is the PARTITION BY and ORDER BY after OVER, or the ORDER BY and LIMIT of a query.
type Order struct {
	// Call is the function before OVER, or nil.
	Call      *Expr
	Pos       Pos
	Partition []*Expr
	By        []SortKey
	// Limit is the most rows to return. It is NoLimit for a query without LIMIT, and always in OVER.
	Limit int
	// Offset is the number of rows that are skipped before Limit counts.
	Offset int
}

// NoLimit is above every LIMIT.
const NoLimit = math.MaxInt32

// SortKey is an entry of ORDER BY.
type SortKey struct {
	Expr *Expr
	Direction
}

// Direction tells how a value sorts.
type Direction struct{ Descending, NullsFirst bool }

// SelectAll returns SELECT * FROM from.
func SelectAll(at Pos, from *From) *Select {
	return &Select{Pos: at, Items: []Item{{Expr: &Expr{Kind: Star, Pos: at}}}, From: from}
}

func (p *parser) sortKey() SortKey {
	k := SortKey{Expr: p.expr()}
	k.Descending = !p.accept("ASC") && p.accept("DESC")
	// By default null is the smallest value: first in ascending order, and last in descending order.
	k.NullsFirst = p.accept("NULLS FIRST") || !p.accept("NULLS LAST") && !k.Descending
	return k
}

// offset reads OFFSET, and reports whether it came next.
func (p *parser) offset(o *Order) bool {
	if !p.accept("OFFSET") {
		return false
	}
	o.Offset = p.integer("number of rows", 0, NoLimit-1)
	p.accept("ROWS", "ROW")
	return true
}

// ordered reads ORDER BY, OFFSET and LIMIT or FETCH after s. If s already has such clauses, or has
// QUALIFY or a ranking function such as ROW_NUMBER, the new clauses must apply after those. s then
// becomes the subquery of a SELECT * that takes the new clauses. SortsRanked marks that SELECT * if
// it was added only because of QUALIFY or a ranking function.
func (p *parser) ordered(s *Select) *Select {
	o := &Order{Pos: p.pos(), Limit: NoLimit}
	if p.accept("ORDER BY") {
		o.By = commaList(p, p.sortKey)
	}
	switch skips := p.offset(o); {
	case p.accept("LIMIT"):
		o.Limit = p.integer("number of rows", 0, NoLimit-1)
		if !skips {
			p.offset(o)
		}
	case p.accept("FETCH FIRST", "FETCH NEXT"):
		o.Limit = p.integer("number of rows", 0, NoLimit-1)
		if !p.accept("ROW ONLY") {
			p.expect("ROWS ONLY")
		}
	case o.By == nil && !skips:
		return s
	}
	if s.Order != nil || s.Qualify != nil ||
		slices.ContainsFunc(s.Items, func(i Item) bool { return i.Expr.Over != nil }) {
		s = SelectAll(o.Pos, &From{Query: s})
		s.SortsRanked = s.From.Query.Order == nil
	}
	s.Order = o
	return s
}
