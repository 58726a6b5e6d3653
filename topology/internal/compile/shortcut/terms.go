package shortcut

import (
	"slices"
	"strconv"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/runtime/pairing"
	"github.com/weirstream/weir/topology/verb"
)

// This file turns the conditions of a join into something that an index can search. A term gives
// each row a span of values, and two rows can match only if their spans overlap:
//
//	a.x = b.y                     left [x, x], right [y, y]
//	a.n BETWEEN b.low AND b.high  left [n, n], right [low, high]
//	a.x = b.x OR a.y = b.y        two terms, each with its own index
//
// A single inequality gives a term that is open at one end. pairs.go has the rules that use terms.

// maxTerms limits the different alternatives of an OR that get an index each.
const maxTerms = 8

// termFinder derives a pairing.Plan from conditions.
type termFinder struct{ *pairing.Plan }

// newTermFinder returns a finder with an empty plan. The plan has a scope for each side, in which
// the expressions over that side's rows are compiled.
func newTermFinder(j *storingJoin) termFinder {
	plan := &pairing.Plan{}
	for side := range plan.Sides {
		plan.Sides[side] = expression.NewScope(j.Sides[side].Shape)
	}
	return termFinder{plan}
}

// sideComparison compares a value of the left side with one of the right side.
type sideComparison struct {
	operands [2]*expression.Program
	// greater is the side with the greater value, unless equal is true.
	equal   bool
	greater int
}

// comparison returns nil unless e compares a value of the left side with one of the right side, in
// a way that spans can describe. It puts the left operand first, so right.y > left.x becomes left.x
// < right.y. Text qualifies only in an equality.
func (f termFinder) comparison(e *expr.Expr) *sideComparison {
	// expr.Mirrored has an entry for each of =, <, <=, > and >=. A rule for NaN does not matter,
	// because the span of NaN overlaps all others.
	op, args := e.Operator(), e.Args
	if expr.Mirrored[op] == "" || e.ComparesTextWithNumber() {
		return nil
	}

	if ofSide(args[0], verb.Left) == nil {
		op, args = expr.Mirrored[op], []*expr.Expr{args[1], args[0]}
	}
	c := &sideComparison{equal: op == "="}
	if op == "<" || op == "<=" {
		c.greater = verb.Right
	}

	for side, arg := range args {
		isText := arg.Type.Kind == types.String || arg.Type.Kind == types.Bytes
		if arg.Constant() || !arg.Type.IsScalar() || isText && !c.equal {
			return nil
		}
		c.operands[side] = compileIn(f.Sides[side], ofSide(expr.InMillis(arg), side)) // spans are numbers
		if c.operands[side] == nil {
			return nil
		}
	}
	return c
}

// compileIn compiles e in a scope. It returns nil if e is nil or does not compile there.
func compileIn(scope *expression.Scope, e *expr.Expr) *expression.Program {
	if e == nil {
		return nil
	}

	p, err := scope.Compile("sql(" + strconv.Quote(e.FullText()) + ")")
	if err != nil {
		return nil
	}
	return p
}

// terms returns the terms for conditions that must all hold, or nil. It prefers an equality or an
// OR to inequalities.
//
// The join computes the conditions in order, and must report the same errors with an index as
// without one. An index on a later condition would skip pairs for which an earlier one gives an
// error. So the search ends at a condition that can fail, unless that becomes a part of the term.
func (f termFinder) terms(conditions []*expr.Expr) []pairing.Term {
	// bounds has, for each side, an inequality in which that side is the greater.
	var bounds [2]*sideComparison
	boundsCanFail := false

	for _, e := range conditions {
		c := f.comparison(e)
		// Keep the first inequality in each direction, and keep searching for an equality or an OR.
		if c != nil && !c.equal && bounds[c.greater] == nil {
			bounds[c.greater] = c
			boundsCanFail = boundsCanFail || e.CanFail()
			continue
		}

		found := f.alternatives(e)
		if c != nil && c.equal {
			found = []pairing.Term{{Low: c.operands, High: c.operands}}
		}
		// Returning found drops the inequalities so far. If one of them can fail, the index on
		// found would hide that error.
		if found != nil && !boundsCanFail {
			return found
		}
		if e.CanFail() {
			break
		}
	}
	return termsOfBounds(bounds)
}

// alternatives returns the terms of all operands of an OR. It returns nil if e is not an OR, if an
// operand has no term, or if there are more than maxTerms.
func (f termFinder) alternatives(e *expr.Expr) (all []pairing.Term) {
	if !e.Calls("OR") {
		return nil
	}

	for _, operand := range e.Args {
		found := f.terms(operand.Conjuncts())
		for _, term := range found {
			if !slices.ContainsFunc(all, func(other pairing.Term) bool { return sameSpans(term, other) }) {
				all = append(all, term)
			}
		}
		if found == nil || len(all) > maxTerms {
			return nil
		}
	}
	return all
}

// sameSpans reports whether two terms with bounds give each row the same span.
func sameSpans(a, b pairing.Term) bool {
	for side := range a.Low {
		if !same(a.Low[side].SQL(), b.Low[side].SQL()) || !same(a.High[side].SQL(), b.High[side].SQL()) {
			return false
		}
	}
	return a.OneSided == b.OneSided && a.Greater == b.Greater
}

// termsOfBounds makes one term of up to two inequalities. It returns nil if there is none.
//
// For a.n >= b.low AND a.n <= b.high, the first inequality is bounds[verb.Left], because its left
// side is the greater. It gives the upper end of the left span (n), and the lower end of the right
// span (low). The second gives the other two ends.
func termsOfBounds(bounds [2]*sideComparison) []pairing.Term {
	if missing := slices.Index(bounds[:], nil); missing >= 0 {
		c := bounds[1-missing]
		if c == nil {
			return nil
		}
		return []pairing.Term{{Low: c.operands, High: c.operands, OneSided: true, Greater: c.greater}}
	}

	var t pairing.Term
	for side := range bounds {
		t.High[side] = bounds[side].operands[side]
		t.Low[side] = bounds[1-side].operands[side]
	}
	return []pairing.Term{t}
}
