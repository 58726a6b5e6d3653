package groups

import (
	"slices"

	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// Finish checks GROUP BY, HAVING and DISTINCT, and returns the relation with the final columns.
func Finish(
	b *clause.Builder, r *relation.Relation, in *clause.Input, s *syntax.Select, group relation.Group,
) *relation.Relation {
	aggregates, missing := AggregatesRows(r, s), b.MissingBounds
	switch {
	case aggregates:
		groupBy(b, r, in, s, group)
	case s.Distinct:
		ByKeys(b, r, in, relation.ValuesOf(r.Columns), group)
	default:
		b.Project(r, slices.Concat(in.Names.Columns, in.Times))
	}
	requireWindowGroup(b, r, in.Window)
	// The query has read the bounds of its window without grouping by them. That works only if each
	// row is copied into each of its windows. Package check then checks the statement again, and
	// this entry asks for those copies.
	if b.MissingBounds > missing && in.Window != nil {
		b.Forms.Expanded[in.Window.Call] = true
	}
	if aggregates && s.Distinct {
		return DistinctOf(b, r, group)
	}
	return r
}

// AggregatesRows reports whether s groups its input. r has the SELECT list of s.
func AggregatesRows(r *relation.Relation, s *syntax.Select) bool {
	return s.Grouped || s.Having != nil ||
		slices.ContainsFunc(r.Columns, func(c relation.Column) bool { return c.Value.Has(expr.HasAggregate) })
}

// DistinctOf removes the duplicate rows of a query, by a further step that groups by all columns.
// It serves DISTINCT in a query that has a GROUP BY or an OVER of its own.
func DistinctOf(b *clause.Builder, of *relation.Relation, g relation.Group) *relation.Relation {
	const role = "-distinct"
	r := b.SelectAll(of, role)
	if of.Previously != "" {
		r.Previously = of.Previously + role
	}
	ByKeys(b, r, &clause.Input{Relation: of}, relation.ValuesOf(r.Columns), g)
	return r
}
