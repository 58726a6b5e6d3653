package check

import (
	"slices"

	"github.com/weirstream/weir/sql/analysis"
	"github.com/weirstream/weir/sql/bind"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// A subquery is joined for every row, even where OR or CASE would never read its value. An error in
// that join, such as a division by zero, must not count for those rows. This file finds the
// conditions under which each subquery is read, and gives them to its join.

// branchConditions has, for each subquery, the conditions under which its value is read. For
// n = 0 OR 7 / n IN (SELECT ...), that is the condition that n = 0 is not true.
type branchConditions map[*syntax.Select][]*syntax.Expr

// note records the conditions for each subquery in e. e itself is computed only under the given
// conditions.
//
// The caller visits an expression first, and then each of its parts, without conditions. So note
// keeps an existing entry, which has the conditions from the larger expression. An entry has at
// most analysis.MaxGuards conditions, and keeps those nearest to the subquery.
func (all branchConditions) note(e *syntax.Expr, conditions []*syntax.Expr) {
	isNew := func(e *syntax.Expr) bool {
		_, seen := all[e.Query]
		return syntax.IsSubquery(e) && !seen
	}
	if isNew(e) {
		all[e.Query] = conditions
	}
	if isGroupAggregate(e) || syntax.IsWindowFunction(e) { // the arguments are computed for every row
		conditions = nil
	}

	for i, arg := range e.Args {
		if arg.Contains(isNew) {
			own := slices.Concat(toReach(e, i), conditions)
			all.note(arg, own[:min(len(own), analysis.MaxGuards)])
		}
	}
}

// toReach returns the conditions under which e computes its argument i. The nearest come first.
func toReach(e *syntax.Expr, i int) (conditions []*syntax.Expr) {
	isNot := func(test string, x *syntax.Expr) *syntax.Expr {
		return syntax.CallAt(x.Pos, "NOT", syntax.CallAt(x.Pos, test, x))
	}
	for k, earlier := range slices.Backward(e.Args[:i]) {
		switch when := whenCondition(e, k); {
		case syntax.IsCallOf(e, "AND"):
			conditions = append(conditions, isNot("IS FALSE", earlier))
		case syntax.IsCallOf(e, "OR"):
			conditions = append(conditions, isNot("IS TRUE", earlier))
		case syntax.IsCallOf(e, "COALESCE"), syntax.IsCallOf(e, "IFNULL"):
			conditions = append(conditions, syntax.CallAt(e.Pos, "IS NULL", earlier))
		case when != nil && k == i-1:
			conditions = append(conditions, when)
		case when != nil:
			conditions = append(conditions, isNot("IS TRUE", when))
		}
	}
	return conditions
}

// whenCondition returns the condition that argument k of a CASE or an IF stands for, or nil. The
// arguments of CASE and IF are pairs of a condition and its result. CASE OF is CASE x WHEN ...,
// which has x first, and then pairs of a value to compare and its result.
func whenCondition(e *syntax.Expr, k int) *syntax.Expr {
	switch {
	case (syntax.IsCallOf(e, "CASE") || syntax.IsCallOf(e, "IF")) && k%2 == 0:
		return e.Args[k]
	case syntax.IsCallOf(e, "CASE OF") && k%2 == 1:
		return syntax.CallAt(e.Pos, "=", e.Args[0], e.Args[k])
	}
	return nil
}

// guardJoin is called when a subquery has just been joined. It gives that join the conditions under
// which the subquery's value is read (o.readIf). It leaves out a condition that the join cannot
// compute from a single row of its left side, such as one with an aggregate, OVER or the bound of a
// hopping window.
func (o *enclosing) guardJoin() {
	if j := o.in.Join; j != nil {
		j.ReadIf = o.guardsOver(j.Left)
	} else {
		o.in.Unnest.Lookup.ReadIf = o.guardsOver(o.in.Unnest.Parent)
	}
}

// guardsOver returns the conditions of o.readIf that a single row of left decides.
func (o *enclosing) guardsOver(left *relation.Side) (guards []*expr.Expr) {
	for _, e := range o.readIf {
		trial := bind.Binder{Report: &syntax.Report{}, Zone: o.c.Zone}
		bound := trial.Bind(o.in.Names, e)
		if !bound.Has(expr.HasError|expr.HasAggregate|expr.HasOver|expr.ReadsHop) && left.Has(bound) {
			guards = append(guards, expr.OperandsOfAnd(bound)...)
		}
	}
	return guards
}
