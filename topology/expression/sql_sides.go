package expression

import (
	"fmt"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/row"
)

// In the scope of a join, sql("...") names a field of a side in quotes, as in `left.total`.

// sqlSideField is sqlField for the scope of a join. It returns the SQL type of a field such as
// left.total.
func (s *Scope) sqlSideField(name string) (types.Type, error) {
	side, field := SideOf(name)
	if side < 0 || field == "" {
		return types.Type{},
			fmt.Errorf("%s names no field of a side; write `left.NAME` or `right.NAME`, with the backquotes", name)
	}
	return s.sides[side].sqlField(field)
}

// sqlSideColumn returns the column that left.NAME has in any other expression.
func (s *Scope) sqlSideColumn(name string) scalar.Column {
	side, field := SideOf(name)
	c := lowering{scope: s}.column(sideNames[side])
	c.Path = append(c.Path, scalar.Step{Name: field})
	return c
}

// sqlSideInput returns the evaluator for a name such as left.total, and adds that name to the
// scope if it is new.
func (s *Scope) sqlSideInput(name string) evaluator {
	side, field := SideOf(name)
	s.declareMember(sideNames[side], field, row.Any)
	return ofSide(side, s.sides[side].orNamedFloat(field, s.sides[side].sideField(field)))
}

// readsPart reports whether e reads something of the record other than a field, such as its key.
func readsPart(e *expr.Expr) bool {
	for _, arg := range e.Args {
		if readsPart(arg) {
			return true
		}
	}
	return e.Op == expr.Part
}
