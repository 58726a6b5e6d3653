package check

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/internal/sql/syntax"
	"github.com/weirstream/weir/internal/sql/types"
)

// maxGuards limits the guards of one expression.
const maxGuards = 32

// maxGuardBytes limits the text of a guard, which can double with each view.
const maxGuardBytes = 16 << 10

// Guards finds the conditions that excuse an error in a join. Consider
//
//	ON e.kind = 'user' AND CAST(e.target AS INT) = u.id
//
// The key is computed before the first condition is checked, so that condition becomes a guard of
// the key: if the key fails for a row that a guard excludes, the row matches nothing. A filter before
// the join would instead change the stored rows, and WHERE could no longer be edited.
type Guards struct {
	readers map[*Relation][]*Relation
	// known has the results of required.
	known map[*Relation][]*Expr
}

// NewGuards takes the direct readers of each relation.
func NewGuards(readers map[*Relation][]*Relation) *Guards {
	return &Guards{readers: readers, known: map[*Relation][]*Expr{}}
}

// OfKey returns the guards of the key of one side of the join r.
func (g *Guards) OfKey(r *Relation, side *Side) []*Expr {
	return guarding(side.Key, g.toMatch(r, side))
}

// OfCondition returns the guards of Join.On or Join.Filter.
func (g *Guards) OfCondition(r *Relation, condition *Expr) []*Expr {
	j := r.Join
	if j.Type == syntax.Inner {
		return guarding(condition, g.required(r))
	}
	return guarding(condition, slices.Concat(j.readIf, g.afterJoin(r, j.Left), g.afterJoin(r, j.Right)))
}

// OfCarried returns the guards of a column that a side of the join r computes for its key.
func (g *Guards) OfCarried(r *Relation, side *Side, c Column) []*Expr {
	if !readsField(side.Key, c.Field) {
		return nil
	}
	return guarding(c.Value, overInput(g.toMatch(r, side), side.Carried()))
}

// OfColumn returns the guards of a column of the query r, if all readers are joins on that column.
func (g *Guards) OfColumn(r *Relation, c Column) []*Expr {
	for _, reader := range g.readers[r] {
		if j := reader.Join; j == nil || !isKeyedBy(j.Left, r, c.Field) && !isKeyedBy(j.Right, r, c.Field) {
			return nil
		}
	}
	return guarding(c.Value, overInput(g.required(r), r.Columns))
}

// required returns conditions over the records of r. A record that fails one affects no result.
func (g *Guards) required(r *Relation) []*Expr {
	if common, done := g.known[r]; done {
		return common
	}

	var uses [][]*Expr
	for _, reader := range g.readers[r] {
		uses = append(uses, g.requiredBy(reader, r)...)
	}
	g.known[r] = usable(commonConditions(uses))
	return g.known[r]
}

// requiredBy returns the conditions of each use that reader makes of in. A self-join has two uses.
func (g *Guards) requiredBy(reader, in *Relation) (uses [][]*Expr) {
	var conditions []*Expr
	switch {
	case reader.Join != nil:
		for _, side := range []*Side{reader.Join.Left, reader.Join.Right} {
			if side.Input == in {
				uses = append(uses, overInput(g.toCount(reader, side), side.Carried()))
			}
		}
		return uses
	case reader.Query != nil:
		conditions = operandsOfAnd(reader.Query.Where)
		if reader.Query.Group == nil {
			conditions = append(conditions, overInput(g.required(reader), reader.Columns)...)
		}
	case reader.Unnest != nil:
		conditions = overInput(g.required(reader), reader.Unnest.Parent.Carried())
	case reader.Union != nil:
		conditions = g.required(reader)
	}
	return [][]*Expr{conditions}
}

// toMatch returns the conditions that a row of side must meet for its matches to matter.
func (g *Guards) toMatch(r *Relation, side *Side) []*Expr {
	j := r.Join
	own := slices.Concat(operandsOfAnd(j.On), operandsOfAnd(j.Filter), j.readIf)
	return append(impliedByAll(side, own), g.afterJoin(r, side)...)
}

// toCount returns the conditions that a row of side must meet to affect any result.
func (g *Guards) toCount(r *Relation, side *Side) []*Expr {
	j := r.Join
	keepsUnmatched := j.Type == syntax.Full || side == j.Left && (j.Type == syntax.Left || j.Type == syntax.Anti)
	if keepsUnmatched {
		return g.afterJoin(r, side)
	}
	return g.toMatch(r, side)
}

// afterJoin returns the conditions on side that follow the join r. If the join fills side with nulls,
// a condition such as id IS NULL does not count: the row that it excludes still hides another result.
func (g *Guards) afterJoin(r *Relation, side *Side) []*Expr {
	j := r.Join
	filled := j.Type == syntax.Full || j.Type == syntax.Left && side == j.Right
	return slices.DeleteFunc(impliedByAll(side, g.required(r)), func(e *Expr) bool { return filled && !rejectsNulls(e) })
}

// impliedByAll returns the conditions on s alone that follow from the given ones.
func impliedByAll(s *Side, conditions []*Expr) (implied []*Expr) {
	for _, e := range conditions {
		if own := impliedBy(s, e); own != nil {
			implied = append(implied, own)
		}
	}
	return implied
}

// impliedBy returns a condition on s alone that is true whenever e is, or nil. For the side of a,
// (a = 1 AND b = 2) OR (a = 3 AND b = 4) gives a = 1 OR a = 3.
func impliedBy(s *Side, e *Expr) *Expr {
	if s.has(e) {
		return e
	}
	if !e.calls("AND", "OR", "IS TRUE") {
		return nil
	}

	switch operands := impliedByAll(s, e.Args); {
	case len(operands) == len(e.Args):
		return newExpr(Call, e.Name, e.Type, operands...)
	case e.calls("AND") && len(operands) > 0:
		return operands[0]
	}
	return nil
}

// isKeyedBy reports whether the key of s depends on a field of the relation in.
func isKeyedBy(s *Side, in *Relation, field string) bool {
	return s.Input == in && slices.ContainsFunc(s.Carried(), func(c Column) bool {
		return readsField(s.Key, c.Field) && readsField(c.Value, field)
	})
}

// CanFail reports whether an operation in e lacks a result for some arguments.
func (e *Expr) CanFail() bool { return e.contains(canFail) }

// guarding returns the guards to write for e, which needs none if it cannot fail.
func guarding(e *Expr, conditions []*Expr) []*Expr {
	if !e.CanFail() {
		return nil
	}
	return usable(conditions)
}

// usable returns the distinct conditions that depend only on the row. The shortest come first.
func usable(conditions []*Expr) []*Expr {
	list := slices.DeleteFunc(slices.Clone(conditions), func(e *Expr) bool {
		return e.Type.Kind != types.Boolean || e.contains(isClock)
	})
	slices.SortFunc(list, func(a, b *Expr) int {
		return cmp.Or(cmp.Compare(len(a.Text), len(b.Text)), cmp.Compare(a.Text, b.Text))
	})
	list = slices.CompactFunc(list, sameText)
	return list[:min(len(list), maxGuards)]
}
