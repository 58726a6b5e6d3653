package ranks

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// LimitInJoin handles a side r of a join that is a subquery with ROW_NUMBER. It looks in the join's
// ON and WHERE for a limit on that number, such as r.rn <= 3, and returns the top-N with that
// limit. The condition is not removed from its clause. It returns r itself if r has no ROW_NUMBER
// column, if its rows can be numbered by time without a limit, or if no limit is found. The result
// is nil after an error.
func LimitInJoin(b *clause.Builder, q clause.Context, f *syntax.From, r *relation.Relation) *relation.Relation {
	if r.Numbering.Number < 0 || withoutLimit(b, r) != nil {
		return r
	}

	names := b.Aliased(f, r.Columns)
	alias, number := cmp.Or(f.Alias.Text, f.Table.Text), names.Columns[r.Numbering.Number].Name
	isOther := func(e *syntax.Expr) bool {
		isNumber := e.Kind == syntax.Column && e.Name.Text == number && cmp.Or(e.Table.Text, alias) == alias
		return !isNumber && e.Kind != syntax.Literal
	}

	// Keep only the conditions whose operands are this side's row number and literals.
	limits := slices.DeleteFunc(slices.Concat(syntax.SplitAnd(q.Where), syntax.SplitAnd(q.On)), func(e *syntax.Expr) bool {
		return e.Kind != syntax.Call || syntax.IsSubquery(e) || slices.ContainsFunc(e.Args, isOther)
	})
	if len(limits) == 0 {
		return r
	}

	ranked, _ := LimitBy(b, r, names, syntax.AllOf(limits))
	return ranked
}
