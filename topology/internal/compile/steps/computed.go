package steps

import (
	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/expression"
)

// Package reach evaluates parts of expressions at compile time, to learn that FLOOR(ts TO HOUR) is
// at most 9:00 if ts is at most 9:20. It needs typed SQL trees for that, which this file provides.

// Computed returns v as a typed SQL tree. v must have the form sql("..."), or be the plain copy of
// a field. Otherwise the result is nil.
func (v Value) Computed() *expr.Expr {
	if field := v.Tree.Copied(); field != "" {
		return expr.New(expr.Field, field, types.Of(types.Null))
	}
	return SQL(v.Text)
}

// ComputedBy returns the SQL tree of a compiled expression, or nil if it has none. p may be nil.
func ComputedBy(p *expression.Program) *expr.Expr {
	if p == nil {
		return nil
	}
	return valueOf(p).Computed()
}
