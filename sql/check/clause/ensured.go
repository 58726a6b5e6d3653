package clause

import (
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/syntax"
)

// Ensured is the set of the equalities in WHERE that a lookup in a database has checked, and that
// must not be checked again. The database may consider two strings equal that differ for Weir, such
// as a UUID in upper and in lower case. A second check would then drop the row that the lookup has
// found.
//
// An equality is identified by the position of its first operand, because the equalities of (a, b)
// = (1, 2) have no positions of their own.
type Ensured map[syntax.Pos]bool

// Add notes a result of syntax.SplitAnd. It ignores all but equalities.
func (s Ensured) Add(condition *syntax.Expr) {
	if syntax.IsCallOf(condition, "=") {
		s[condition.Args[0].Pos] = true
	}
}

func (s Ensured) has(condition *syntax.Expr) bool {
	return syntax.IsCallOf(condition, "=") && s[condition.Args[0].Pos]
}

// assume returns the condition where without the ensured equalities. If nothing remains, it returns
// TRUE. A nil would remove the filter step, and so change the steps of the job's plan.
func (s Ensured) assume(where *syntax.Expr) *syntax.Expr {
	if len(s) == 0 {
		return where
	}
	conditions := syntax.SplitAnd(where)
	if !slices.ContainsFunc(conditions, s.has) {
		return where
	}
	if rest := syntax.AllOf(slices.DeleteFunc(conditions, s.has)); rest != nil {
		return rest
	}
	return syntax.LiteralAt(where.Pos, types.Boolean, "TRUE")
}
