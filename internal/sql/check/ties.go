package check

import (
	"slices"

	"github.com/weirstream/weir/internal/sql/types"
)

// positionsField is the field of Relation.Hidden, and carriedPositions is the same in a Side.
const positionsField, carriedPositions = "positions$", "positions"

// positionDigits are enough for the elements of one record.
const positionDigits = 8

// arrivalOrder returns the values that order rows of r with one time: the offset, and then the
// positions if UNNEST has made several rows of a record.
func arrivalOrder(b *builder, r *Relation) []*Expr {
	values := []*Expr{newExpr(Part, "METADATA", types.Of(types.BigInt), stringLiteral("offset"))}
	if p := positionsOf(b, r); p != nil {
		values = append(values, p)
	}
	return values
}

// preferLater gives the ties of k to the later row.
func preferLater(b *builder, k *Rank) {
	for _, value := range arrivalOrder(b, k.Input) {
		k.By = append(k.By, Term{value, true})
	}
}

// positionsOf makes the records of r carry a text that sorts by the positions of each UNNEST before
// r. It returns the expression that reads the text, or nil without UNNEST.
func positionsOf(b *builder, r *Relation) *Expr {
	switch {
	case r.Query != nil && r.Query.Group == nil:
		return hidePositions(r, positionsOf(b, r.Query.Input))
	case r.Over != nil:
		return hidePositions(r, positionsOf(b, r.Over.Input))
	case r.Rank != nil && r.Rank.Kind == First:
		return positionsOf(b, r.Rank.Input)
	case r.Join != nil && r.Join.Kind != Interval && r.Join.Kind != Regular:
		return carryPositions(b, r.Join.Left)
	case r.WindowRows != nil && r.WindowRows.Table == nil:
		return carryPositions(b, r.WindowRows.Rows)
	case r.Unnest != nil && r.Unnest.Lookup != nil:
		return carryPositions(b, r.Unnest.Parent)
	case r.Unnest != nil:
		text := cast(newExpr(Field, PositionField, types.Of(types.Int)), types.Of(types.String))
		parts := []*Expr{stringLiteral(""), b.apply(r.Pos, "LPAD", text, intLiteral(positionDigits), stringLiteral("0"))}
		if outer := carryPositions(b, r.Unnest.Parent); outer != nil {
			parts = slices.Insert(parts, 1, outer)
		}
		return b.apply(r.Pos, "CONCAT_WS", parts...)
	}
	return unionPositions(b, r.Union)
}

// unionPositions gives the field to all branches if one needs it.
func unionPositions(b *builder, branches []*Relation) (read *Expr) {
	for _, branch := range branches {
		if p := positionsOf(b, branch); p != nil {
			read = p
		}
	}
	for _, branch := range branches {
		if read != nil && branch.Hidden == nil {
			hidePositions(branch, stringLiteral(""))
		}
	}
	return read
}

func hidePositions(r *Relation, positions *Expr) *Expr {
	if positions == nil {
		return nil
	}
	r.Hidden = []Column{{Field: positionsField, Value: positions}}
	return stored(positions, Field, positionsField)
}

func carryPositions(b *builder, s *Side) *Expr {
	p := positionsOf(b, s.Input)
	if p == nil {
		return nil
	}
	s.carried[carriedPositions] = Column{Field: carriedPositions, Value: p}
	return stored(p, Field, carriedPositions)
}
