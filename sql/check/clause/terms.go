package clause

import (
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// Terms returns the terms that sort by value, which is the checked expression of key, an entry of
// ORDER BY. A term sorts nulls last. NULLS FIRST therefore takes a further term in front, which
// sorts by value IS NULL with true first.
func (b *Builder) Terms(value *expr.Expr, key syntax.SortKey) (terms []relation.Term) {
	if key.NullsFirst {
		terms = append(terms, relation.Term{Value: b.Apply(key.Expr.Pos, "IS NULL", value), Descending: true})
	}
	return append(terms, relation.Term{Value: b.Sortable(key.Expr.Pos, value), Descending: key.Descending})
}
