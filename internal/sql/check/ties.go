package check

import (
	"slices"

	"github.com/weirstream/weir/internal/sql/types"
)

// positionsField is the field of Relation.Hidden, and carriedPositions is the same in a Side.
const positionsField, carriedPositions = "positions$", "positions"

// positionDigits are enough for the elements of one record.
const positionDigits = 8

// arrival returns the values that order rows of r with one time: the offset, and then the
// positions if UNNEST has made several rows of a record.
func (c *checker) arrival(r *Relation) []*Expr {
	values := []*Expr{newExpr(Part, "METADATA", types.Of(types.BigInt), stringLiteral("offset"))}
	if p := c.positions(r); p != nil {
		values = append(values, p)
	}
	return values
}

// preferLater gives the ties of k to the later row.
func (c *checker) preferLater(k *Rank) {
	for _, value := range c.arrival(k.Input) {
		k.By = append(k.By, Term{value, true})
	}
}

// positions makes the records of r carry a text that sorts by the positions of each UNNEST before
// r. It returns the expression that reads the text, or nil without UNNEST.
func (c *checker) positions(r *Relation) *Expr {
	switch {
	case r.Query != nil && r.Query.Group == nil:
		return r.hide(c.positions(r.Query.Input))
	case r.Over != nil:
		return r.hide(c.positions(r.Over.Input))
	case r.Rank != nil && r.Rank.Kind == First:
		return c.positions(r.Rank.Input)
	case r.Join != nil && r.Join.Kind != Interval && r.Join.Kind != Regular:
		return c.carryPositions(r.Join.Left)
	case r.WindowRows != nil && r.WindowRows.Table == nil:
		return c.carryPositions(r.WindowRows.Rows)
	case r.Unnest != nil && r.Unnest.Lookup != nil:
		return c.carryPositions(r.Unnest.Parent)
	case r.Unnest != nil:
		text := cast(newExpr(Field, PositionField, types.Of(types.Int)), types.Of(types.String))
		parts := []*Expr{stringLiteral(""), c.apply(r.Pos, "LPAD", text, intLiteral(positionDigits), stringLiteral("0"))}
		if outer := c.carryPositions(r.Unnest.Parent); outer != nil {
			parts = slices.Insert(parts, 1, outer)
		}
		return c.apply(r.Pos, "CONCAT_WS", parts...)
	}
	return c.unionPositions(r.Union)
}

// unionPositions gives the field to all branches if one needs it.
func (c *checker) unionPositions(branches []*Relation) (read *Expr) {
	for _, branch := range branches {
		if p := c.positions(branch); p != nil {
			read = p
		}
	}
	for _, branch := range branches {
		if read != nil && branch.Hidden == nil {
			branch.hide(stringLiteral(""))
		}
	}
	return read
}

func (r *Relation) hide(positions *Expr) *Expr {
	if positions == nil {
		return nil
	}
	r.Hidden = []Column{{Field: positionsField, Value: positions}}
	return stored(positions, Field, positionsField)
}

func (c *checker) carryPositions(s *Side) *Expr {
	p := c.positions(s.Input)
	if p == nil {
		return nil
	}
	s.carried[carriedPositions] = Column{Field: carriedPositions, Value: p}
	return stored(p, Field, carriedPositions)
}
