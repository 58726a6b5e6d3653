package bind

import (
	"fmt"

	"github.com/weirstream/weir/internal/sql/expr"
	"github.com/weirstream/weir/internal/sql/syntax"
	"github.com/weirstream/weir/internal/sql/types"
)

// Member returns a field of a ROW.
func (b *Binder) Member(of *expr.Expr, name syntax.Name) *expr.Expr {
	if of.Has(expr.HasError) {
		return of
	}
	if of.Type.Kind != types.Struct {
		return b.Fail(name.Pos, "a value of type %s has no field %s; declare it as ROW<...>, or use JSON_VALUE",
			of.Type, name.Text)
	}
	var names []string
	for _, m := range of.Type.Members() {
		names = append(names, m.Name)
	}
	if i := b.Find("field", name, names); i >= 0 {
		return b.Apply(name.Pos, "ITEM", of, expr.StringLiteral(names[i]))
	}
	return expr.Invalid()
}

// Row checks ROW(...) in a script. In a canonical text, that call is a key.
func (b *Binder) Row(names Resolver, e *syntax.Expr) *expr.Expr {
	var args []*expr.Expr
	for i, arg := range e.Args {
		args = append(args, expr.StringLiteral(fmt.Sprint(Unnamed, i)), b.Bind(names, arg))
	}
	return b.Apply(e.Pos, "NAMED_ROW", args...)
}
