package check

import (
	"cmp"
	"slices"
)

// warnOfNullTimes warns if w may leave out rows that the query has not removed itself.
func warnOfNullTimes(b *builder, q fromContext, w *Window, in *input) {
	if !w.timing.nullable || removesNulls(in.Relation, w.by) || requiresValue(b.borrowed(q, in.names), w.by) {
		return
	}

	b.Warnf(w.by.Pos, "%s can be NULL, and such a row is in no window; give it a time with COALESCE, "+
		"or remove it with IS NOT NULL in a view before the window", cmp.Or(w.by.column, "this time"))
}

// removesNulls reports whether a WHERE in or before r keeps only the rows in which a column has a value.
func removesNulls(r *Relation, read *Expr) bool {
	if r == nil || r.Query == nil || r.Query.Group != nil {
		return false
	}

	i := slices.IndexFunc(r.Columns, func(c Column) bool { return sameText(c.read, read) })
	if i < 0 {
		return false
	}

	value := r.Columns[i].Value
	return requiresValue(operandsOfAnd(r.Query.Where), value) || removesNulls(r.Query.Input, value)
}

// requiresValue reports whether one of the conditions is value IS NOT NULL.
func requiresValue(conditions []*Expr, value *Expr) bool {
	return slices.ContainsFunc(conditions, func(e *Expr) bool {
		return e.calls("NOT") && e.Args[0].calls("IS NULL") && sameText(e.Args[0].Args[0], value)
	})
}
