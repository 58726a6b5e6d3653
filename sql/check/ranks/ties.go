package ranks

import (
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
)

// If two rows have the same time, the last row by that time must be the one that came later. The
// Kafka offset decides that. But UNNEST makes several rows of one record, so those rows also carry
// their positions in the array, in a hidden field. This file threads that field through the steps
// before a ranking.

// positionsField names the hidden field with the positions in a query (Relation.Hidden).
// carriedPositions names it in a relation.Side, which is an input of a join or an UNNEST.
const positionsField, carriedPositions = "positions$", "positions"

// positionDigits is the width to which each position is padded with zeros, so that the texts sort
// as the numbers do. It is enough for the elements of one record.
const positionDigits = 8

// arrivalOrder returns the values that order rows of r with one time: the offset, and then the
// positions if UNNEST has made several rows of a record.
func arrivalOrder(b *clause.Builder, r *relation.Relation) []*expr.Expr {
	values := []*expr.Expr{expr.New(expr.Part, "METADATA", types.Of(types.BigInt), expr.StringLiteral("offset"))}
	if p := positionsOf(b, r); p != nil {
		values = append(values, p)
	}
	return values
}

// preferLater extends the sort order of k so that, of two rows that tie, the later one ranks first.
func preferLater(b *clause.Builder, k *relation.Rank) {
	for _, value := range arrivalOrder(b, k.Input) {
		k.By = append(k.By, relation.Term{Value: value, Descending: true})
	}
}

// positionsOf makes the records of r carry a text with their array positions, one for each UNNEST
// upstream of r, outermost first. It returns the expression that reads the text, or nil without
// UNNEST. It follows only the steps in which each result stems from one row of a stream. After any
// other, such as GROUP BY or an interval or a regular join, the result is nil too.
func positionsOf(b *clause.Builder, r *relation.Relation) *expr.Expr {
	switch {
	case r.Query != nil && r.Query.Group == nil:
		return hidePositions(r, positionsOf(b, r.Query.Input))
	case r.Over != nil:
		return hidePositions(r, positionsOf(b, r.Over.Input))
	case r.Rank != nil && r.Rank.Kind == relation.First:
		return positionsOf(b, r.Rank.Input)
	case r.Join != nil && r.Join.Kind != relation.Interval && r.Join.Kind != relation.Regular:
		return carryPositions(b, r.Join.Left)
	case r.WindowRows != nil && r.WindowRows.Table == nil:
		return carryPositions(b, r.WindowRows.Rows)
	case r.Unnest != nil && r.Unnest.Lookup != nil:
		return carryPositions(b, r.Unnest.Parent)
	case r.Unnest != nil:
		text := expr.CastTo(expr.New(expr.Field, expr.PositionField, types.Of(types.Int)), types.Of(types.String))
		parts := []*expr.Expr{
			expr.StringLiteral(""), b.Apply(r.Pos, "LPAD", text, expr.IntLiteral(positionDigits), expr.StringLiteral("0")),
		}
		if outer := carryPositions(b, r.Unnest.Parent); outer != nil {
			parts = slices.Insert(parts, 1, outer)
		}
		return b.Apply(r.Pos, "CONCAT_WS", parts...)
	}
	return unionPositions(b, r.Union)
}

// unionPositions returns the expression that reads the positions in a union, or nil if no branch
// has any. The branches without UNNEST get an empty text, so that all have the field.
func unionPositions(b *clause.Builder, branches []*relation.Relation) (read *expr.Expr) {
	for _, branch := range branches {
		if p := positionsOf(b, branch); p != nil {
			read = p
		}
	}
	for _, branch := range branches {
		if read != nil && branch.Hidden == nil {
			hidePositions(branch, expr.StringLiteral(""))
		}
	}
	return read
}

// hidePositions makes r pass positions on in a hidden field, and returns the expression that reads
// that field. It returns nil if positions is nil.
func hidePositions(r *relation.Relation, positions *expr.Expr) *expr.Expr {
	if positions == nil {
		return nil
	}
	r.Hidden = []relation.Column{{Field: positionsField, Value: positions}}
	return expr.Stored(positions, expr.Field, positionsField)
}

// carryPositions makes the side s pass on the positions of its input, and returns the expression
// that reads them. It returns nil if the input has none.
func carryPositions(b *clause.Builder, s *relation.Side) *expr.Expr {
	p := positionsOf(b, s.Input)
	if p == nil {
		return nil
	}
	s.Used[carriedPositions] = relation.Column{Field: carriedPositions, Value: p}
	return expr.Stored(p, expr.Field, carriedPositions)
}
