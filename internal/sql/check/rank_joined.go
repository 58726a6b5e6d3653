package check

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/internal/sql/syntax"
)

// limitInJoin applies a limit such as r.rn <= 3, from ON or WHERE, to a side of a join whose
// ROW_NUMBER needs one. The condition also stays where it is. The result is nil after an error.
func limitInJoin(b *builder, q fromContext, f *syntax.From, r *Relation) *Relation {
	if r.numbering.number < 0 || withoutLimit(b, r) != nil {
		return r
	}

	names := b.aliased(f, r.Columns)
	alias, number := cmp.Or(f.Alias.Text, f.Table.Text), names.columns[r.numbering.number].Name
	isOther := func(e *syntax.Expr) bool {
		isNumber := e.Kind == syntax.Column && e.Name.Text == number && cmp.Or(e.Table.Text, alias) == alias
		return !isNumber && e.Kind != syntax.Literal
	}

	limits := slices.DeleteFunc(slices.Concat(splitAnd(q.where), splitAnd(q.on)), func(e *syntax.Expr) bool {
		return e.Kind != syntax.Call || isSubquery(e) || slices.ContainsFunc(e.Args, isOther)
	})
	if len(limits) == 0 {
		return r
	}

	ranked, _ := limitBy(b, r, names, allOf(limits))
	return ranked
}
