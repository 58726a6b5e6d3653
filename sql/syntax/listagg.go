package syntax

// Listing has the clauses of an aggregate that keeps a list, such as LISTAGG.
type Listing struct {
	// By has the direction of each term of ORDER BY. The terms are the last arguments of the call.
	By          []Direction
	IgnoreNulls bool
}

// listing reads the rest of LISTAGG, STRING_AGG, ARRAY_AGG or COLLECT, up to FILTER. IGNORE NULLS
// and RESPECT NULLS may stand inside the parentheses or after them. The order is given either by
// ORDER BY inside them, or by WITHIN GROUP (ORDER BY ...) after them.
func (p *parser) listing(name token) *Expr {
	distinct := !p.accept("ALL") && p.accept("DISTINCT")
	args, l := commaList(p, p.expr), &Listing{}
	nulls := func() { l.IgnoreNulls = l.IgnoreNulls || !p.accept("RESPECT NULLS") && p.accept("IGNORE NULLS") }
	terms := func() {
		for _, key := range commaList(p, p.sortKey) {
			args, l.By = append(args, key.Expr), append(l.By, key.Direction)
		}
	}
	nulls()
	if p.accept("ORDER BY") {
		terms()
	}
	p.expect(")")
	nulls()
	if l.By == nil && p.accept("WITHIN GROUP") {
		p.expect("( ORDER BY")
		terms()
		p.expect(")")
	}
	e := p.call(name.pos, name.key, args...)
	e.Distinct, e.Listing = distinct, l
	return e
}
