package check

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/report/nearest"
	"github.com/weirstream/weir/internal/sql/function"
	"github.com/weirstream/weir/internal/sql/syntax"
	"github.com/weirstream/weir/internal/sql/types"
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
		b.Errorf(name.Pos, "unknown %s %s%s", what, name.Text, suggest(what, name, withoutDerived(names)))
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
	tables  []string
	columns []Column
	// names has those of the columns, without their tables.
	names []string
	// selected are the items of the SELECT list, for GROUP BY and HAVING. Columns hide them.
	selected []Column
	// exact is true if a name without a table must match in case, and updating if the rows change.
	exact, updating bool
	// stamp replaces PROCTIME() unless it is nil; see stampRows and followRecordTime.
	stamp *Expr
	// allowsOver is true in a SELECT list.
	allowsOver bool
	// bound checks a call such as TUMBLE_START. It is nil unless GROUP BY has a window.
	bound func(call *syntax.Window, bound string) *Expr
}

// newScope returns the scope of one table.
func newScope(table string, columns []Column) *scope {
	columns = slices.Clone(columns)
	for i := range columns {
		columns[i].table = table
	}
	return scopeOf(columns)
}

func scopeOf(columns []Column) *scope {
	s := &scope{columns: columns, names: plainNames(columns)}
	for _, c := range columns {
		if c.table != "" && !slices.Contains(s.tables, c.table) {
			s.tables = append(s.tables, c.table)
		}
	}
	return s
}

// plainNames returns the name of each column, with its table only if USING hides it.
func plainNames(columns []Column) []string {
	names := namesOf(columns)
	for i, c := range columns {
		if c.qualified {
			names[i] = c.table + "." + c.Name
		}
	}
	return names
}

// of returns the columns of table.*, or of * if table is absent.
func (s *scope) of(table syntax.Name) (columns []Column) {
	found := matches(table, s.tables)
	for _, c := range s.columns {
		if table.Text == "" && !c.qualified ||
			slices.ContainsFunc(found, func(i int) bool { return s.tables[i] == c.table }) {
			columns = append(columns, c)
		}
	}
	return columns
}

func (s *scope) resolve(b *binder, e *syntax.Expr) *Expr {
	switch {
	case e.Kind == syntax.Call && e.Frame == nil:
		return s.call(b, e)
	case e.Kind != syntax.Column:
		return nil
	case s.isOutOfReach(b, e):
		return b.refuse(e.Pos, "reading "+e.Name.Text+" of an enclosing query here",
			"read it in the WHERE or the SELECT list of the subquery directly inside that query")
	case e.Table.Text == "":
		return s.column(b, e.Name)
	case matches(e.Table, s.tables) == nil && matches(e.Table, s.names) != nil:
		return b.member(b.place(e.Pos, s.column(b, e.Table)), e.Name)
	case s.isTable(b, e.Table):
		columns := s.of(e.Table)
		if i := b.find("column", e.Name, namesOf(columns)); i >= 0 {
			return columns[i].reference()
		}
	}
	return invalid()
}

// call resolves the functions that only a script has, and returns nil for the others.
func (s *scope) call(b *binder, e *syntax.Expr) *Expr {
	switch call, bound := windowCall(e); {
	case e.Text == "ROW":
		return b.row(s, e)
	case e.Text == "PROCTIME" && e.Args == nil && s.stamp != nil:
		return s.stamp
	case e.Text == "PROCTIME" && s.updating:
		return b.refuse(e.Pos, "PROCTIME() in this place for rows that change", "make it a column of a view")
	case e.Text == "PROCTIME" && e.Args == nil:
		return procTime()
	case call == nil:
		return nil
	case bound == "" || s.bound == nil:
		return b.fail(e.Pos, "write GROUP BY %s(time, ...), and read its bounds with %[1]s_START and %[1]s_END", call.Kind)
	default:
		return s.bound(call, bound)
	}
}

// column resolves a name without a table.
func (s *scope) column(b *binder, name syntax.Name) *Expr {
	name.Quoted = name.Quoted || s.exact
	switch found := matches(name, s.names); {
	case found == nil:
		if found := matches(name, namesOf(s.selected)); len(found) == 1 && s.selected[found[0]].over == nil {
			return s.selected[found[0]].Value
		}
		upper := strings.ToUpper(name.Text)
		// A column with such a name hides the function. With s.exact, a later input may have it.
		if t := localClocks[upper]; t.Kind == types.Time && !name.Quoted {
			return b.zone.cast(b.apply(name.Pos, "NOW"), t)
		}
		if instead := function.Missing(upper); instead != "" && strings.HasPrefix(upper, "CURRENT_") {
			return b.refuse(name.Pos, upper, instead)
		}
	case len(found) > 1 && s.columns[found[0]].table != s.columns[found[1]].table:
		table := cmp.Or(s.columns[found[0]].table, s.columns[found[1]].table)
		return b.fail(name.Pos, "several tables have a column %s; name one, as in %s.%[1]s", name.Text, table)
	}
	if i := b.find("column", name, s.names); i >= 0 {
		return s.columns[i].reference()
	}
	return invalid()
}

// isTable reports whether the qualifier of a column is absent or names an input.
func (s *scope) isTable(b *binder, qualifier syntax.Name) bool {
	switch {
	case qualifier.Text == "", matches(qualifier, s.tables) != nil:
		return true
	case matches(qualifier, s.names) != nil:
		b.Unsupported(qualifier.Pos, "* of a column", "list its fields")
	default:
		b.Errorf(qualifier.Pos, "FROM has no table or alias %s%s", qualifier.Text, nearest.Hint(qualifier.Text, s.tables))
	}
	return false
}

// rename applies a list of column names, if there is one.
func (b *builder) rename(columns []Column, names []syntax.Name) {
	if names != nil && len(names) != len(columns) {
		b.Errorf(names[0].Pos, "the list has %d names for %d columns", len(names), len(columns))
		return
	}
	for i, name := range names {
		columns[i].Name = name.Text
	}
}

// withOver returns a copy of s that allows OVER.
func (s *scope) withOver() *scope {
	names := *s
	names.allowsOver = true
	return &names
}

// insideOver implements queryNames.
func (s *scope) insideOver() resolver {
	if !s.allowsOver {
		return nil
	}
	names := *s
	names.allowsOver = false
	names.selected = nil // an alias may stand for another OVER
	return &names
}

// isEventTime implements queryNames.
func (s *scope) isEventTime(e *Expr) bool { return timingOf(e, s.columns).isTime() }
