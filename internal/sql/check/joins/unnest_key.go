package joins

import (
	"slices"

	"github.com/weirstream/weir/internal/sql/expr"
	"github.com/weirstream/weir/internal/sql/relation"
	"github.com/weirstream/weir/internal/sql/types"
)

// keyByPosition gives r, which is UNNEST of a table, the key that flat_map makes: a list of the
// parent's key and the position. columns are those of r.
func keyByPosition(r *relation.Relation, columns []relation.Column) {
	position := expr.New(expr.Part, "KEY", types.Of(types.Int), expr.IntLiteral(2))
	r.Key, r.Versioned = slices.Clone(r.Key), false
	if r.KeyForm != relation.PairKey {
		r.KeyForm = relation.ForeignKey
	}
	for i, part := range r.Key {
		r.Key[i].FromKey = inParentKey(part.FromKey)
	}
	r.Key = append(r.Key, relation.Column{Name: "ORDINALITY", FromKey: position})
	for i, column := range columns {
		switch {
		case column.FromKey != nil:
			columns[i].FromKey = inParentKey(column.FromKey)
		case column.Read.Op == expr.Field && column.Read.Name == expr.PositionField && !r.Unnest.Outer:
			columns[i].FromKey = position
		}
	}
}

// inParentKey returns e for records whose parent's key is the first element of their key.
func inParentKey(e *expr.Expr) *expr.Expr {
	if e == nil || !expr.ReadsKey(e) {
		return e
	}
	var args []*expr.Expr
	if e.Op == expr.Part {
		args = append(args, expr.IntLiteral(1))
	}
	for _, arg := range e.Args {
		args = append(args, inParentKey(arg))
	}
	return expr.New(e.Op, e.Name, e.Type, args...)
}
