package bind

import (
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/syntax"
)

// nullTests has the tests that people mean when they compare a value with NULL.
var nullTests = map[string]string{"=": "IS NULL", "<>": "IS NOT NULL"}

// warnOfNullComparison warns if the call e is x = NULL or x <> NULL.
func warnOfNullComparison(b *Binder, e *syntax.Expr) {
	isNull := func(arg *syntax.Expr) bool { return arg.Kind == syntax.Literal && arg.Type.Kind == types.Null }
	if meant, compares := nullTests[e.Text]; compares && slices.ContainsFunc(e.Args, isNull) {
		b.Warnf(e.Pos, "a comparison with NULL is never true; write %s", meant)
	}
}

// Conjuncts returns conditions that are all true exactly if e is true.
func (b *Binder) Conjuncts(e *expr.Expr) (all []*expr.Expr) {
	switch {
	case e.Op == expr.Literal && e.Text == "TRUE":
		return nil
	case e.Op == expr.Call && (e.Name == "AND" || e.Name == "IS TRUE"):
		for _, arg := range e.Args {
			all = append(all, b.Conjuncts(arg)...)
		}
		return all
	case e.Op == expr.Call && e.Name == "BETWEEN":
		return []*expr.Expr{b.Apply(e.Pos, ">=", e.Args[0], e.Args[1]), b.Apply(e.Pos, "<=", e.Args[0], e.Args[2])}
	}
	return []*expr.Expr{e}
}

// IsNotNull returns e IS NOT NULL.
func (b *Binder) IsNotNull(e *expr.Expr) *expr.Expr {
	return b.Apply(e.Pos, "NOT", b.Apply(e.Pos, "IS NULL", e))
}

// And returns the conjunction of two conditions, of which the first may be nil.
func (b *Binder) And(first, second *expr.Expr) *expr.Expr {
	if first == nil {
		return second
	}
	return b.Apply(second.Pos, "AND", first, second)
}

// AllTrue returns (a IS TRUE) AND (b IS TRUE) for the conditions a, b and so on. Unlike a plain
// AND, that is never null. It returns nil if there are no conditions.
func AllTrue(b *Binder, conditions []*expr.Expr) (all *expr.Expr) {
	for _, e := range conditions {
		next := b.Apply(e.Pos, "IS TRUE", e)
		if all != nil {
			next = b.Apply(e.Pos, "AND", all, next)
		}
		all = next
	}
	return all
}
