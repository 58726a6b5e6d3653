package clause

import (
	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/bind"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/syntax"
)

// This file expands address.* in a SELECT list, where address is a ROW and not a table.

// SpreadRows returns a SELECT list with the fields of a ROW in place of each item such as address.*.
func (s *Scope) SpreadRows(b *bind.Binder, items []syntax.Item) (spread []syntax.Item) {
	for _, item := range items {
		of := s.starredValue(item.Expr)
		switch {
		case of == nil:
			spread = append(spread, item)
		case len(spread) <= MaxColumns: // beyond that, the query is refused
			spread = append(spread, s.fieldsOf(b, of)...)
		}
	}
	return spread
}

// starredValue returns the value before .*, as in address.* or (expression).*. It returns nil for
// any other item, and for a name that is a table: a table hides a column with its name.
func (s *Scope) starredValue(e *syntax.Expr) *syntax.Expr {
	switch {
	case e.Kind != syntax.Star:
	case e.Args != nil:
		return e.Args[0]
	case e.Table.Text != "" && syntax.MatchNames(e.Table, s.Tables) == nil && syntax.MatchNames(e.Table, s.Names) != nil:
		return &syntax.Expr{Kind: syntax.Column, Pos: e.Pos, Name: e.Table}
	}
	return nil
}

// fieldsOf returns an item for each field of a ROW, or one null after an error.
func (s *Scope) fieldsOf(b *bind.Binder, of *syntax.Expr) (items []syntax.Item) {
	value := b.Bind(s, of)
	if value.Type.Kind != types.Struct {
		if !value.Has(expr.HasError) {
			b.Errorf(of.Pos, ".* needs a table or a ROW, and this is of type %s", value.Type)
		}
		return []syntax.Item{{Expr: syntax.LiteralAt(of.Pos, types.Null, "NULL")}}
	}

	for _, m := range value.Type.Members() {
		name := syntax.Name{Pos: of.Pos, Text: m.Name, Quoted: true}
		field := &syntax.Expr{Kind: syntax.Member, Pos: of.Pos, Name: name, Args: []*syntax.Expr{of}}
		items = append(items, syntax.Item{Expr: field, Alias: name})
	}
	return items
}
