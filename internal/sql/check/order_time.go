package check

import (
	"slices"

	"github.com/weirstream/weir/internal/sql/syntax"
)

// inTimeOrder returns the rows of a query with ORDER BY and without LIMIT, or nil after an error. It
// numbers all rows in one partition, because that step passes them on in the order of their time.
func inTimeOrder(b *builder, ordered *Relation) *Relation {
	n := *ordered.numbering
	n.Order = new(*n.Order)
	n.Call = &syntax.Expr{Kind: syntax.Call, Pos: n.Pos, Text: "ROW_NUMBER"}
	n.number = len(n.candidates.Columns)
	n.candidates = new(*n.candidates)
	n.candidates.Columns = append(slices.Clip(n.candidates.Columns), Column{Name: "order$", Field: "order$"})

	numbered := *ordered
	numbered.numbering = &n
	if r := withoutLimit(b, &numbered); r != nil && n.Offset == 0 {
		return r
	}

	b.Unsupported(n.Pos, "ORDER BY without LIMIT",
		"add LIMIT, order a stream by its ascending event time alone, or sort the last query of weir sql --final")
	return nil
}

// withoutOrder drops the ORDER BY of a view, unless it limits the rows or begins with the time of a
// stream. SQL gives the rows of a view no order. r may be nil.
func withoutOrder(b *builder, r *Relation) *Relation {
	if r == nil || r.numbering == nil {
		return r
	}

	n, rows := r.numbering, r.numbering.candidates
	if n.number >= 0 || n.Limit != syntax.NoLimit || n.Offset > 0 || len(n.by) == 0 {
		return r
	}
	if !rows.Updating && ordersStream(rows.Columns[n.by[0]]) {
		return r
	}

	b.Warnf(n.Pos, "ORDER BY without LIMIT has no effect in a view; sort in the query that reads it")
	rows.Columns = rows.Columns[:len(r.Columns)]
	return rows
}
