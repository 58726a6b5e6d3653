package analysis

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// MaxGuards limits the guards of one expression.
const MaxGuards = 32

// maxGuardBytes limits the text of a guard. Rewriting a guard over the input of a view replaces
// each column by its expression, so the text can double with each nested view.
const maxGuardBytes = 16 << 10

// Guards finds the conditions that excuse an error in a join. Consider
//
//	ON e.kind = 'user' AND CAST(e.target AS INT) = u.id
//
// The key is computed before the first condition is checked, so that condition becomes a guard of
// the key: if the key fails for a row that a guard excludes, the row matches nothing. Filtering
// such rows out before the join would avoid the error too. But the join would then not store them,
// and would lack them after an edit that relaxes the condition.
type Guards struct {
	readers map[*relation.Relation][]*relation.Relation
	// known has the results of required.
	known map[*relation.Relation][]*expr.Expr
}

// NewGuards takes the direct readers of each relation.
func NewGuards(readers map[*relation.Relation][]*relation.Relation) *Guards {
	return &Guards{readers: readers, known: map[*relation.Relation][]*expr.Expr{}}
}

// impliedByAll returns the conditions on s alone that follow from the given ones.
func impliedByAll(s *relation.Side, conditions []*expr.Expr) (implied []*expr.Expr) {
	for _, e := range conditions {
		if own := impliedBy(s, e); own != nil {
			implied = append(implied, own)
		}
	}
	return implied
}

// impliedBy returns a condition on s alone that is true whenever e is, or nil. For the side of a,
// (a = 1 AND b = 2) OR (a = 3 AND b = 4) gives a = 1 OR a = 3.
func impliedBy(s *relation.Side, e *expr.Expr) *expr.Expr {
	if s.Has(e) {
		return e
	}
	if !e.Calls("AND", "OR", "IS TRUE") {
		return nil
	}

	switch operands := impliedByAll(s, e.Args); {
	case len(operands) == len(e.Args):
		return expr.New(expr.Call, e.Name, e.Type, operands...)
	case e.Calls("AND") && len(operands) > 0:
		return operands[0]
	}
	return nil
}

// isKeyedBy reports whether the key of s depends on a field of the relation in.
func isKeyedBy(s *relation.Side, in *relation.Relation, field string) bool {
	return s.Input == in && slices.ContainsFunc(s.Carried(), func(c relation.Column) bool {
		return expr.ReadsField(s.Key, c.Field) && expr.ReadsField(c.Value, field)
	})
}

// guarding returns those of the conditions that can serve as guards of e. It returns nil if e
// cannot fail, and so needs none.
func guarding(e *expr.Expr, conditions []*expr.Expr) []*expr.Expr {
	if !e.CanFail() {
		return nil
	}
	return usable(conditions)
}

// usable returns the distinct conditions that depend only on the row. The shortest come first.
func usable(conditions []*expr.Expr) []*expr.Expr {
	list := slices.DeleteFunc(slices.Clone(conditions), func(e *expr.Expr) bool {
		return e.Type.Kind != types.Boolean || e.Contains(expr.IsClock)
	})
	slices.SortFunc(list, func(a, b *expr.Expr) int {
		return cmp.Or(cmp.Compare(len(a.Text), len(b.Text)), cmp.Compare(a.Text, b.Text))
	})
	list = slices.CompactFunc(list, expr.SameText)
	return list[:min(len(list), MaxGuards)]
}

// OfKey returns the guards of the key of one side of the join r.
func (g *Guards) OfKey(r *relation.Relation, side *relation.Side) []*expr.Expr {
	return guarding(side.Key, g.toMatch(r, side))
}

// KeyPart rewrites one part of the key of a side as an expression over the side's input, and
// returns it with its guards. value is nil if the part cannot be rewritten; see inlined.
func (g *Guards) KeyPart(
	r *relation.Relation, side *relation.Side, part *expr.Expr,
) (value *expr.Expr, guards []*expr.Expr) {
	value = inlined(part, side.Carried())
	return value, guarding(value, overInput(g.toMatch(r, side), side.Carried()))
}

// OfCondition returns the guards of Join.On or Join.Filter. In an inner join, every condition that
// the readers demand qualifies. In other joins, the outcome of the condition also decides whether a
// row is unmatched, so only the conditions on a single side qualify; see afterJoin. So do those of
// ReadIf, without which a query does not read the value of a joined subquery.
func (g *Guards) OfCondition(r *relation.Relation, condition *expr.Expr) []*expr.Expr {
	j := r.Join
	if j.Type == syntax.Inner && !j.Pick.IsBest() {
		return guarding(condition, g.required(r))
	}
	return guarding(condition, slices.Concat(j.ReadIf, g.afterJoin(r, j.Left), g.afterJoin(r, j.Right)))
}

// OfCarried returns the guards of a column that a side of the join r computes for its key.
func (g *Guards) OfCarried(r *relation.Relation, side *relation.Side, c relation.Column) []*expr.Expr {
	if !expr.ReadsField(side.Key, c.Field) {
		return nil
	}
	return guarding(c.Value, overInput(g.toMatch(r, side), side.Carried()))
}

// OfColumn returns the guards of a column of the query r, if all readers are joins on that column.
// Any other reader may need the value itself, so an error in it must count.
func (g *Guards) OfColumn(r *relation.Relation, c relation.Column) []*expr.Expr {
	for _, reader := range g.readers[r] {
		if j := reader.Join; j == nil || !isKeyedBy(j.Left, r, c.Field) && !isKeyedBy(j.Right, r, c.Field) {
			return nil
		}
	}
	return guarding(c.Value, overInput(g.required(r), r.Columns))
}

// required returns the conditions that all readers of r demand of its records, directly or further
// downstream. A record that does not meet one of them affects no result.
func (g *Guards) required(r *relation.Relation) []*expr.Expr {
	if common, done := g.known[r]; done {
		return common
	}

	var uses [][]*expr.Expr
	for _, reader := range g.readers[r] {
		uses = append(uses, g.requiredBy(reader, r)...)
	}
	g.known[r] = usable(commonConditions(uses))
	return g.known[r]
}

// requiredBy returns the conditions of each use that reader makes of in. A self-join has two uses.
func (g *Guards) requiredBy(reader, in *relation.Relation) (uses [][]*expr.Expr) {
	var conditions []*expr.Expr
	switch {
	case reader.Join != nil:
		for _, side := range []*relation.Side{reader.Join.Left, reader.Join.Right} {
			if side.Input == in {
				uses = append(uses, overInput(g.toCount(reader, side), side.Carried()))
			}
		}
		return uses
	case reader.Query != nil:
		conditions = expr.OperandsOfAnd(reader.Query.Where)
		if reader.Query.Group == nil {
			conditions = append(conditions, overInput(g.required(reader), reader.Columns)...)
		}
	case reader.Unnest != nil:
		conditions = overInput(g.required(reader), reader.Unnest.Parent.Carried())
	case reader.Union != nil:
		conditions = g.required(reader)
	}
	return [][]*expr.Expr{conditions}
}

// toMatch returns the conditions that a row of side must meet for its matches to matter.
func (g *Guards) toMatch(r *relation.Relation, side *relation.Side) []*expr.Expr {
	j := r.Join
	if side == j.Right && j.Pick.IsBest() {
		return impliedByAll(side, expr.OperandsOfAnd(j.On))
	}
	own := slices.Concat(expr.OperandsOfAnd(j.On), expr.OperandsOfAnd(j.Filter), j.ReadIf)
	return append(impliedByAll(side, own), g.afterJoin(r, side)...)
}

// toCount returns the conditions that a row of side must meet to affect any result. If the join
// emits the rows of side that have no match, a row counts even if it fails ON.
func (g *Guards) toCount(r *relation.Relation, side *relation.Side) []*expr.Expr {
	j := r.Join
	keepsUnmatched := j.Type == syntax.Full || side == j.Left && (j.Type == syntax.Left || j.Type == syntax.Anti)
	if keepsUnmatched {
		return g.afterJoin(r, side)
	}
	return g.toMatch(r, side)
}

// afterJoin returns the conditions on side that the steps after the join r demand.
//
// An outer join fills side with nulls where it finds no match, and a condition that accepts nulls
// is then left out. Take the query "x LEFT JOIN b ... WHERE b.id IS NULL". A row of b with an id
// fails the condition. It matters all the same, because its match removes the result with nulls.
// Likewise, the best match of a lookup matters even if it fails a later condition.
func (g *Guards) afterJoin(r *relation.Relation, side *relation.Side) []*expr.Expr {
	j := r.Join
	if side == j.Right && j.Pick.IsBest() {
		return nil
	}
	filled := j.Type == syntax.Full || j.Type == syntax.Left && side == j.Right
	return slices.DeleteFunc(impliedByAll(side, g.required(r)), func(e *expr.Expr) bool {
		return filled && !rejectsNulls(e)
	})
}

// OfLookupKey returns the guards of a part of the key of the lookup r.
func (g *Guards) OfLookupKey(r *relation.Relation, part relation.Column) []*expr.Expr {
	k := r.Unnest.Lookup
	conditions := slices.Concat(expr.OperandsOfAnd(k.On), k.ReadIf, g.required(r))
	return guarding(part.Value, impliedByAll(r.Unnest.Parent, conditions))
}

// OfLookupCondition returns the guards of the further conditions of the lookup k.
func OfLookupCondition(k *relation.Lookup) []*expr.Expr { return guarding(k.On, k.ReadIf) }
