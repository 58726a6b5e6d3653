package bind

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/report/nearest"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/function"
	"github.com/weirstream/weir/sql/syntax"
)

// elementScope resolves the names in a subquery over an array. Its expressions read the fields of a
// Selection. The columns of the elements hide those of the enclosing query.
type elementScope struct {
	array *expr.Expr
	alias string
	// names and columns describe an element, as UNNEST does in a join.
	names   []string
	columns []*expr.Expr

	outer Resolver
	// captured has the values of the enclosing row that the subquery reads.
	captured []*expr.Expr
}

func (s *elementScope) element() *expr.Expr {
	return expr.New(expr.Field, expr.ElementField, s.array.Type.Element())
}

func (s *elementScope) add(name string, column *expr.Expr) {
	s.names = append(s.names, name)
	s.columns = append(s.columns, column)
}

// declare adds the columns of the UNNEST f. If f renames them, as in AS t(a, b), declare fails
// unless there is one name for each column. It reports whether it has succeeded.
func (s *elementScope) declare(b *Binder, f *syntax.From) bool {
	s.alias = f.Alias.Text
	if element := s.element(); element.Type.Kind == types.Struct {
		for _, m := range element.Type.Members() {
			s.add(m.Name, expr.New(expr.Call, "ITEM", m.Type, element, expr.StringLiteral(m.Name)))
		}
	} else {
		s.add(cmp.Or(s.alias, Unnamed+"0"), element)
	}
	if f.Ordinality {
		s.add("ORDINALITY", expr.New(expr.Field, expr.PositionField, types.Of(types.Int)))
	}

	if f.Columns != nil && len(f.Columns) != len(s.names) {
		b.Errorf(f.Columns[0].Pos, "the list has %d names for %d columns", len(f.Columns), len(s.names))
		return false
	}
	for i, name := range f.Columns {
		s.names[i] = name.Text
	}
	return true
}

// Resolve implements Resolver. A name reads a column of the element if there is one. Any other
// name, and a call that refers to the window or the processing time of the enclosing row, is
// checked in the enclosing query and captured.
func (s *elementScope) Resolve(b *Binder, e *syntax.Expr) *expr.Expr {
	switch window, _ := syntax.WindowCall(e); {
	case syntax.IsCallOf(e, "ROW"):
		return b.Row(s, e)
	case window != nil, syntax.CallsProcTime(e):
	case !syntax.IsColumnName(e):
		return nil
	// A misspelled name is looked up here too, so that the error suggests the element's column.
	case s.isAlias(e.Table), e.Table.Text == "" && (s.has(e.Name) || s.isMisspelled(e)):
		return s.column(b, e.Name)
	// In a.b, a may be a column of the element with the field b, or a table of the enclosing query.
	case s.has(e.Table) && s.isKnownOutside(e):
		return b.Fail(e.Pos, "both the elements and the enclosing query have %s; "+
			"give its table another alias, or put the alias of UNNEST before it", e.Table.Text)
	case s.has(e.Table):
		return b.Member(s.column(b, e.Table), e.Name)
	}
	return s.capture(b.Bind(s.outer, e))
}

func (s *elementScope) has(name syntax.Name) bool { return syntax.MatchNames(name, s.names) != nil }

func (s *elementScope) isAlias(name syntax.Name) bool {
	return s.alias != "" && syntax.MatchNames(name, []string{s.alias}) != nil
}

// isMisspelled reports whether e resembles a column of the elements, and the enclosing query lacks it.
func (s *elementScope) isMisspelled(e *syntax.Expr) bool {
	_, inQuery := s.outer.(QueryNames)
	return inQuery && nearest.Hint(e.Name.Text, s.names) != "" && !s.isKnownOutside(e)
}

// isKnownOutside reports whether the name e also has a meaning outside this subquery: it is a column
// of the enclosing query, or it is qualified with the alias of an enclosing UNNEST.
func (s *elementScope) isKnownOutside(e *syntax.Expr) bool {
	switch outer := s.outer.(type) {
	case *elementScope:
		return outer.isAlias(e.Table) || outer.isKnownOutside(e)
	case QueryNames:
		// A Binder of its own keeps the errors of this test out of the script's report.
		trial := Binder{Report: &syntax.Report{}}
		return !trial.Bind(outer, e).Has(expr.HasError)
	}
	return false
}

func (s *elementScope) column(b *Binder, name syntax.Name) *expr.Expr {
	if i := b.Find("column", name, s.names); i >= 0 {
		return s.columns[i]
	}
	return expr.Invalid()
}

// capture makes a value of the enclosing row available inside the subquery. The value becomes a
// further argument of SELECTED_VALUES, and the result is the field that reads it: outer1, outer2
// and so on. A constant needs no field, and is returned unchanged.
func (s *elementScope) capture(value *expr.Expr) *expr.Expr {
	if value.Has(expr.HasError) || value.Constant() {
		return value
	}
	i := slices.IndexFunc(s.captured, func(known *expr.Expr) bool { return known.FullText() == value.FullText() })
	if i < 0 {
		i = len(s.captured)
		s.captured = append(s.captured, value)
	}
	return expr.New(expr.Field, outerField(i), value.Type)
}

// capturedAs is the reverse of capture. It returns nil for any other expression.
func (s *elementScope) capturedAs(field *expr.Expr) *expr.Expr {
	for i, value := range s.captured {
		if field.Op == expr.Field && field.Name == outerField(i) {
			return value
		}
	}
	return nil
}

// captureClock is a callback for expr.Expr.Replace. It turns a read of the wall clock, such as
// NOW(), into a value of the enclosing row. The expressions for an element are stored as text,
// where the planner would not see that they read the clock.
func (s *elementScope) captureClock(e *expr.Expr) *expr.Expr {
	if expr.IsClock(e) {
		return s.capture(e)
	}
	return nil
}

// selected returns an array with the value for each element that meets the condition.
func (s *elementScope) selected(b *Binder, at syntax.Pos, condition, value *expr.Expr) *expr.Expr {
	if condition.Has(expr.HasError) || value.Has(expr.HasError) {
		return expr.Invalid()
	}
	if value.Type.Kind == types.Null {
		return b.Fail(at, "a NULL in this subquery needs a type; write CAST(NULL AS STRING)")
	}

	args := []*expr.Expr{s.array}
	for _, e := range []*expr.Expr{condition, value} {
		closed := e.Replace(s.captureClock)
		if !closed.Repeatable() {
			return b.Refuse(at, "your own function, a random value or a secret for each element of a subquery", joinUnnest)
		}
		args = append(args, expr.StringLiteral(closed.FullText()))
	}
	return b.Apply(at, function.SelectedValues, append(args, s.captured...)...)
}
