package bind

import (
	"github.com/weirstream/weir/internal/contracts/implied"
	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/syntax"
)

// withNaNRule completes bound, the checked form of the call e, if e has a rule for NaN or spells one
// out; see package implied. Only a DOUBLE can be NaN, so the rule is dropped for other types.
func withNaNRule(e *syntax.Expr, bound *expr.Expr) *expr.Expr {
	switch {
	case bound.Calls(implied.NaNGreatest, implied.NaNHolds):
		return expr.WithNaNRule(bound.Name, bound.Args[0])
	case bound.Calls(implied.NaNAsNull) && bound.Type.Kind != types.Double:
		return bound.Args[0]
	}
	return expr.WithNaNRule(e.NaNRule, bound)
}
