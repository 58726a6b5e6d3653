package check

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/bind"
	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/check/groups"
	"github.com/weirstream/weir/sql/check/joins"
	"github.com/weirstream/weir/sql/eventtime"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// This file checks the set operations and VALUES. UNION ALL only merges the rows of its branches.
// UNION also groups them by all columns. For EXCEPT and INTERSECT, each row gets the number of its
// branch, and the group counts the rows of each branch. With "x INTERSECT y", for example, a row is
// in the result while both counts are positive. With ALL, an UNNEST then repeats the row as often
// as those counts demand.

// setOperation checks UNION, EXCEPT and INTERSECT. All but UNION ALL compare rows by grouping them,
// so two nulls count as equal, as SQL demands for set operations.
type setOperation struct {
	*checker
	op string
}

// check returns the result of the operation over the given branches, or nil after an error.
func (s setOperation) check(name string, branches []*syntax.Select) *relation.Relation {
	all := s.union(name, s.op, branches)
	if all == nil {
		return nil
	}
	s.describe(all)
	if s.op == syntax.UnionAll {
		return all
	}
	r := &relation.Relation{
		Name: name + "-set", Pos: all.Pos, Query: &relation.Query{Input: all}, Columns: s.Copies(all.Pos, all.Columns),
	}
	keys, group := relation.ValuesOf(r.Columns), relation.Group{Pos: all.Pos, TTL: s.Session.TTL}
	switch s.op {
	case syntax.Except, syntax.Intersect:
		r.Query.Having = s.Apply(r.Pos, ">", s.occurrences(all), expr.IntLiteral(0))
	case syntax.ExceptAll, syntax.IntersectAll:
		r.Columns = append(r.Columns, relation.Column{Name: "copies$", Value: s.occurrences(all)})
	}
	groups.ByKeys(s.Builder, r, &clause.Input{Relation: all}, keys, group)
	r.Grows = s.grows(all.Union)
	if len(r.Columns) > len(keys) {
		return joins.Repeat(s.Builder, r)
	}
	return r
}

// grows reports whether the result can get a further row for each record of a stream. A later
// regular join treats such a table as it does a stream: it gives the rows the session's TTL, and
// does not broadcast them.
func (s setOperation) grows(branches []*relation.Relation) bool {
	switch s.op {
	case syntax.Except, syntax.ExceptAll:
		return branches[0].GrowsWithStream()
	case syntax.Intersect, syntax.IntersectAll:
		return !slices.ContainsFunc(branches, func(b *relation.Relation) bool { return !b.GrowsWithStream() })
	}
	return slices.ContainsFunc(branches, (*relation.Relation).GrowsWithStream)
}

// describe sets the properties of a union (relation.Facts) from those of its branches. If any branch
// is a table, the union is a table too, and its columns have no timing. The key of that table is not
// made of its columns, which is what the key form relation.ForeignKey says. A query cannot refer to
// that key, so in place of a column name it gets a phrase that reads well in error messages.
//
// The union is Timed, or Loadable, only if all branches are. checker.union has set Timed to that of
// the first branch. A Loadable table can be read to its end before the first lookup in it.
func (s setOperation) describe(all *relation.Relation) {
	all.Loadable, all.Grows = true, slices.ContainsFunc(all.Union, (*relation.Relation).GrowsWithStream)
	for _, b := range all.Union {
		all.Updating, all.Timed, all.Loadable = all.Updating || b.Updating, all.Timed && b.Timed, all.Loadable && b.Loadable
	}
	if !all.Updating {
		return
	}
	key := expr.New(expr.Part, "KEY", types.Of(types.String))
	all.Key = []relation.Column{{Name: "hidden by UNION ALL until a GROUP BY", Read: key, FromKey: key}}
	all.KeyForm = relation.ForeignKey
	for i := range all.Columns {
		all.Columns[i].Timing, all.Columns[i].IsProcTime = eventtime.Timing{}, false
	}
}

// occurrences numbers the branches of a union, and returns the aggregate that tells how often a row
// is in the result. With EXCEPT that number may be negative, which means the same as zero.
//
// For EXCEPT, all branches after the first share the number 1, because they are subtracted
// together.
func (s setOperation) occurrences(all *relation.Relation) *expr.Expr {
	taken := relation.FieldSet{}
	for _, column := range all.Union[0].Columns {
		taken[column.Field] = true
	}
	at, field := all.Pos, taken.Claim("branch$")
	var counts []*expr.Expr
	for i, b := range all.Union {
		if s.op == syntax.Except || s.op == syntax.ExceptAll {
			i = min(i, 1)
		}
		b.Columns = append(b.Columns, relation.Column{Name: field, Field: field, Value: s.Place(at, expr.IntLiteral(i))})
		from := s.Apply(at, "=", expr.New(expr.Field, field, types.Of(types.BigInt)), expr.IntLiteral(i))
		count := expr.New(expr.AggregateCall, "count", types.Of(types.BigInt),
			s.Apply(at, "CASE", from, expr.IntLiteral(1), expr.Null()))
		counts = append(counts, s.Place(at, count))
	}
	// EXCEPT gives min(first, 1) - others, which is positive only if no other branch has the row.
	switch s.op {
	case syntax.Except:
		return s.Apply(at, "-", s.Apply(at, "LEAST", counts[0], expr.IntLiteral(1)), counts[1])
	case syntax.ExceptAll:
		return s.Apply(at, "-", counts[0], counts[1])
	}
	return s.Apply(at, "LEAST", counts...)
}

// values checks VALUES, which becomes UNNEST of a constant ARRAY. It returns nil after an error.
func (s setOperation) values(name string, rows [][]*syntax.Expr) *relation.Relation {
	// pairs has the arguments of NAMED_ROW for each row: a name and a value for each column.
	at, pairs := rows[0][0].Pos, make([][]*expr.Expr, len(rows))
	for _, row := range rows {
		if len(row) != len(rows[0]) {
			s.Errorf(row[0].Pos, "this row of VALUES has %d columns, and the first has %d", len(row), len(rows[0]))
			return nil
		}
	}
	for column := range rows[0] {
		cells, t := s.column(rows, column)
		for i, cell := range cells {
			pairs[i] = append(pairs[i], expr.StringLiteral(fmt.Sprint(bind.Unnamed, column)), s.Zone.Cast(cell, t))
		}
	}
	var elements []*expr.Expr
	for _, row := range pairs {
		elements = append(elements, s.Apply(at, "NAMED_ROW", row...))
	}
	u := &relation.Unnest{Alias: "values", Collection: s.Place(at, s.Apply(at, "ARRAY", elements...))}
	if u.Collection.Has(expr.HasError) {
		return nil
	}
	single := &clause.Input{Relation: &relation.Relation{Pos: at}, Names: clause.NewScope("", nil)}
	return joins.SelectAll(s.Builder, joins.Expand(s.Builder, clause.Context{Name: name}, single, u,
		joins.ElementColumns(s.Builder, u.Collection, &syntax.From{})))
}

// column returns one column of VALUES with its common type. A column of nulls is a STRING.
func (s setOperation) column(rows [][]*syntax.Expr, column int) (cells []*expr.Expr, t types.Type) {
	t = types.Of(types.Null)
	for _, row := range rows {
		cell := s.PerRow(s.Storable(s.Bind(clause.NewScope("", nil), row[column])), "VALUES")
		switch common, ok := types.Common(t, cell.Type); {
		case cell.Has(expr.HasError):
		case ok:
			t = common
		default:
			cell = s.Fail(cell.Pos, "this is of type %s, and the column is %s in an earlier row; use CAST", cell.Type, t)
		}
		cells = append(cells, cell)
	}
	if t.Kind == types.Null {
		t = types.Of(types.String)
	}
	return cells, t
}
