package check

import (
	"slices"

	"github.com/weirstream/weir/internal/contracts/implied"
	"github.com/weirstream/weir/sql/bind"
	"github.com/weirstream/weir/sql/check/catalog"
	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// A guard is a condition that drops the rows for which another expression would fail, as b.n <> 0
// does for a.x / b.n. To reorder joins, product_on.go moves their conditions from ON to WHERE. This
// file puts the guards first in the new WHERE, and rules out the join orders in which an expression
// would be evaluated before its guard. Otherwise a reordered query could fail where the written one
// does not.

// mayFail reports whether e can fail for some row. An expression that cannot be checked by itself,
// such as a subquery, counts too.
func mayFail(e *expr.Expr) bool { return e.Has(expr.HasError) || e.CanFail() }

// trialConjuncts checks the condition e without reporting errors, and splits it at each AND.
func trialConjuncts(e *syntax.Expr, names *clause.Scope) []*expr.Expr {
	trial := bind.Binder{Report: &syntax.Report{}}
	return trial.Conjuncts(names.Try(e))
}

// guardsFirst returns the new WHERE: the conditions that were moved from ON, and those of the old
// WHERE. In the written query, the join evaluates a condition of ON that can fail only after its
// other conditions and its key, and that key may come from WHERE. Any of those may be a guard. So if
// a moved condition can fail, all conditions that cannot fail are put first.
func guardsFirst(on []*syntax.Expr, where *syntax.Expr, names *clause.Scope) *syntax.Expr {
	all := slices.Concat(on, syntax.SplitAnd(where))
	if _, failing := splitGuards(on, names); failing == nil {
		return syntax.AllOf(all)
	}
	guards, failing := splitGuards(all, names)
	return syntax.AllOf(append(guards, failing...))
}

// matchingNaN returns the conditions that were moved from ON. An equality of two tables gets the
// rule by which it matched NaN there.
func matchingNaN(moved []*syntax.Expr, names *clause.Scope) []*syntax.Expr {
	reads := func(e *syntax.Expr, table string) bool {
		own := clause.NewScope(table, names.Of(syntax.Name{Text: table, Quoted: true}))
		return e.Contains(func(e *syntax.Expr) bool { return syntax.IsColumnName(e) && own.Knows(e) })
	}
	ruled := slices.Clone(moved)
	for i, e := range moved {
		if !syntax.IsCallOf(e, "=") || !e.Args[0].Contains(syntax.IsColumnName) || !e.Args[1].Contains(syntax.IsColumnName) {
			continue
		}
		isShared := func(table string) bool { return reads(e.Args[0], table) && reads(e.Args[1], table) }
		if !slices.ContainsFunc(names.Tables, isShared) {
			ruled[i] = new(*e)
			ruled[i].NaNRule = implied.NaNGreatest
		}
	}
	return ruled
}

// splitGuards separates the conditions that cannot fail from the others. A condition that has both
// kinds, such as x BETWEEN 1 AND 10 / n, is split further.
func splitGuards(conditions []*syntax.Expr, names *clause.Scope) (guards, failing []*syntax.Expr) {
	for _, e := range conditions {
		bound := trialConjuncts(e, names)
		hasGuard := slices.ContainsFunc(bound, func(part *expr.Expr) bool { return !mayFail(part) })
		switch parts := partsOfCondition(e); {
		case !slices.ContainsFunc(bound, mayFail):
			guards = append(guards, e)
		case hasGuard && parts != nil:
			first, last := splitGuards(parts, names)
			guards, failing = append(guards, first...), append(failing, last...)
		default:
			failing = append(failing, e)
		}
	}
	return guards, failing
}

// partsOfCondition returns smaller conditions that are all true exactly if e is true, or nil.
func partsOfCondition(e *syntax.Expr) []*syntax.Expr {
	switch {
	case syntax.IsCallOf(e, "IS TRUE"):
		return syntax.SplitAnd(e.Args[0])
	case syntax.IsCallOf(e, "BETWEEN"):
		value := e.Args[0]
		return []*syntax.Expr{syntax.CallAt(e.Pos, ">=", value, e.Args[1]), syntax.CallAt(e.Pos, "<=", value, e.Args[2])}
	}
	return nil
}

// keyMayFail reports whether a join may get a key that can fail, such as a.x / a.n = b.y, from the
// conditions in on or from WHERE. A key is computed before any guard is checked. An equality that
// reads a single input, or has a constant operand, does not count as a key. Nor does one that stays
// a filter because the written order has it in no key (isNoWrittenKey). all has the columns of the
// whole FROM.
func (p product) keyMayFail(on []*syntax.Expr, all *clause.Scope) bool {
	isFailingEquality := func(e *expr.Expr) bool {
		if e.Calls("NOT") && e.Args[0].Calls("IS DISTINCT FROM") {
			e = e.Args[0]
		} else if !e.Calls("=") {
			return false
		}
		return e.CanFail() && !slices.ContainsFunc(e.Args, (*expr.Expr).Constant)
	}
	return slices.ContainsFunc(slices.Concat(on, syntax.SplitAnd(p.q.Where)), func(e *syntax.Expr) bool {
		return len(p.readBy(e)) > 1 && !p.isNoWrittenKey(e) && slices.ContainsFunc(trialConjuncts(e, all), isFailingEquality)
	})
}

// areKeys reports whether each of the conditions becomes a part of the key of one of the last n
// joins of order. The joins then drop the same rows as ON did, without waiting for WHERE. An
// equality counts only if its join has a stream among its inputs, because a join of tables may use
// nothing but a primary key as its key.
func (p product) areKeys(conditions []*syntax.Expr, order []*factor, n int, all *clause.Scope) bool {
	isFilter := func(e *syntax.Expr) bool {
		a, b, ok := p.equated(e)
		if !ok {
			return trialConjuncts(e, all) != nil // nil means TRUE, which drops no row
		}
		i := max(slices.Index(order, a), slices.Index(order, b))
		return i < len(order)-n || !slices.ContainsFunc(order[:i+1], (*factor).isStream)
	}
	return !slices.ContainsFunc(conditions, isFilter)
}

// needsGuard reports whether one of the later joins, which follow the reordered ones, may fail or
// call a database for a row. Such a join must not see the rows that an earlier ON drops, so that ON
// cannot move to WHERE. Any UNNEST, FOR SYSTEM_TIME or LATERAL counts as such a join.
func (p product) needsGuard(later []*syntax.Join, all *clause.Scope) bool {
	return slices.ContainsFunc(later, func(def *syntax.Join) bool {
		conditions := syntax.SplitAnd(def.On)
		if def.Type == syntax.Inner { // its key may come from WHERE
			conditions = slices.Concat(conditions, syntax.SplitAnd(p.q.Where))
		}
		_, failing := splitGuards(conditions, all)
		return def.Right.Unnest != nil || def.Right.AsOf != nil || def.Lateral || failing != nil
	})
}

// keepGuardsOfSubqueries removes from the script's JoinOrder the orders that are unsafe for the
// subqueries of the query o. Each subquery has been rewritten to a join with the result of FROM
// (o.base), and that join runs before WHERE. If an order leaves the conditions of ON to WHERE
// (JoinRange.Unfiltered), a subquery would see rows that ON drops, and might fail for them.
func keepGuardsOfSubqueries(o *enclosing) {
	order := &o.c.script.JoinOrder
	order.Ranges = slices.DeleteFunc(order.Ranges, func(r catalog.JoinRange) bool {
		return r.Unfiltered == o.base.Relation && mayFailFor(o.base.Relation, o.in.Relation)
	})
}

// mayFailFor reports whether the joins that make joined from base may fail for a row of base. To be
// safe, it also returns true for a step that is no join, and for a subquery that itself reads base.
func mayFailFor(base, joined *relation.Relation) bool {
	seen := map[*relation.Relation]bool{}
	var readsBase func(*relation.Relation) bool
	readsBase = func(r *relation.Relation) bool {
		if seen[r] {
			return false
		}
		seen[r] = true
		return r == base || slices.ContainsFunc(r.Inputs(), readsBase)
	}

	canFail := func(e *expr.Expr) bool { return e != nil && e.CanFail() }
	for r := joined; r != base; r = r.Join.Left.Input {
		j := r.Join
		if j == nil || canFail(j.Left.Key) || slices.ContainsFunc(r.Expressions(), canFail) || readsBase(j.Right.Input) {
			return true
		}
	}
	return false
}
