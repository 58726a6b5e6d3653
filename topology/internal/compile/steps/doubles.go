package steps

import (
	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/expression"
)

// NonFiniteFields returns the fields in which p accepts NaN and the infinities: those that it reads
// as a DOUBLE, or casts to one. The language of pipeline files accepts them in none. p may be nil.
func NonFiniteFields(p *expression.Program) (fields []string) {
	if p == nil || p.SQL() == nil {
		return nil
	}
	add := func(e *expr.Expr) {
		if e.Op != expr.Field {
			return
		}
		fields = append(fields, e.Name)
		if side, field := expression.SideOf(e.Name); side >= 0 {
			fields = append(fields, field)
		}
	}
	p.SQL().Walk(func(e *expr.Expr) {
		if e.Type.Holds(types.Double) && (e.Op == expr.Field || e.Op == expr.Cast && e.Name == "CAST") {
			e.Walk(add)
		}
	})
	return fields
}
