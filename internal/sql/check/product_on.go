package check

import (
	"slices"

	"github.com/weirstream/weir/internal/sql/check/catalog"
	"github.com/weirstream/weir/internal/sql/check/clause"
	"github.com/weirstream/weir/internal/sql/expr"
	"github.com/weirstream/weir/internal/sql/relation"
	"github.com/weirstream/weir/internal/sql/syntax"
)

// An edit can rewrite a reordered product with JOIN and ON. To continue in its stored order, the job
// turns those joins back into a product.

// joinsBeforeWhere returns the joins with which def ends, from left to right. None of them pads its
// left side with nulls, so WHERE can check the condition of each inner one.
func joinsBeforeWhere(def *syntax.Join) []*syntax.Join {
	if def == nil || def.Type != syntax.Inner && def.Type != syntax.Left {
		return nil
	}
	return append(joinsBeforeWhere(def.Left.Join), def)
}

// withProducts moves the conditions of the reordered joins from ON to WHERE. It changes copies.
func withProducts(def *syntax.Join, where *syntax.Expr, moved []catalog.JoinRange) (*syntax.Join, *syntax.Expr) {
	var conditions []*syntax.Expr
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
		return def, where
	}
	return last, syntax.AllOf(append(conditions, syntax.SplitAnd(where)...))
}

// findProducts notes the joins with ON that would have another order as a product. def is a whole FROM
// that has been checked, and all has its columns.
func findProducts(c *checker, q clause.Context, def *syntax.Join, all *clause.Scope) {
	interrupts := func(j *syntax.Join) bool {
		return !isPlainInner(j) || c.checked[j.Right] != nil || j.On.Contains(syntax.IsSubquery)
	}
	for rest := joinsBeforeWhere(def); len(rest) > 1; {
		end := slices.IndexFunc(rest, interrupts)
		if end < 0 {
			end = len(rest)
		}
		if chain := rest[:end]; len(chain) > 1 && slices.ContainsFunc(chain, hasOn) {
			product{c: c, q: q}.findOrders(rest, end, forTrials(all))
		}
		rest = rest[min(end+1, len(rest)):]
	}
}

func hasOn(def *syntax.Join) bool { return def.On != nil }

// forTrials returns a scope in which reading a column does not make a join carry it.
func forTrials(names *clause.Scope) *clause.Scope {
	trial := *names
	trial.Columns = slices.Clone(names.Columns)
	for i := range trial.Columns {
		trial.Columns[i].Use = nil
	}
	return &trial
}

// findOrders is findProducts for the first n of the remaining joins, which are inner ones. The stored
// product may have ended at any of them.
func (p product) findOrders(rest []*syntax.Join, n int, all *clause.Scope) {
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
		if !slices.Equal(order[:i+1], previous) && !p.needsGuard(rest[i+1:], all) {
			p.noteOrder(chain[:i+1], order, all)
		}
		previous = order
	}
}

// needsGuard reports whether one of the joins may fail, or call a database, for a row that an earlier ON drops.
func (p product) needsGuard(later []*syntax.Join, all *clause.Scope) bool {
	mayFail := func(e *syntax.Expr) bool {
		bound := all.Try(e)
		return bound.Has(expr.HasError) || bound.CanFail()
	}
	return slices.ContainsFunc(later, func(def *syntax.Join) bool {
		conditions := syntax.SplitAnd(def.On)
		if def.Type == syntax.Inner { // its key may come from WHERE
			conditions = slices.Concat(conditions, syntax.SplitAnd(p.q.Where))
		}
		return def.Right.Unnest != nil || def.Right.AsOf != nil || def.Lateral || slices.ContainsFunc(conditions, mayFail)
	})
}

// noteOrder notes the joins from the first one that an order moves, if WHERE can take their conditions.
func (p product) noteOrder(chain []*syntax.Join, order []*factor, all *clause.Scope) {
	var moved []*syntax.Join
	for i, def := range chain {
		if moved == nil && order[i+1] == p.factors[i+1] {
			continue
		}
		if mayReadOthers(def.On, p.factors[:i+2], all) {
			return
		}
		moved = append(moved, def)
	}
	if slices.ContainsFunc(moved, hasOn) {
		p.c.script.JoinOrder.add(moved)
	}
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
