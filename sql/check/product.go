package check

import (
	"slices"

	"github.com/weirstream/weir/sql/check/catalog"
	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/check/joins"
	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// A product is a FROM that lists three or more inputs, called factors, with commas or CROSS JOIN.
// Its conditions are in WHERE. In FROM a, b, c WHERE a.x = c.x AND b.y = c.y, the written order
// first pairs all rows of a with all rows of b. The order a, c, b has an equality for each join.
// Two factors with an equality between them are called partners.
//
// A query that runs once normally takes the better order. A running job cannot, because its state
// belongs to the order in which it started. So the first check of a job keeps the written order,
// and notes in JoinOrder which joins could run in another order. Package lower then checks the script
// again with those joins in Catalog.Reordered. When the job starts, it chooses one of the plans.

// product builds the joins of one such FROM.
type product struct {
	c       *checker
	q       clause.Context
	factors []*factor
	// hasTwoOrders is true if a job can also run in another order than the written one.
	hasTwoOrders bool
}

// JoinOrder describes the joins of a script that can also run in another order than the written
// one.
type JoinOrder struct {
	// Ranges has each series of such joins, including joins with ON (product_on.go). Shows and
	// RulesOutEdits describe only the joins without ON, which this file handles.
	Ranges []catalog.JoinRange
	// Shows is true if the order can affect results or errors, as with a TTL; see showsOrder. A new
	// job then keeps the written order.
	Shows bool
	// RulesOutEdits is true if the other order would keep the user from editing an equality later
	// without losing state; see joinsTablesBesideStream. A new job then keeps the written order.
	RulesOutEdits bool
}

// add appends the range added to o.Ranges, after filling in its Joins from chain. It ignores a range
// that o has already, because a view may be checked several times.
func (o *JoinOrder) add(chain []*syntax.Join, added catalog.JoinRange) {
	for _, def := range chain {
		added.Joins = append(added.Joins, def.Pos)
	}
	if !slices.ContainsFunc(o.Ranges, func(r catalog.JoinRange) bool { return slices.Equal(r.Joins, added.Joins) }) {
		o.Ranges = append(o.Ranges, added)
	}
}

// factor is one of the inputs that such a FROM lists.
type factor struct {
	*clause.Input
	at syntax.Pos
	// filters are the conditions of WHERE that read only this input, and cannot fail.
	filters []*syntax.Expr
	// partners are the inputs with which it has an equality.
	partners []*factor
	// misplaced is true if a partner precedes the input in the better order, but none does in the
	// written order.
	misplaced bool
}

// crossJoins returns the run of condition-less joins at the end of a FROM, from left to right. def is
// the last join of that FROM. For a JOIN b ON ..., c, d, those are the joins that add c and d.
func crossJoins(def *syntax.Join) []*syntax.Join {
	if def == nil || hasOn(def) || !isPlainInner(def) {
		return nil
	}
	return append(crossJoins(def.Left.Join), def)
}

// isPlainInner reports whether def is an inner join of independent inputs that merges no columns.
func isPlainInner(def *syntax.Join) bool {
	return def.Type == syntax.Inner && def.Using == nil && !def.Natural &&
		def.Right.Unnest == nil && def.Right.AsOf == nil && !def.Lateral
}

// joinProduct checks a series of joins without conditions, as crossJoins returns it. The conditions
// come from WHERE.
func joinProduct(c *checker, q clause.Context, chain []*syntax.Join) *clause.Input {
	p := product{c: c, q: q}
	q.Joined = true
	p.factors = []*factor{{Input: c.input(q, chain[0].Left), at: chain[0].Pos}}
	for _, def := range chain {
		p.factors = append(p.factors, &factor{Input: rightInput(c, q, def), at: def.Pos})
	}
	if p.lacksInput() {
		return nil
	}
	for _, e := range syntax.SplitAnd(q.Where) {
		p.addCondition(e)
	}
	order := p.connectedOrder()
	if !c.RunsOnce || p.mayHaveTimeBounds() {
		return p.joinForJob(chain, order)
	}
	// Only a query that runs once filters its inputs here. The joins of a job would then lack the rows
	// that a later edit of the condition needs.
	for _, f := range p.factors {
		p.filter(f)
	}
	return p.withWrittenColumns(p.join(order), order)
}

func (p product) lacksInput() bool {
	return slices.ContainsFunc(p.factors, func(f *factor) bool { return f.Input == nil })
}

// otherOrder returns the order that a job can have in place of the written one. The two may be equal.
func (p product) otherOrder() []*factor {
	if star := p.starOrder(); star != nil {
		return star
	}
	return p.connectedOrder()
}

// joinForJob joins the factors of a job in the written order, or in the other order if
// Catalog.Reordered lists these joins. It also notes in the script's JoinOrder that the other order
// exists. connected is the result of connectedOrder.
func (p product) joinForJob(chain []*syntax.Join, connected []*factor) *clause.Input {
	other, facts := p.otherOrder(), &p.c.script.JoinOrder
	// The connected order differs only if it gives some join an equality that it lacks as written.
	// A new job takes the other order only if it helps in that way.
	helps := !slices.Equal(connected, p.factors)
	if helps && p.starOrder() == nil && p.joinsTablesBesideStream() {
		facts.RulesOutEdits = true
	}

	p.hasTwoOrders = !slices.Equal(other, p.factors)
	if p.hasTwoOrders {
		facts.add(chain, catalog.JoinRange{Helps: helps})
	}
	isPart := func(r catalog.JoinRange) bool {
		return slices.ContainsFunc(chain, func(def *syntax.Join) bool { return def.Pos == r.Joins[0] })
	}
	if !slices.ContainsFunc(p.c.tables.Reordered, isPart) || !p.hasTwoOrders {
		p.warnOfOrder(connected)
		return p.join(p.factors)
	}

	// This only hides those equalities from the search for join keys. The query's WHERE still has them.
	p.q.Where = syntax.AllOf(slices.DeleteFunc(syntax.SplitAnd(p.q.Where), p.isNoWrittenKey))
	return p.withWrittenColumns(p.join(other), other)
}

func (f *factor) isStream() bool { return !f.Updating }

// starOrder returns the other order for FROM t1, t2, ..., s, where s is the only stream and has an
// equality with each table. That order is t1, s, t2, and so on. It does not depend on the
// equalities among the tables, so an edit of those does not change it. For any other FROM,
// starOrder returns nil.
func (p product) starOrder() []*factor {
	last := len(p.factors) - 1
	stream, tables := p.factors[last], p.factors[:last]
	isOutside := func(f *factor) bool { return f.isStream() || !slices.Contains(stream.partners, f) }
	if !stream.isStream() || slices.ContainsFunc(tables, isOutside) {
		return nil
	}
	return slices.Insert(slices.Clone(tables), 1, stream)
}

// joinsTablesBesideStream reports whether the factors include at least two tables and a stream. If
// the user edits the equality between two tables, their join can be recomputed from their stored
// rows. In another order, the stream may be stored under the key of that equality, which rules that
// out.
func (p product) joinsTablesBesideStream() bool {
	tables := len(slices.DeleteFunc(slices.Clone(p.factors), (*factor).isStream))
	return tables > 1 && tables < len(p.factors)
}

// isNoWrittenKey reports whether e is an equality of three or more inputs that cannot be a join key
// in the written order. To be a key, an equality needs an operand that reads only the last of its
// inputs to be joined. In FROM a, b, c, neither operand of a.n + c.n = b.n reads only c, so it is a
// filter. joinForJob keeps it a filter in the other order too, where it could be a key, so that the
// user can edit it without changing the key of stored state.
func (p product) isNoWrittenKey(e *syntax.Expr) bool {
	if !syntax.IsCallOf(e, "=") {
		return false
	}
	inputs := p.readBy(e)
	isLastAlone := func(operand *syntax.Expr) bool { return p.owner(operand) == inputs[len(inputs)-1] }
	return len(inputs) > 2 && !slices.ContainsFunc(e.Args, isLastAlone)
}

func (p product) readBy(e *syntax.Expr) []*factor {
	return slices.DeleteFunc(slices.Clone(p.factors), func(f *factor) bool { return !p.reads(e, f) })
}

func (p product) reads(e *syntax.Expr, f *factor) bool {
	return e.Contains(func(e *syntax.Expr) bool { return syntax.IsColumnName(e) && p.names(e, f) })
}

// mayHaveTimeBounds reports whether all factors are streams with a WATERMARK. Their joins may then
// be interval joins, and another order could change the event time of the result.
func (p product) mayHaveTimeBounds() bool {
	return !slices.ContainsFunc(p.factors, func(f *factor) bool { return f.Updating || !f.Timed })
}

// owner returns the only input that e reads. It returns nil if e reads none or several, has an
// aggregate, or is not valid over that input alone.
func (p product) owner(e *syntax.Expr) (only *factor) {
	for _, f := range p.factors {
		switch {
		case !p.reads(e, f):
		case only != nil, f.Names.Try(e).Has(expr.HasError | expr.HasAggregate):
			return nil
		default:
			only = f
		}
	}
	return only
}

// names reports whether a column belongs to f. In customer.id, customer may be a table or a ROW
// column. If any factor has such a table, the name means the table.
func (p product) names(column *syntax.Expr, f *factor) bool {
	hasTable := func(f *factor) bool { return syntax.MatchNames(column.Table, f.Names.Tables) != nil }
	if column.Table.Text != "" && slices.ContainsFunc(p.factors, hasTable) {
		return hasTable(f)
	}
	return f.Names.Knows(column)
}

// addCondition notes one condition of WHERE. An equality between two inputs makes them partners. A
// condition on a single input becomes a filter of that input, unless it can fail: before the joins,
// it would also run on rows that they drop.
func (p product) addCondition(e *syntax.Expr) {
	if f := p.owner(e); f == nil {
		p.addPartners(e)
	} else if !slices.ContainsFunc(p.c.Conjuncts(f.Names.Try(e)), expr.MayFail) {
		f.filters = append(f.filters, e)
	}
}

func (p product) addPartners(e *syntax.Expr) {
	if a, b, ok := p.equated(e); ok {
		a.partners, b.partners = append(a.partners, b), append(b.partners, a)
	}
}

// equated returns the owners of the operands, if e is an equality between two inputs.
func (p product) equated(e *syntax.Expr) (a, b *factor, ok bool) {
	if !syntax.IsCallOf(e, "=") {
		return nil, nil, false
	}
	a, b = p.owner(e.Args[0]), p.owner(e.Args[1])
	return a, b, a != nil && b != nil && a != b
}

// connectedOrder returns an order in which each input follows one of its partners, as far as that
// is possible. It always takes the first remaining input that has a partner among those taken so
// far, or else the first remaining one.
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

// warnOfOrder warns of each input that has a partner before it in the better order, but none in the
// written order. It marks those inputs as misplaced.
func (p product) warnOfOrder(better []*factor) {
	for _, f := range p.factors {
		if partner := f.partnerBefore(better); partner != nil && f.partnerBefore(p.factors) == nil {
			f.misplaced = true
			p.c.Warnf(f.at, "no equality connects %s to an earlier table, so the job pairs all their rows "+
				"unless it can reorder its joins; put %s before it", f.Alias, partner.Alias)
		}
	}
}

// partnerBefore returns the first partner that precedes f in an order, or nil.
func (f *factor) partnerBefore(order []*factor) *factor {
	for _, earlier := range order[:slices.Index(order, f)] {
		if slices.Contains(f.partners, earlier) {
			return earlier
		}
	}
	return nil
}

// filter applies the filters of f before the joins, so that those get fewer rows. The conditions also
// stay in WHERE, and are checked again after the joins.
func (p product) filter(f *factor) {
	if f.filters == nil {
		return
	}
	r := &relation.Relation{
		Name: p.q.Name + "-" + f.Alias + "-filter", Pos: f.at, Facts: f.Facts, Query: &relation.Query{Input: f.Relation},
	}
	r.Columns = p.c.Copies(f.at, f.Names.Columns)
	p.c.Where(r, f.Names, syntax.AllOf(f.filters), "WHERE")
	p.c.Project(r, f.Names.Columns)
	columns := slices.Clone(r.Columns)
	for i, original := range f.Names.Columns {
		columns[i].Table, columns[i].Qualified = original.Table, original.Qualified
	}
	f.Input = &clause.Input{Relation: r, Names: clause.ScopeOf(columns), Alias: f.Alias, TTL: f.TTL}
}

// join joins the factors from left to right in the given order. It returns nil after an error.
func (p product) join(order []*factor) *clause.Input {
	in, q := order[0].Input, p.q
	for _, f := range order[1:] {
		if in == nil || !p.c.Admit(f.at, len(in.Names.Columns)+len(f.Names.Columns)) {
			return nil
		}
		q.Joined = p.q.Joined || f != order[len(order)-1]
		q.Misplaced = f.misplaced
		in = joins.Check(p.c.Builder, q, &syntax.Join{Pos: f.at, Type: syntax.Inner, Right: &syntax.From{}}, in, f.Input)
		if p.hasTwoOrders && in != nil {
			// The key of the results depends on the order. With Movable, package lower keeps a new job
			// in the written order if that key would reach a topic.
			in.Join.Movable = true
			p.c.script.JoinOrder.Shows = p.c.script.JoinOrder.Shows || showsOrder(in.Join)
		}
	}
	return in
}

// showsOrder reports whether the results or the errors of a join can depend on its place among
// others. That is so if it forgets rows, by time bounds or a TTL, or if its key can fail for a row
// that another join would have dropped first.
func showsOrder(j *relation.Join) bool {
	forgetsOrFails := func(s *relation.Side) bool {
		return s.TTL != "" && s.TTL != connector.Forever || s.Key != nil && s.Key.CanFail()
	}
	return j.Kind == relation.Interval || j.Bounded() || forgetsOrFails(j.Left) || forgetsOrFails(j.Right)
}

// withWrittenColumns takes the result of joining the factors in the given order, and puts its columns
// back into the order of FROM, so that SELECT * does not change. It returns nil if in is nil.
func (p product) withWrittenColumns(in *clause.Input, order []*factor) *clause.Input {
	if in == nil {
		return nil
	}
	columns, rest := make([][]relation.Column, len(order)), in.Names.Columns
	for _, f := range order {
		n := len(f.Names.Columns)
		columns[slices.Index(p.factors, f)], rest = rest[:n], rest[n:]
	}
	in.Names = clause.ScopeOf(slices.Concat(columns...))
	return in
}
