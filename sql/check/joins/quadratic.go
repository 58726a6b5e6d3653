package joins

import (
	"slices"

	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// warnOfAllPairs warns if the work of a regular join grows with the square of its input. That is so
// if both sides grow with a stream, the join has no key, and no condition limits a row to few
// partners. A query that runs once over finite input (b.RunsOnce) is exempt. So is a semi or an anti
// join (j.Filters) without ON, because any one row of the right side decides its result.
func warnOfAllPairs(b *clause.Builder, j *relation.Join, at syntax.Pos, on []*expr.Expr, where func() []*expr.Expr) {
	if b.RunsOnce || j.Equal != nil || !j.Left.Grows() || !j.Right.Grows() || j.Filters() && on == nil {
		return
	}

	if j.Type == syntax.Inner {
		on = slices.Concat(on, where())
	}
	if !narrows(b, j, on) {
		b.Warnf(at, "the join compares each row with all stored rows of %s, so ten times the rows cost "+
			"a hundred times the work; add an equality, or a lower and an upper bound", j.Right.Alias)
	}
}

// narrows reports whether the conditions can limit a row to few partners. An equality does, and so
// do a lower and an upper bound together. A semi or an anti join of two streams needs only one
// bound, because the first match decides. An OR counts if each of its operands does.
func narrows(b *clause.Builder, j *relation.Join, conditions []*expr.Expr) bool {
	var lower, upper bool
	for _, c := range comparisons(j, conditions) {
		// An equality counts as both bounds.
		if !c.Left.Constant() && !c.Right.Constant() {
			lower = lower || c.Op != "<" && c.Op != "<="
			upper = upper || c.Op != ">" && c.Op != ">="
		}
	}

	firstMatchDecides := j.Filters() && !j.Left.Input.Updating && !j.Right.Input.Updating
	if lower && upper || firstMatchDecides && (lower || upper) {
		return true
	}

	isWide := func(operand *expr.Expr) bool { return !narrows(b, j, b.Conjuncts(operand)) }
	return slices.ContainsFunc(conditions, func(e *expr.Expr) bool {
		return e.Calls("OR") && !slices.ContainsFunc(e.Args, isWide)
	})
}
