package clause

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/report/nearest"
	"github.com/weirstream/weir/sql/bind"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/function"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// Scope has the columns that the expressions of a query can name.
type Scope struct {
	// Tables has the names or aliases of the inputs in FROM.
	Tables  []string
	Columns []relation.Column
	// Names has the name of each column, as PlainNames gives it.
	Names []string
	// Selected are the items of the SELECT list, whose aliases GROUP BY and HAVING may use. If a
	// column has the same name as an alias, the column wins.
	Selected []relation.Column
	// exact is true if a name without a table must match a column exactly, also in case. That
	// serves a scope with only the first inputs of a join, where a later input may have a better
	// match. Updating is true if the rows can be updated or deleted. PROCTIME() is then refused,
	// unless Stamp is set.
	exact, Updating bool
	// Stamp is the expression that PROCTIME() stands for in this query, such as the stored time of
	// a row's last change. It is nil for the usual meaning; see StampRows in package windows.
	Stamp *expr.Expr
	// allowsOver is true in a SELECT list.
	allowsOver bool
	// Bound checks a call such as TUMBLE_START. It is nil unless GROUP BY has a window.
	Bound func(call *syntax.Window, bound string) *expr.Expr
}

// NewScope returns the scope of one table.
func NewScope(table string, columns []relation.Column) *Scope {
	columns = slices.Clone(columns)
	for i := range columns {
		columns[i].Table = table
	}
	return ScopeOf(columns)
}

// ScopeOf returns the scope of columns that keep the aliases of their tables.
func ScopeOf(columns []relation.Column) *Scope {
	s := &Scope{Columns: columns, Names: PlainNames(columns)}
	for _, c := range columns {
		if c.Table != "" && !slices.Contains(s.Tables, c.Table) {
			s.Tables = append(s.Tables, c.Table)
		}
	}
	return s
}

// PlainNames returns the name of each column. After JOIN ... USING (id), the bare name id means the
// merged column, so the id of each side gets its table in front, as in a.id.
func PlainNames(columns []relation.Column) []string {
	names := relation.NamesOf(columns)
	for i, c := range columns {
		if c.Qualified {
			names[i] = c.Table + "." + c.Name
		}
	}
	return names
}

// Try checks e without reporting an error.
func (s *Scope) Try(e *syntax.Expr) *expr.Expr {
	trial := bind.Binder{Report: &syntax.Report{}}
	return trial.Bind(s, e)
}

// Knows reports whether the syntax.Column e names a table or a column of s.
func (s *Scope) Knows(e *syntax.Expr) bool {
	if e.Table.Text == "" {
		return syntax.MatchNames(e.Name, s.Names) != nil || syntax.MatchNames(e.Name, relation.NamesOf(s.Selected)) != nil
	}
	return syntax.MatchNames(e.Table, s.Tables) != nil || syntax.MatchNames(e.Table, s.Names) != nil
}

// IsOutOfReach reports whether e, a syntax.Column, is unknown in s and belongs to an enclosing
// query. Weir supports such references only where it can rewrite the subquery into a join. That
// rewrite comes first, so a reference that is still left is not supported.
func (s *Scope) IsOutOfReach(b *bind.Binder, e *syntax.Expr) bool {
	return slices.ContainsFunc(b.Around, func(outer bind.OuterNames) bool { return outer.Knows(e) }) && !s.Knows(e)
}

// Of returns the columns of table.*, or of * if table is absent.
func (s *Scope) Of(table syntax.Name) (columns []relation.Column) {
	found := syntax.MatchNames(table, s.Tables)
	for _, c := range s.Columns {
		if table.Text == "" && !c.Qualified ||
			slices.ContainsFunc(found, func(i int) bool { return s.Tables[i] == c.Table }) {
			columns = append(columns, c)
		}
	}
	return columns
}

// Resolve implements bind.Resolver. It resolves column names and the calls that depend on the
// query, and returns nil for all else. In a.b, the name a is tried as a table, then as a ROW
// column, and then as a member of such a column.
func (s *Scope) Resolve(b *bind.Binder, e *syntax.Expr) *expr.Expr {
	switch {
	case e.Kind == syntax.Call && e.Frame == nil: // a call without OVER
		return s.call(b, e)
	case e.Kind != syntax.Column:
		return nil
	case s.IsOutOfReach(b, e):
		return b.Refuse(e.Pos, "reading "+e.Name.Text+" of an enclosing query here",
			"read it in the WHERE or the SELECT list of the subquery directly inside that query")
	case e.Table.Text == "":
		return s.Column(b, e.Name)
	case syntax.MatchNames(e.Table, s.Tables) != nil:
		return columnAmong(b, s.Of(e.Table), e.Name)
	case syntax.MatchNames(e.Table, s.Names) != nil:
		return b.Member(b.Place(e.Pos, s.Column(b, e.Table)), e.Name)
	}

	if row := s.member(b, e.Table); row != nil {
		return b.Member(row, e.Name)
	}
	s.IsTable(b, e.Table) // reports the error
	return expr.Invalid()
}

// columnAmong resolves a name within the columns of one table.
func columnAmong(b *bind.Binder, columns []relation.Column, name syntax.Name) *expr.Expr {
	names := relation.NamesOf(columns)
	if syntax.MatchNames(name, names) == nil {
		if member := bareMember(b, columns, name); member != nil {
			return member
		}
	}
	if i := b.Find("column", name, names); i >= 0 {
		return columns[i].Reference()
	}
	return expr.Invalid()
}

// member resolves a name without a table to a member of a ROW column, or returns nil. With s.exact
// it does not try, because a later input may have such a column.
func (s *Scope) member(b *bind.Binder, name syntax.Name) *expr.Expr {
	if s.exact {
		return nil
	}
	return bareMember(b, s.Of(syntax.Name{}), name)
}

// call resolves the functions that only a script has, and returns nil for the others.
func (s *Scope) call(b *bind.Binder, e *syntax.Expr) *expr.Expr {
	switch call, bound := syntax.WindowCall(e); {
	case e.Text == "ROW":
		return b.Row(s, e)
	case e.Text == "PROCTIME" && e.Args == nil && s.Stamp != nil:
		return s.Stamp
	case e.Text == "PROCTIME" && s.Updating:
		return b.Refuse(e.Pos, "PROCTIME() in this place for rows that change", "make it a column of a view")
	case e.Text == "PROCTIME" && e.Args == nil:
		return expr.ProcTime()
	case call == nil:
		return nil
	case bound == "" || s.Bound == nil:
		return b.Fail(e.Pos, "write GROUP BY %s(time, ...), and read its bounds with %[1]s_START and %[1]s_END", call.Kind)
	default:
		return s.Bound(call, bound)
	}
}

// Column resolves a name without a table. It tries the columns, the aliases of the SELECT list, a
// clock without parentheses such as LOCALTIME, and the members of ROW columns, in that order. It
// reports an error if the name is unknown, or if several tables have it.
func (s *Scope) Column(b *bind.Binder, name syntax.Name) *expr.Expr {
	name.Quoted = name.Quoted || s.exact
	switch found := syntax.MatchNames(name, s.Names); {
	case found == nil:
		// An alias does not count if its item is a rank (Over is set), because a rank is computed
		// only after GROUP BY and HAVING.
		if found := syntax.MatchNames(name, relation.NamesOf(s.Selected)); len(found) == 1 &&
			s.Selected[found[0]].Over == nil {
			return s.Selected[found[0]].Value
		}
		upper := strings.ToUpper(name.Text)
		// A quoted name never means a clock. With s.exact every name counts as quoted, because a later
		// input may have a column such as localtime, which would hide the clock.
		if t := bind.LocalClocks[upper]; t.Kind == types.Time && !name.Quoted {
			return b.Zone.Cast(b.Apply(name.Pos, "NOW"), t)
		}
		if member := s.member(b, name); member != nil {
			return member
		}
		if instead := function.Missing(upper); instead != "" && strings.HasPrefix(upper, "CURRENT_") {
			return b.Refuse(name.Pos, upper, instead)
		}
	case len(found) > 1 && s.Columns[found[0]].Table != s.Columns[found[1]].Table:
		table := cmp.Or(s.Columns[found[0]].Table, s.Columns[found[1]].Table)
		return b.Fail(name.Pos, "several tables have a column %s; name one, as in %s.%[1]s", name.Text, table)
	}
	if i := b.Find("column", name, s.Names); i >= 0 {
		return s.Columns[i].Reference()
	}
	return expr.Invalid()
}

// IsTable reports whether the qualifier of a column is absent or names an input. If it is unknown,
// IsTable also reports an error to b.
func (s *Scope) IsTable(b *bind.Binder, qualifier syntax.Name) bool {
	if qualifier.Text == "" || syntax.MatchNames(qualifier, s.Tables) != nil {
		return true
	}
	b.Errorf(qualifier.Pos, "FROM has no table or alias %s%s", qualifier.Text, nearest.Hint(qualifier.Text, s.Tables))
	return false
}

// WithOver returns a copy of s that allows OVER.
func (s *Scope) WithOver() *Scope {
	names := *s
	names.allowsOver = true
	return &names
}

// InsideOver implements bind.QueryNames. It returns the scope for the parts of a call with OVER, or
// nil if s allows no such call.
func (s *Scope) InsideOver() bind.Resolver {
	if !s.allowsOver {
		return nil
	}
	names := *s
	names.allowsOver = false
	names.Selected = nil // an alias may stand for another OVER
	return &names
}

// IsEventTime implements bind.QueryNames.
func (s *Scope) IsEventTime(e *expr.Expr) bool { return relation.TimingOf(e, s.Columns).IsTime() }

// AtPosition returns the value of the column whose number is e.
func (b *Builder) AtPosition(e *syntax.Expr, columns []relation.Column, clause string) *expr.Expr {
	if n, _ := strconv.Atoi(e.Text); n >= 1 && n <= len(columns) {
		return b.Place(e.Pos, columns[n-1].Value)
	}
	return b.Fail(e.Pos, "%s %s names no column of the SELECT list, expected 1 to %d", clause, e.Text, len(columns))
}

// Aliased returns columns under the names that f gives them.
func (b *Builder) Aliased(f *syntax.From, columns []relation.Column) *Scope {
	columns = slices.Clone(columns)
	b.Rename(columns, f.Columns)
	return NewScope(cmp.Or(f.Alias.Text, f.Table.Text), columns)
}
