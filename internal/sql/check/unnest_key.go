package check

import (
	"slices"

	"github.com/weirstream/weir/internal/sql/syntax"
	"github.com/weirstream/weir/internal/sql/types"
)

// keyByPosition gives r, which is UNNEST of a table, the key that flat_map makes: a list of the
// parent's key and the position. columns are those of r.
func keyByPosition(r *Relation, columns []Column) {
	position := newExpr(Part, "KEY", types.Of(types.Int), intLiteral(2))
	r.Key, r.versioned = slices.Clone(r.Key), false
	if r.keyForm != pairKey {
		r.keyForm = foreignKey
	}
	for i, part := range r.Key {
		r.Key[i].fromKey = inParentKey(part.fromKey)
	}
	r.Key = append(r.Key, Column{Name: "ORDINALITY", fromKey: position})
	for i, column := range columns {
		switch {
		case column.fromKey != nil:
			columns[i].fromKey = inParentKey(column.fromKey)
		case column.read.Op == Field && column.read.Name == PositionField && !r.Unnest.outer:
			columns[i].fromKey = position
		}
	}
}

// inParentKey returns e for records whose former key is the first element of their key.
func inParentKey(e *Expr) *Expr {
	if e == nil || !readsKey(e) {
		return e
	}
	var args []*Expr
	if e.Op == Part {
		args = append(args, intLiteral(1))
	}
	for _, arg := range e.Args {
		args = append(args, inParentKey(arg))
	}
	return newExpr(e.Op, e.Name, e.Type, args...)
}

// keyPath checks a call such as KEY(1, 'id'), which reads a part of a part of the key.
func keyPath(b *binder, e *syntax.Expr, t types.Type) *Expr {
	var path []*Expr
	for i := range e.Args {
		single := *e
		single.Args = e.Args[i : i+1]
		part := b.part(&single, t)
		if part.has(hasError) {
			return part
		}
		path = append(path, part.Args...)
	}
	return newExpr(Part, "KEY", t, path...)
}
