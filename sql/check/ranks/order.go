package ranks

import (
	"slices"
	"strconv"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/bind"
	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// NumberingOf describes the order of s, which is its ORDER BY or the OVER of its column with
// ROW_NUMBER, RANK or DENSE_RANK. It adds the values that s partitions and sorts by to the columns
// of r, unless r has them already. It returns nil if s has no order.
func NumberingOf(b *clause.Builder, r *relation.Relation, names clause.Scope, s *syntax.Select) *relation.Numbering {
	n := &relation.Numbering{Order: s.Order, Number: -1, Ranks: map[int]*relation.Relation{}}
	for i, column := range r.Columns {
		if column.Over == nil {
			continue
		}
		if n.Order != nil || s.Distinct {
			b.Unsupported(column.Over.Pos, "ROW_NUMBER beside DISTINCT or another ROW_NUMBER",
				"use a subquery, or the alias in QUALIFY")
		}
		n.Order, n.Number = column.Over, i
	}
	if n.Order == nil || !b.Admit(n.Pos, len(n.Partition)+len(n.By)) {
		return nil
	}
	names.Selected = r.Columns
	n.From = &names
	for _, e := range n.Partition {
		n.PartitionColumns = append(n.PartitionColumns, columnFor(r, b.Storable(b.Bind(&names, e))))
	}
	for _, key := range n.By {
		value := b.Storable(sortValue(b, &names, key.Expr, n.Number < 0))
		n.SortColumns = append(n.SortColumns, columnFor(r, value))
	}
	if s.Distinct && len(r.Columns) > len(names.Selected) {
		b.Errorf(n.Pos, "with DISTINCT, ORDER BY takes only columns of the SELECT list")
	}
	return n
}

// sortValue checks an entry of ORDER BY. ofQuery is true for the ORDER BY of a query, and false for
// that inside OVER. Only the former takes positions, as in ORDER BY 2, and prefers an alias of the
// SELECT list to a column of the input.
func sortValue(b *clause.Builder, names *clause.Scope, e *syntax.Expr, ofQuery bool) *expr.Expr {
	switch aliases := relation.NamesOf(names.Selected); {
	case ofQuery && e.Kind == syntax.Literal && e.Type.IsInteger():
		return b.AtPosition(e, names.Selected, "ORDER BY")
	case ofQuery && e.Kind == syntax.Column && e.Table.Text == "" && len(syntax.MatchNames(e.Name, aliases)) == 1:
		return names.Selected[syntax.MatchNames(e.Name, aliases)[0]].Value
	}
	return b.Bind(names, e)
}

// columnFor returns the index of a column with a value, which it adds if there is none.
func columnFor(r *relation.Relation, value *expr.Expr) int {
	if i := slices.IndexFunc(r.Columns, func(c relation.Column) bool {
		return c.Over == nil && expr.SameText(c.Value, value)
	}); i >= 0 {
		return i
	}
	r.Columns = append(r.Columns, relation.Column{Name: "by$" + expr.ShortHash(value.Text), Value: value})
	return len(r.Columns) - 1
}

// Limited applies the ORDER BY, LIMIT and OFFSET of r, which may be nil. If r has a ROW_NUMBER, it
// returns r unchanged, because that limit comes from the query that reads r. It returns nil after
// an error.
func Limited(b *clause.Builder, r *relation.Relation) *relation.Relation {
	if r == nil || r.Numbering == nil || r.Numbering.Number >= 0 {
		return r
	}
	if r.Numbering.Limit == syntax.NoLimit {
		return inTimeOrder(b, r)
	}
	if r.Numbering.Limit+r.Numbering.Offset == 0 {
		return withoutRows(b, r)
	}
	ranked := rank(b, r, r.Numbering.Limit+r.Numbering.Offset)
	if ranked == nil {
		return nil
	}
	result := b.SelectAll(ranked, "")
	if n := r.Numbering; n.Offset > 0 {
		result.Query.Where = b.Apply(n.Pos, ">", ranked.Rank.Number, expr.IntLiteral(n.Offset))
	}
	b.Project(result, ranked.Columns)
	return result
}

// withoutRows applies LIMIT 0.
func withoutRows(b *clause.Builder, ordered *relation.Relation) *relation.Relation {
	n := ordered.Numbering
	r := b.SelectAll(n.Candidates, "")
	r.Columns = r.Columns[:len(ordered.Columns)]
	r.Query.Where = b.Place(n.Pos, expr.New(expr.Literal, "FALSE", types.Of(types.Boolean)))
	b.Project(r, n.Candidates.Columns)
	return r
}

// Complete finishes r for a reader that has no WHERE, and so brings no limit. It applies the LIMIT
// of r, or numbers all rows by time. It reports a ROW_NUMBER or a window that cannot be finished,
// and then returns nil.
func Complete(b *clause.Builder, r *relation.Relation) *relation.Relation {
	// r reads a window table function, and no GROUP BY has followed. For a SESSION, SessionRows
	// returns each row with the bounds of its session. Any other window that is still Pending is an
	// error.
	if r != nil && r.SessionRows != nil {
		return r.SessionRows()
	}
	if r != nil && r.Pending != nil {
		b.RefuseUngrouped(r.Pos, r.Pending.Window)
		return nil
	}
	r = Limited(b, r)
	if r != nil && r.Numbering != nil {
		if all := withoutLimit(b, r); all != nil {
			return all
		}
		// RANK and DENSE_RANK without a limit can be computed with a join instead. That is a
		// fallback for a statement that would otherwise be refused.
		if r.Numbering.ByJoin != nil && b.Forms.FallBack() {
			return r.Numbering.ByJoin()
		}
		b.Unsupported(r.Numbering.Pos, "ROW_NUMBER without a limit", bind.UseLimit)
		return nil
	}
	return r
}

// LimitBy applies the limit that where puts on the ROW_NUMBER of r, whose columns are in names. It
// returns the result, or nil after an error, and the conditions that remain.
func LimitBy(
	b *clause.Builder, r *relation.Relation, names *clause.Scope, where *syntax.Expr,
) (ranked *relation.Relation, rest *syntax.Expr) {
	limit, number := syntax.NoLimit, r.Columns[r.Numbering.Number].Read
	for _, e := range syntax.SplitAnd(where) {
		// A condition with a subquery or with a column of an enclosing query cannot be checked
		// here. The caller rewrites it later.
		if e.Contains(func(e *syntax.Expr) bool {
			return syntax.IsSubquery(e) || syntax.IsColumnName(e) && names.IsOutOfReach(b.Binder, e)
		}) {
			rest = syntax.AllOf(append(syntax.SplitAnd(rest), e))
			continue
		}
		bound, implied := b.Bind(names, e), true
		if bound.Has(expr.HasError) {
			return nil, nil
		}
		for _, condition := range b.Conjuncts(bound) {
			most, exact := upperLimit(condition, number)
			limit, implied = min(limit, most), implied && exact
		}
		if !implied && rest != nil {
			rest = &syntax.Expr{Kind: syntax.Call, Pos: e.Pos, Text: "AND", Args: []*syntax.Expr{rest, e}}
		} else if !implied {
			rest = e
		}
	}
	if limit == syntax.NoLimit {
		return Complete(b, r), where
	}
	return rank(b, r, limit), rest
}

// upperLimit returns the greatest row number that passes the condition e, or syntax.NoLimit. number
// is the expression that reads the row number. exact is true if all numbers from 1 to most pass, so
// that the limit can replace the condition. rn <= 3 and rn = 3 both give 3, but only the first is
// exact.
func upperLimit(e, number *expr.Expr) (most int, exact bool) {
	if e.Op != expr.Call || expr.Mirrored[e.Name] == "" {
		return syntax.NoLimit, false
	}
	op, subject, literal := e.Name, e.Args[0], e.Args[1]
	if subject.Op == expr.Literal {
		op, subject, literal = expr.Mirrored[op], literal, subject
	}
	switch n, err := strconv.Atoi(literal.Text); {
	case err != nil, !expr.SameText(subject, number), op[0] == '>':
		return syntax.NoLimit, false
	case op == "<":
		return max(n, 1) - 1, true
	default:
		return n, op == "<=" || n == 1
	}
}

// Sorted returns all rows of the query r with ORDER BY, for a caller that sorts them itself. It
// appends one column, whose value is a SQL ROW of the values to sort by.
func Sorted(b *clause.Builder, r *relation.Relation) *relation.Relation {
	n, all := r.Numbering, r.Numbering.Candidates
	var values []*expr.Expr
	for _, i := range n.SortColumns {
		values = append(values, b.Sortable(n.Pos, all.Columns[i].Value))
	}
	all.Columns = append(all.Columns[:len(r.Columns)], relation.Column{
		Name: "order$", Value: b.Apply(n.Pos, "ROW", values...),
	})
	return all
}
