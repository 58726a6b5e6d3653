package check

import (
	"slices"

	"github.com/weirstream/weir/internal/sql/syntax"
)

// product is a FROM with commas or CROSS JOIN between three or more inputs. The written order can
// pair all rows of two inputs that WHERE connects only through a later one. A job keeps that order,
// because its state depends on it, and gets a warning. A query that runs once avoids such pairs.
type product struct {
	c       *checker
	q       fromContext
	factors []*factor
}

// factor is an input of a product.
type factor struct {
	*input
	at syntax.Pos
	// filters are the conditions of WHERE that read only this input, and cannot fail.
	filters []*syntax.Expr
	// partners are the inputs with which it has an equality.
	partners []*factor
}

// crossJoins returns the joins without a condition with which def ends, from left to right.
func crossJoins(def *syntax.Join) []*syntax.Join {
	if def == nil || def.Type != syntax.Inner || def.On != nil || def.Using != nil || def.Natural ||
		def.Right.Unnest != nil || def.Right.AsOf != nil || def.Lateral {
		return nil
	}
	return append(crossJoins(def.Left.Join), def)
}

// joinProduct is checker.join for the result of crossJoins.
func joinProduct(c *checker, q fromContext, chain []*syntax.Join) *input {
	p := product{c: c, q: q}
	q.joined = true
	p.factors = []*factor{{input: c.input(q, chain[0].Left), at: chain[0].Pos}}
	for _, def := range chain {
		p.factors = append(p.factors, &factor{input: rightInput(c, q, def), at: def.Pos})
	}
	if slices.ContainsFunc(p.factors, func(f *factor) bool { return f.input == nil }) {
		return nil
	}
	for _, e := range splitAnd(q.where) {
		p.addCondition(e)
	}
	order := p.connectedOrder()
	if !c.runsOnce || p.mayHaveTimeBounds() {
		p.warnOfOrder(order)
		return p.join(p.factors)
	}
	for _, f := range p.factors {
		p.filter(f)
	}
	return p.withWrittenColumns(p.join(order), order)
}

// mayHaveTimeBounds reports whether another order could change the event time of the result.
func (p product) mayHaveTimeBounds() bool {
	return !slices.ContainsFunc(p.factors, func(f *factor) bool { return f.Updating || !f.Timed })
}

// owner returns the input that has all columns of e, or nil.
func (p product) owner(e *syntax.Expr) (only *factor) {
	for _, f := range p.factors {
		switch {
		case !e.Contains(func(e *syntax.Expr) bool { return isColumnName(e) && f.names.knows(e) }):
		case only != nil, f.names.try(e).has(hasError | hasAggregate):
			return nil
		default:
			only = f
		}
	}
	return only
}

func (p product) addCondition(e *syntax.Expr) {
	if f := p.owner(e); f != nil {
		if !slices.ContainsFunc(p.c.conjuncts(f.names.try(e)), mayFail) {
			f.filters = append(f.filters, e)
		}
	} else if isCallOf(e, "=") {
		if a, b := p.owner(e.Args[0]), p.owner(e.Args[1]); a != nil && b != nil {
			a.partners, b.partners = append(a.partners, b), append(b.partners, a)
		}
	}
}

// connectedOrder is the written order, except that an input with an earlier partner goes first.
func (p product) connectedOrder() (order []*factor) {
	reached := map[*factor]bool{}
	for rest := slices.Clone(p.factors); len(rest) > 0; {
		i := max(slices.IndexFunc(rest, func(f *factor) bool { return reached[f] }), 0)
		for _, partner := range rest[i].partners {
			reached[partner] = true
		}
		order = append(order, rest[i])
		rest = slices.Delete(rest, i, i+1)
	}
	return order
}

func (p product) warnOfOrder(better []*factor) {
	for i, f := range p.factors {
		if f != better[i] && f.partners != nil {
			p.c.Warnf(f.at, "joins run in the written order, and no equality connects %s to an earlier table; put %s before it",
				f.alias, better[i].alias)
		}
		if f != better[i] {
			return
		}
	}
}

// filter applies the filters of f before the joins. WHERE still checks them.
func (p product) filter(f *factor) {
	if f.filters == nil {
		return
	}
	r := &Relation{Name: p.q.name + "-" + f.alias + "-filter", Pos: f.at, Facts: f.Facts, Query: &Query{Input: f.Relation}}
	r.Columns = p.c.copies(f.at, f.names.columns)
	p.c.where(r, f.names, allOf(f.filters), "WHERE")
	p.c.project(r, f.names.columns)
	columns := slices.Clone(r.Columns)
	for i, original := range f.names.columns {
		columns[i].table, columns[i].qualified = original.table, original.qualified
	}
	f.input = &input{Relation: r, names: scopeOf(columns), alias: f.alias, ttl: f.ttl}
}

// join returns nil after an error.
func (p product) join(order []*factor) *input {
	in, q := order[0].input, p.q
	for _, f := range order[1:] {
		if in == nil || !p.c.admit(f.at, len(in.names.columns)+len(f.names.columns)) {
			return nil
		}
		q.joined = p.q.joined || f != order[len(order)-1]
		in = joinInputs(p.c.builder, q, &syntax.Join{Pos: f.at, Type: syntax.Inner, Right: &syntax.From{}}, in, f.input)
	}
	return in
}

// withWrittenColumns sorts the columns of in, which is nil or the join of order, as FROM lists them.
func (p product) withWrittenColumns(in *input, order []*factor) *input {
	if in == nil {
		return nil
	}
	columns, rest := make([][]Column, len(order)), in.names.columns
	for _, f := range order {
		n := len(f.names.columns)
		columns[slices.Index(p.factors, f)], rest = rest[:n], rest[n:]
	}
	in.names = scopeOf(slices.Concat(columns...))
	return in
}
