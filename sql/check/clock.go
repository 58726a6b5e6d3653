package check

import (
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
)

// warnOfAgingRows warns about comparisons with the wall clock, such as ts > NOW() - INTERVAL '1'
// HOUR. Such a comparison is made once, when a row arrives, so a count of the "recent" rows never
// falls.
//
// That matters only if the row goes on affecting the results, which the variable lasts tells. It
// does if the step with the comparison or a later one is a table or an OVER, or if the results are
// written to an upsert table.
func (c *checker) warnOfAgingRows(outputs []*relation.Output) {
	type visit struct {
		relation *relation.Relation
		lasts    bool
	}
	seen := map[visit]bool{}

	var walk func(r *relation.Relation, lasts bool)
	walk = func(r *relation.Relation, lasts bool) {
		lasts = lasts || r.Updating || r.Over != nil
		if seen[visit{r, lasts}] {
			return
		}
		seen[visit{r, lasts}] = true

		if e := clockComparison(r); lasts && e != nil {
			c.Warnf(e.Pos, "a row is compared with the wall clock only when it arrives, so it stays in the result "+
				"as it grows old, and a count never falls; for the last minutes or days, group by a HOP window")
		}
		for _, in := range r.Inputs() {
			walk(in, lasts)
		}
	}

	for _, out := range outputs {
		if out != nil {
			walk(out.Relation, out.Target != nil && out.Target.Upsert)
		}
	}
}

// clockComparison returns an expression of r that compares a value with the wall clock, or nil.
func clockComparison(r *relation.Relation) *expr.Expr {
	compares := func(e *expr.Expr) bool {
		return e.Has(expr.FromClock) && (expr.IsComparison(e) || e.Calls("BETWEEN", "IN"))
	}
	for _, e := range r.Expressions() {
		if e.Contains(compares) {
			return e
		}
	}
	return nil
}
