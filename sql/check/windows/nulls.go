package windows

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/eventtime"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
)

// warnOfNullTimes warns if the time of w can be null, because such a row is silently in no window.
// It does not warn if the query or one of its views has IS NOT NULL for that time.
func warnOfNullTimes(b *clause.Builder, q clause.Context, w *eventtime.Window, in *clause.Input) {
	// b.Borrowed returns the conditions of the query's own WHERE that read only columns of in.
	if !w.Timing.Nullable || removesNulls(in.Relation, w.By) || requiresValue(b.Borrowed(q, in.Names), w.By) {
		return
	}

	b.Warnf(w.By.Pos, "%s can be NULL, and such a row is in no window; give it a time with COALESCE, "+
		"or remove it with IS NOT NULL in a view before the window", cmp.Or(w.By.Column, "this time"))
}

// removesNulls reports whether a WHERE in or before r keeps only the rows in which a column of r is
// not NULL. read is the expression that reads that column. The search stops, with false, at a GROUP
// BY and at any relation that is not a query.
func removesNulls(r *relation.Relation, read *expr.Expr) bool {
	if r == nil || r.Query == nil || r.Query.Group != nil {
		return false
	}

	i := slices.IndexFunc(r.Columns, func(c relation.Column) bool { return expr.SameText(c.Read, read) })
	if i < 0 {
		return false
	}

	value := r.Columns[i].Value
	return requiresValue(expr.OperandsOfAnd(r.Query.Where), value) || removesNulls(r.Query.Input, value)
}

// requiresValue reports whether one of the conditions has the form "value IS NOT NULL".
func requiresValue(conditions []*expr.Expr, value *expr.Expr) bool {
	return slices.ContainsFunc(conditions, func(e *expr.Expr) bool {
		return e.Calls("NOT") && e.Args[0].Calls("IS NULL") && expr.SameText(e.Args[0].Args[0], value)
	})
}
