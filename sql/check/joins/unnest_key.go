package joins

import (
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
)

// keyByPosition describes the key of r, which is UNNEST of rows that change. The verb flat_map
// gives each result a list as its key: the key of the parent row, and the position of the element.
// columns are those of r, and keyByPosition updates how each is read from that key (FromKey).
func keyByPosition(r *relation.Relation, columns []relation.Column) {
	position := expr.New(expr.Part, "KEY", types.Of(types.Int), expr.IntLiteral(2))
	r.Key, r.Versioned = slices.Clone(r.Key), false
	// The list is not a key made of the declared columns, which the form ForeignKey expresses. The
	// opaque key of a regular join (PairKey) stays opaque.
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
		// The column is the position of the element. It can be read from the key, except in a left
		// join, where it is null for a row without elements.
		case column.Read.Op == expr.Field && column.Read.Name == expr.PositionField && !r.Unnest.Outer:
			columns[i].FromKey = position
		}
	}
}

// inParentKey takes an expression that reads the key of a parent row, and returns one that reads
// the same from the key of a result. Each read of the key first selects element 1 of the list.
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
