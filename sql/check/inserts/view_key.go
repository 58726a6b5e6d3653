package inserts

import (
	"slices"

	"github.com/weirstream/weir/sql/analysis"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
)

// KeyColumns returns the ascending indexes of the columns that identify the rows of a query. They
// become the key of a materialized view that declares none. Without such columns, it returns the
// reason, as a phrase for an error message.
func KeyColumns(r *relation.Relation) (columns []int, reason string) {
	if r.Updating {
		columns, reason = keyOfTable(r)
	} else if columns = keyOfWindows(r); columns == nil {
		reason = "its rows are a stream"
	}
	slices.Sort(columns)
	return slices.Compact(columns), reason
}

// keyOfTable returns the indexes of the columns that identify the changing rows of r, or else the
// reason why there are none. It prefers a column for each part of r's own key. If the query leaves
// a part out, such as the position in a top-N, other columns may still identify its rows.
func keyOfTable(r *relation.Relation) (columns []int, reason string) {
	// An aggregate without GROUP BY has one row, so any constant column can serve as its key. The
	// key is empty, so only a constant can be computed from it (FromKey).
	if len(r.Key) == 0 {
		i := slices.IndexFunc(r.Columns, func(c relation.Column) bool { return c.FromKey != nil })
		if i < 0 {
			return nil, "it has one row and no constant column, such as 'all' AS id"
		}
		return []int{i}, ""
	}

	equal := analysis.EqualitiesOf(r)
	// The position in a top-N is the last part of its key. Going backward makes the error name that
	// part if several are missing.
	for _, part := range slices.Backward(r.Key) {
		isPart := func(e *expr.Expr) bool { return expr.SameText(e, part.FromKey) }
		holds := func(c relation.Column) bool { return slices.ContainsFunc(equal.KeyPartsIn(r.Key, c), isPart) }
		i := slices.IndexFunc(r.Columns, holds)
		if i < 0 {
			if other := analysis.IdentifyingColumns(r); other != nil {
				return other, ""
			}
			return nil, "no column has this part of its key: " + part.Name
		}
		columns = append(columns, i)
	}
	return columns, ""
}

// keyOfWindows returns the indexes of the columns that identify a row of a windowed aggregate, or
// nil. r may be that aggregate, or a query on top of it that selects those columns.
func keyOfWindows(r *relation.Relation) (columns []int) {
	if r.Query == nil {
		return nil
	}
	if r.Query.Group != nil {
		return keyOfGroup(r)
	}

	for _, i := range keyOfWindows(r.Query.Input) {
		columns = append(columns, selecting(r, r.Query.Input.Columns[i].Read))
	}
	if slices.Contains(columns, -1) {
		return nil
	}
	return columns
}

// keyOfGroup returns the indexes of the columns that identify a row of a windowed aggregate: one
// bound of the window, and each key of GROUP BY. It returns nil if the query does not select them
// all.
func keyOfGroup(r *relation.Relation) (columns []int) {
	g := r.Query.Group
	w := g.Window
	// A GROUP BY on a time column, without a window function, gets an internal window that has no
	// start or end to select. With grouping sets, rows of different sets may have equal key columns.
	if w == nil || w.Start == nil || g.Sets != nil {
		return nil
	}

	from, to := expr.Stored(w.Start, expr.Field, "window_start"), expr.Stored(w.End, expr.Field, "window_end")
	start, end, _ := w.FromInstants(from, to)
	bound := selecting(r, start)
	// Cumulative windows share their start, so only the end tells them apart.
	if bound < 0 || w.Cumulates() {
		bound = selecting(r, end)
	}
	columns = append(columns, bound)
	for i, part := range g.Key.Args {
		columns = append(columns, selecting(r, expr.Stored(part, expr.Part, "KEY", expr.IntLiteral(i+1))))
	}
	if slices.Contains(columns, -1) {
		return nil
	}
	return columns
}

// selecting returns the index of the first column of a query that has the value e, or -1.
func selecting(r *relation.Relation, e *expr.Expr) int {
	return slices.IndexFunc(r.Columns, func(c relation.Column) bool { return expr.SameText(c.Value, e) })
}
