package check

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/sql/syntax"
	"github.com/weirstream/weir/internal/sql/types"
)

// setOperation checks UNION, EXCEPT and INTERSECT. All but UNION ALL group the rows of all branches,
// so nulls are equal.
type setOperation struct {
	*checker
	op string
}

// check returns nil after an error.
func (s setOperation) check(name string, branches []*syntax.Select) *Relation {
	all := s.union(name, s.op, branches)
	if all == nil {
		return nil
	}
	s.describe(all)
	if s.op == syntax.UnionAll {
		return all
	}
	r := &Relation{Name: name + "-set", Pos: all.Pos, Query: &Query{Input: all}, Columns: s.copies(all.Pos, all.Columns)}
	keys, group := valuesOf(r.Columns), Group{Pos: all.Pos, TTL: s.session.TTL}
	switch s.op {
	case syntax.Except, syntax.Intersect:
		r.Query.Having = s.apply(r.Pos, ">", s.occurrences(all), intLiteral(0))
	case syntax.ExceptAll, syntax.IntersectAll:
		r.Columns = append(r.Columns, Column{Name: "copies$", Value: s.occurrences(all)})
	}
	groupByKeys(s.builder, r, &input{Relation: all}, keys, group)
	r.Grows = s.grows(all.Union)
	if len(r.Columns) > len(keys) {
		return s.repeat(r)
	}
	return r
}

// grows returns Facts.Grows of the result.
func (s setOperation) grows(branches []*Relation) bool {
	switch s.op {
	case syntax.Except, syntax.ExceptAll:
		return branches[0].grows()
	case syntax.Intersect, syntax.IntersectAll:
		return !slices.ContainsFunc(branches, func(b *Relation) bool { return !b.grows() })
	}
	return slices.ContainsFunc(branches, (*Relation).grows)
}

// describe derives the facts of a union from its branches.
func (s setOperation) describe(all *Relation) {
	all.loadable, all.Grows = true, slices.ContainsFunc(all.Union, (*Relation).grows)
	for _, b := range all.Union {
		all.Updating, all.Timed, all.loadable = all.Updating || b.Updating, all.Timed && b.Timed, all.loadable && b.loadable
	}
	if !all.Updating {
		return
	}
	key := newExpr(Part, "KEY", types.Of(types.String))
	all.Key, all.keyForm = []Column{{Name: "hidden by UNION ALL until a GROUP BY", read: key, fromKey: key}}, foreignKey
	for i := range all.Columns {
		all.Columns[i].timing, all.Columns[i].isProcTime = timing{}, false
	}
}

// occurrences numbers the branches of a union, and returns the aggregate that tells how often a row
// is in the result. It may be negative.
func (s setOperation) occurrences(all *Relation) *Expr {
	taken := fieldSet{}
	for _, column := range all.Union[0].Columns {
		taken[column.Field] = true
	}
	at, field := all.Pos, taken.claim("branch$")
	var counts []*Expr
	for i, b := range all.Union {
		if s.op == syntax.Except || s.op == syntax.ExceptAll {
			i = min(i, 1)
		}
		b.Columns = append(b.Columns, Column{Name: field, Field: field, Value: s.place(at, intLiteral(i))})
		from := s.apply(at, "=", newExpr(Field, field, types.Of(types.BigInt)), intLiteral(i))
		count := newExpr(aggregateCall, "count", types.Of(types.BigInt), s.apply(at, "CASE", from, intLiteral(1), null()))
		counts = append(counts, s.place(at, count))
	}
	switch s.op {
	case syntax.Except:
		return s.apply(at, "-", s.apply(at, "LEAST", counts[0], intLiteral(1)), counts[1])
	case syntax.ExceptAll:
		return s.apply(at, "-", counts[0], counts[1])
	}
	return s.apply(at, "LEAST", counts...)
}

// repeat returns each row of counted as often as its last column says, without that column.
func (s setOperation) repeat(counted *Relation) *Relation {
	last := len(counted.Columns) - 1
	u := &Unnest{Alias: "copies", collection: s.apply(counted.Pos, "ROW_COPIES", counted.Columns[last].read)}
	parent := &input{Relation: counted, names: newScope("", counted.Columns[:last])}
	return s.selectFrom(expand(s.builder, fromContext{name: counted.Name}, parent, u, nil))
}

// selectFrom returns all columns of in, which may be nil.
func (s setOperation) selectFrom(in *input) *Relation {
	if in == nil {
		return nil
	}
	r := &Relation{Name: in.Name + "-all", Pos: in.Pos, Facts: in.Facts, Query: &Query{Input: in.Relation}}
	r.Columns = s.copies(in.Pos, in.names.columns)
	s.project(r, in.names.columns)
	return r
}

// values checks VALUES, which becomes UNNEST of a constant ARRAY. It returns nil after an error.
func (s setOperation) values(name string, rows [][]*syntax.Expr) *Relation {
	at, pairs := rows[0][0].Pos, make([][]*Expr, len(rows))
	for _, row := range rows {
		if len(row) != len(rows[0]) {
			s.Errorf(row[0].Pos, "this row of VALUES has %d columns, and the first has %d", len(row), len(rows[0]))
			return nil
		}
	}
	for column := range rows[0] {
		cells, t := s.column(rows, column)
		for i, cell := range cells {
			pairs[i] = append(pairs[i], stringLiteral(fmt.Sprint(unnamed, column)), s.zone.cast(cell, t))
		}
	}
	var elements []*Expr
	for _, row := range pairs {
		elements = append(elements, s.apply(at, "NAMED_ROW", row...))
	}
	u := &Unnest{Alias: "values", collection: s.place(at, s.apply(at, "ARRAY", elements...))}
	if u.collection.has(hasError) {
		return nil
	}
	single := &input{Relation: &Relation{Pos: at}, names: newScope("", nil)}
	return s.selectFrom(expand(s.builder, fromContext{name: name}, single, u,
		elementColumns(s.builder, u.collection, &syntax.From{})))
}

// column returns one column of VALUES with its common type. A column of nulls is a STRING.
func (s setOperation) column(rows [][]*syntax.Expr, column int) (cells []*Expr, t types.Type) {
	t = types.Of(types.Null)
	for _, row := range rows {
		cell := s.perRow(s.storable(s.bind(newScope("", nil), row[column])), "VALUES")
		switch common, ok := types.Common(t, cell.Type); {
		case cell.has(hasError):
		case ok:
			t = common
		default:
			cell = s.fail(cell.Pos, "this is of type %s, and the column is %s in an earlier row; use CAST", cell.Type, t)
		}
		cells = append(cells, cell)
	}
	if t.Kind == types.Null {
		t = types.Of(types.String)
	}
	return cells, t
}
