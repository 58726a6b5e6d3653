package clause

import (
	"slices"

	"github.com/weirstream/weir/internal/sql/syntax"
	"github.com/weirstream/weir/internal/sql/types"
)

// Ensured has the conditions of WHERE that an input has checked already, by the positions of their
// first operands. The equalities of (a, b) = (1, 2) have no positions of their own.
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

// assume returns where without the ensured conditions. It is never nil, so a job keeps its steps.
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
