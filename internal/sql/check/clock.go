package check

import "slices"

// warnOfAgingRows warns about each comparison with the wall clock that feeds lasting rows. Such a
// comparison is made once, when a row arrives, so a count of the "recent" rows never falls.
func (c *checker) warnOfAgingRows(outputs []*Output) {
	type visit struct {
		relation *Relation
		lasts    bool
	}
	seen := map[visit]bool{}

	var walk func(r *Relation, lasts bool)
	walk = func(r *Relation, lasts bool) {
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

// ReadsClock reports whether computing the column reads the wall clock.
func (c Column) ReadsClock() bool { return c.Value.contains(isClock) }

// clockComparison returns an expression of r that compares a value with the wall clock, or nil.
func clockComparison(r *Relation) *Expr {
	compares := func(e *Expr) bool { return e.has(fromClock) && (isComparison(e) || e.calls("BETWEEN", "IN")) }
	for _, e := range r.expressions() {
		if e.contains(compares) {
			return e
		}
	}
	return nil
}

// expressions returns what a query or a join computes. Some elements may be nil.
func (r *Relation) expressions() []*Expr {
	if j := r.Join; j != nil {
		return slices.Concat([]*Expr{j.On, j.Filter}, valuesOf(j.Left.Carried()), valuesOf(j.Right.Carried()))
	}
	if r.Query == nil {
		return nil
	}

	all := []*Expr{r.Query.Where, r.Query.Having}
	if g := r.Query.Group; g != nil {
		all = slices.Concat(all, valuesOf(g.Inputs), g.Key.Args)
		for _, a := range g.Aggregates {
			all = append(all, a.Argument)
		}
	}
	return append(all, valuesOf(r.Columns)...)
}
