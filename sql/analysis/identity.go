package analysis

import (
	"maps"
	"slices"

	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// The key of a top-N ends with the position of a row, which a query may leave out. The three best
// products of each shop still differ in (shop, product), if that is the key of the ranked rows.
// This file finds such keys, also through the join of a LATERAL subquery.

// readSet is a set of values of one relation's rows, called the known values. Each is represented
// by the Expr.Text of the expression that reads it.
type readSet map[string]bool

// IdentifyingColumns returns the indexes of columns that together form a unique key of r, or nil if
// it finds none. No column can be dropped from that key. If there is a choice, earlier columns are
// preferred.
func IdentifyingColumns(r *relation.Relation) (columns []int) {
	known := readSet{}
	for _, c := range r.Columns {
		known[c.Read.Text] = true
	}
	if !known.identifies(r) {
		return nil
	}

	for i, c := range slices.Backward(r.Columns) {
		delete(known, c.Read.Text)
		if !known.identifies(r) {
			known[c.Read.Text] = true
			columns = append(columns, i)
		}
	}
	return columns
}

// identifies reports whether no two current rows of r agree in all known values. That holds if the
// values include the key of r, or identify the input rows that r passes on. It is false for a
// stream, which may repeat a row.
func (known readSet) identifies(r *relation.Relation) bool {
	given := slices.DeleteFunc(slices.Clone(r.Columns), func(c relation.Column) bool {
		return c.Read == nil || !known[c.Read.Text]
	})
	switch {
	case !r.Updating:
		return false
	case r.Key.IsAmong(given):
		return true
	case r.Query != nil && r.Query.Group == nil:
		in := readSet{}
		for _, c := range given {
			in[c.Value.Text] = true
		}
		return in.identifies(r.Query.Input)
	case r.Rank != nil && r.Rank.Kind == relation.Top: // it keeps the fields of its input
		return known.identifies(r.Rank.Input)
	case r.Join != nil && (r.Join.Kind == relation.Regular || r.Join.Kind == relation.Tables):
		return known.identifiesPairs(r.Join)
	}
	return false
}

// identifiesPairs reports whether no two current rows of a join agree in all known values. It is
// false unless that is an inner or a left join. An equality of the join makes one of its values
// known from the other. In a left join that works only from left to right, because the right value
// may be a filled-in null.
func (known readSet) identifiesPairs(j *relation.Join) bool {
	if j.Type != syntax.Inner && j.Type != syntax.Left {
		return false
	}

	implied := maps.Clone(known)
	for _, c := range slices.Concat(j.Equal, j.KeyParts) {
		switch {
		case !interchangeable(c.Left.Type, c.Right.Type):
		case known[c.Left.Text]:
			implied[c.Right.Text] = true
		case known[c.Right.Text] && j.Type == syntax.Inner:
			implied[c.Left.Text] = true
		}
	}
	// A join on the key of the right table has at most one result for each left row.
	hasOneMatch := j.Kind == relation.Tables
	return implied.identifiesSide(j.Left) && (hasOneMatch || implied.identifiesSide(j.Right))
}

// identifiesSide reports whether the known values of a join identify a row of one of its inputs.
func (known readSet) identifiesSide(side *relation.Side) bool {
	in := readSet{}
	for _, c := range side.Used {
		if known[expr.Stored(c.Value, expr.Field, c.Field).Text] {
			in[c.Value.Text] = true
		}
	}
	return in.identifies(side.Input)
}
