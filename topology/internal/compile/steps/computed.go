package steps

import (
	"github.com/weirstream/weir/internal/sql/expr"
	"github.com/weirstream/weir/internal/sql/types"
	"github.com/weirstream/weir/topology/expression"
)

// Computed returns an expression of either language in a form that the compiler can evaluate in
// parts. Outside of sql("..."), only the copy of a field has that form, and the result is otherwise nil.
func (v Value) Computed() *expr.Expr {
	if field := v.Tree.Copied(); field != "" {
		return expr.New(expr.Field, field, types.Of(types.Null))
	}
	return SQL(v.Text)
}

// ComputedBy is Value.Computed for a program, which may be nil.
func ComputedBy(p *expression.Program) *expr.Expr {
	if p == nil {
		return nil
	}
	return valueOf(p).Computed()
}
