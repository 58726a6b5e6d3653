package check

import (
	"slices"

	"github.com/weirstream/weir/sql/check/catalog"
	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// A FROM with commas, called a product, may run in another order than it is written; see
// product.go. Suppose that the user later rewrites it with JOIN and ON. The job's state still has
// that other order. To continue, the job moves the conditions back to WHERE, and reorders the joins
// as before. This file finds the joins for which that is possible.

// joinsBeforeWhere returns the last joins of the FROM def, from left to right: all that follow the
// last join which is neither INNER nor LEFT. None of them pads its left side with nulls, so the ON
// of each inner one can move to WHERE without changing the result.
func joinsBeforeWhere(def *syntax.Join) []*syntax.Join {
	if def == nil || def.Type != syntax.Inner && def.Type != syntax.Left {
		return nil
	}
	return append(joinsBeforeWhere(def.Left.Join), def)
}

// withProducts returns a copy of def without the ON of each join in the ranges moved, so that those
// joins form a product. It also returns the conditions that it has removed. If there are none, it
// returns def itself.
func withProducts(def *syntax.Join, moved []catalog.JoinRange) (_ *syntax.Join, conditions []*syntax.Expr) {
	var last *syntax.Join
	for _, written := range joinsBeforeWhere(def) {
		j := *written
		if last != nil {
			j.Left = new(*j.Left)
			j.Left.Join = last
		}
		covers := func(r catalog.JoinRange) bool { return r.HasOn && slices.Contains(r.Joins, j.Pos) }
		if slices.ContainsFunc(moved, covers) {
			conditions = append(conditions, syntax.SplitAnd(j.On)...)
			j.On = nil
		}
		last = &j
	}
	if conditions == nil {
		return def, nil
	}
	return last, conditions
}

// findProducts notes the joins with ON that would have another order as a product. def is a whole FROM
// that has been checked, and from is its result.
func findProducts(c *checker, q clause.Context, def *syntax.Join, from *clause.Input) {
	// Only a series of plain inner joins can be reordered. It ends at an outer join, and at one
	// with USING, NATURAL, UNNEST, AS OF or LATERAL. It also ends at a right side that the checker
	// has generated itself (c.checked), as for a subquery, and at an ON with a subquery.
	interrupts := func(j *syntax.Join) bool {
		return !isPlainInner(j) || c.checked[j.Right] != nil || j.On.Contains(syntax.IsSubquery)
	}
	for rest := joinsBeforeWhere(def); len(rest) > 1; {
		end := slices.IndexFunc(rest, interrupts)
		if end < 0 {
			end = len(rest)
		}
		if chain := rest[:end]; len(chain) > 1 && slices.ContainsFunc(chain, hasOn) {
			product{c: c, q: q}.findOrders(rest, end, from)
		}
		rest = rest[min(end+1, len(rest)):]
	}
}

func hasOn(def *syntax.Join) bool { return def.On != nil }

// forTrials returns a copy of names for binding expressions whose results are thrown away. A join
// stores each column that some expression reads (Column.Use). Reading a column of the copy does not
// count for that.
func forTrials(names *clause.Scope) *clause.Scope {
	trial := *names
	trial.Columns = slices.Clone(names.Columns)
	for i := range trial.Columns {
		trial.Columns[i].Use = nil
	}
	return &trial
}

// findOrders notes the other orders of the first n joins of rest, which are inner joins. An earlier
// version of the script may have had commas for only the first few of them. So findOrders adds one
// input at a time, and notes each order that does not merely append that input to the previous
// order. from is the result of the whole FROM.
func (p product) findOrders(rest []*syntax.Join, n int, from *clause.Input) {
	chain := rest[:n]
	p.factors = []*factor{{Input: p.c.sides[chain[0].Left]}}
	for _, def := range chain {
		p.factors = append(p.factors, &factor{Input: p.c.sides[def.Right]})
	}
	if p.lacksInput() {
		return
	}
	for _, f := range p.factors {
		f.Input = &clause.Input{Relation: f.Relation, Names: forTrials(f.Names)}
	}
	for _, e := range syntax.SplitAnd(p.q.Where) {
		p.addPartners(e)
	}

	inputs, previous := p.factors, p.factors[:1]
	for i, def := range chain {
		p.factors = inputs[:i+2]
		for _, e := range syntax.SplitAnd(def.On) {
			p.addPartners(e)
		}
		order := p.otherOrder()
		if !slices.Equal(order[:i+1], previous) {
			p.noteOrder(chain[:i+1], rest[i+1:], order, from)
		}
		previous = order
	}
}

// noteOrder notes in the script's JoinOrder that some joins can also run with their inputs in the
// given order. Those are the joins of chain from the first one whose input is not in its written
// position. later has the joins that follow the chain.
//
// Reordering moves the conditions of those joins from ON to WHERE, so nothing is added if that is
// unsafe: a name could then mean another column, a condition has a value such as RAND(), a join key
// can fail, or a later join could fail or call a database for a row that ON would have dropped.
func (p product) noteOrder(chain, later []*syntax.Join, order []*factor, from *clause.Input) {
	all := forTrials(from.Names)
	var moved []*syntax.Join
	var on []*syntax.Expr
	for i, def := range chain {
		if moved == nil && order[i+1] == p.factors[i+1] {
			continue
		}
		if mayReadOthers(def.On, p.factors[:i+2], all) {
			return
		}
		moved = append(moved, def)
		on = append(on, syntax.SplitAnd(def.On)...)
	}

	isSupplied := func(e *syntax.Expr) bool { return all.Try(e).Contains(expr.IsSupplied) }
	if on == nil || slices.ContainsFunc(on, isSupplied) || p.keyMayFail(on, all) {
		return
	}

	// Helps means that the other order avoids a join without an equality.
	found := catalog.JoinRange{HasOn: true, Helps: !slices.Equal(p.connectedOrder(), p.factors)}
	// A condition that becomes a join key drops its rows as early as ON did. The rows that fail any
	// other condition remain until WHERE. Unfiltered notes that, so that keepGuardsOfSubqueries can
	// withdraw the order if a subquery might fail for such a row.
	if !p.areKeys(on, order, len(moved), all) {
		if p.needsGuard(later, all) {
			return
		}
		found.Unfiltered = from.Relation
	}
	p.c.script.JoinOrder.add(moved, found)
}

// mayReadOthers reports whether a name in e could stand for a column of all that is not from the inputs.
func mayReadOthers(e *syntax.Expr, inputs []*factor, all *clause.Scope) bool {
	others := slices.DeleteFunc(slices.Clone(all.Columns), func(c relation.Column) bool {
		hasTable := func(f *factor) bool { return slices.Contains(f.Names.Tables, c.Table) }
		return c.Table != "" && slices.ContainsFunc(inputs, hasTable)
	})
	rest := &factor{Input: &clause.Input{Names: clause.ScopeOf(others)}}
	return product{factors: append(slices.Clone(inputs), rest)}.reads(e, rest)
}
