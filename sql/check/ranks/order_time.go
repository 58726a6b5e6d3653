package ranks

import (
	"slices"

	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// inTimeOrder returns the rows of a query with ORDER BY and without LIMIT, or nil after an error.
// Only a stream that is ordered by ascending time can be sorted so. inTimeOrder numbers all rows in
// one partition, because the verb over emits them in the order of their time, and then drops the
// number.
func inTimeOrder(b *clause.Builder, ordered *relation.Relation) *relation.Relation {
	n := *ordered.Numbering
	n.Order = new(*n.Order)
	n.Call = &syntax.Expr{Kind: syntax.Call, Pos: n.Pos, Text: "ROW_NUMBER"}
	n.Number = len(n.Candidates.Columns)
	n.Candidates = new(*n.Candidates)
	n.Candidates.Columns = append(slices.Clip(n.Candidates.Columns), relation.Column{Name: "order$", Field: "order$"})

	numbered := *ordered
	numbered.Numbering, numbered.Columns = &n, ordered.Numbering.Candidates.Columns
	// withoutLimit accepts an ORDER BY with only one entry, the time. Further entries are cut off
	// here, and breakTies adds them back. This is a fallback, which applies only if the statement
	// would otherwise be refused (Forms.FallBack).
	if len(n.By) > 1 && b.Forms.FallBack() {
		n.By, n.SortColumns = n.By[:1], n.SortColumns[:1]
	}
	if r := withoutLimit(b, &numbered); r != nil && n.Offset == 0 {
		breakTies(b, r, ordered.Numbering)
		r.Columns = r.Columns[:len(ordered.Columns)]
		return r
	}

	b.Unsupported(n.Pos, "ORDER BY without LIMIT",
		"add LIMIT, order a stream by its ascending event time first, or sort the last query of weir sql --final")
	return nil
}

// breakTies sorts the rows of one time by the further entries of n. r reads the step that sorts by time.
func breakTies(b *clause.Builder, r *relation.Relation, n *relation.Numbering) {
	o := r.Query.Input.Over
	if o == nil || len(n.By) == 1 { // there is no such step after an error
		return
	}
	if o.OnArrival {
		b.Warnf(n.By[1].Expr.Pos, "rows never tie by PROCTIME(), so this part of ORDER BY has no effect")
		return
	}

	for i, key := range n.By {
		switch value := r.Columns[n.SortColumns[i]].Value; {
		case value.CallsFunction():
			b.Unsupported(key.Expr.Pos, "sorting a stream by a call of your own function", "select the result in a view")
		case i > 0:
			o.ThenBy = append(o.ThenBy, b.Terms(value, key)...)
		}
	}
}

// WithoutOrder drops the ORDER BY of a view, unless it limits the rows or begins with the time of a
// stream. SQL gives the rows of a view no order. r may be nil.
func WithoutOrder(b *clause.Builder, r *relation.Relation) *relation.Relation {
	if r == nil || r.Numbering == nil {
		return r
	}

	n, rows := r.Numbering, r.Numbering.Candidates
	// This is a ROW_NUMBER, or has LIMIT or OFFSET, or has nothing to sort by.
	if n.Number >= 0 || n.Limit != syntax.NoLimit || n.Offset > 0 || len(n.SortColumns) == 0 {
		return r
	}
	if !rows.Updating && ordersStream(rows.Columns[n.SortColumns[0]]) {
		return r
	}

	b.Warnf(n.Pos, "ORDER BY without LIMIT has no effect in a view; sort in the query that reads it")
	rows.Columns = rows.Columns[:len(r.Columns)]
	return rows
}
