package check

import "github.com/weirstream/weir/internal/sql/types"

// edgeOfRows stores the aggregate e, which is FIRST_VALUE or LAST_VALUE over rows that change. The
// verb orders different values. Each value is therefore paired with the key of its row, so that a
// row which leaves does not take the place of another row with the same value.
func (g *grouping) edgeOfRows(field string, e, value *Expr) *Expr {
	key := newExpr(Part, "KEY", types.Of(types.String))
	pair := g.apply(e.Pos, "NAMED_ROW", stringLiteral("v"), value, stringLiteral("row"), key)
	pair = g.apply(e.Pos, "CASE", g.apply(e.Pos, "IS NULL", value), null(), pair)

	return g.apply(e.Pos, "ITEM", g.store(field, e.Name, pair, pair.Type, e.Pos), stringLiteral("v"))
}
