package check

import (
	"fmt"
	"strings"

	"github.com/weirstream/weir/internal/report/nearest"
	"github.com/weirstream/weir/internal/sql/function"
	"github.com/weirstream/weir/internal/sql/syntax"
)

// matches returns the indexes of the names that equal name. If there are none and name has no quotes,
// it returns those that differ only in case.
func matches(name syntax.Name, names []string) []int {
	var exact, folded []int
	for i, known := range names {
		if known == name.Text {
			exact = append(exact, i)
		} else if !name.Quoted && strings.EqualFold(known, name.Text) {
			folded = append(folded, i)
		}
	}
	if exact != nil {
		return exact
	}
	return folded
}

// find returns the index of the only match of name, or -1 after an error. what is column or table.
func (b *binder) find(what string, name syntax.Name, names []string) int {
	switch found := matches(name, names); {
	case len(found) == 1:
		return found[0]
	case b.exhausted():
	case len(found) > 1:
		b.Errorf(name.Pos, "%s matches several %ss; give them different names", name.Text, what)
	default:
		b.Errorf(name.Pos, "unknown %s %s%s", what, name.Text, suggest(what, name, names))
	}
	return -1
}

func suggest(what string, name syntax.Name, names []string) string {
	const mostListed = 12
	switch hint := nearest.Hint(name.Text, names); {
	case hint != "":
		return hint
	case name.Quoted && what == "column":
		return "; a string takes single quotes"
	case len(names) == 0 && what == "table":
		return "; declare it with CREATE TABLE, or give weir sql --input " + name.Text + "=FILE"
	case len(names) == 0 || len(names) > mostListed:
		return ""
	}
	return fmt.Sprintf(", expected one of %s", strings.Join(names, ", "))
}

func namesOf(columns []Column) (names []string) {
	for _, c := range columns {
		names = append(names, c.Name)
	}
	return names
}

// scope has the columns that the expressions of a query can name.
type scope struct {
	table   string
	columns []Column
	names   []string
	// selected are the items of the SELECT list, for GROUP BY and HAVING. Columns hide them.
	selected []Column
}

func newScope(table string, columns []Column) *scope {
	return &scope{table: table, columns: columns, names: namesOf(columns)}
}

func (s *scope) resolve(b *binder, e *syntax.Expr) *Expr {
	switch {
	case e.Kind == syntax.Call && e.Text == "ROW":
		return b.row(s, e)
	case e.Kind != syntax.Column:
		return nil
	case matches(e.Table, []string{s.table}) == nil && matches(e.Table, s.names) != nil:
		return b.member(b.bind(s, &syntax.Expr{Kind: syntax.Column, Pos: e.Pos, Name: e.Table}), e.Name)
	}
	if !s.isTable(b, e.Table) {
		return invalid()
	}
	if e.Table.Text == "" && matches(e.Name, s.names) == nil {
		if found := matches(e.Name, namesOf(s.selected)); len(found) == 1 {
			return s.selected[found[0]].Value
		}
		name := strings.ToUpper(e.Name.Text)
		if instead := function.Missing(name); instead != "" && (strings.HasPrefix(name, "CURRENT_") || strings.HasPrefix(name, "LOCAL")) {
			return b.refuse(e.Pos, name, instead)
		}
	}
	if i := b.find("column", e.Name, s.names); i >= 0 {
		return s.columns[i].reference()
	}
	return invalid()
}

// isTable reports whether the qualifier of a column is absent or names the input.
func (s *scope) isTable(b *binder, qualifier syntax.Name) bool {
	switch {
	case qualifier.Text == "", matches(qualifier, []string{s.table}) != nil:
		return true
	case matches(qualifier, s.names) != nil:
		b.Unsupported(qualifier.Pos, "* of a column", "list its fields")
	default:
		b.Errorf(qualifier.Pos, "FROM has no table or alias %s%s", qualifier.Text, nearest.Hint(qualifier.Text, []string{s.table}))
	}
	return false
}

// rename applies a list of column names, if there is one.
func (b *binder) rename(columns []Column, names []syntax.Name) {
	if names != nil && len(names) != len(columns) {
		b.Errorf(names[0].Pos, "the list has %d names for %d columns", len(names), len(columns))
		return
	}
	for i, name := range names {
		columns[i].Name = name.Text
	}
}
