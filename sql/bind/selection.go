package bind

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/function"
	"github.com/weirstream/weir/sql/syntax"
)

// A subquery over an array becomes a call of the internal function SELECTED_VALUES, which filters
// and maps the elements:
//
//	SELECTED_VALUES(items, 'element.price > outer1', 'element.price', least)
//
// Its arguments are the array, a condition, a value, and then the values of the enclosing row that
// the condition and the value read as outer1, outer2 and so on. Here outer1 is the enclosing row's
// column least. The example leaves out the types. This file checks such a call.

// Selection has the two expressions that a call of SELECTED_VALUES computes for each element. The call
// holds them as string literals. If they were subexpressions, code that rewrites the plan would
// mistake their references to the element for references to fields of the record.
type Selection struct {
	Condition, Value *expr.Expr
	// Fields has the names that they read: the element, its position, and then outer1, outer2 and so on.
	Fields []string
}

// outerField returns the name for value i of the enclosing row: outer1 for 0.
func outerField(i int) string { return fmt.Sprint("outer", i+1) }

// SelectionOf checks the texts among the arguments of SELECTED_VALUES. args[0] is the array,
// args[1] and args[2] are the literals with the condition and the value, and the rest are the
// values of the enclosing row.
func SelectionOf(args []*expr.Expr) (s Selection, err *syntax.Error) {
	s.Fields = []string{expr.ElementField, expr.PositionField}
	declared := []types.Type{args[0].Type.Element(), types.Of(types.Int)}
	for i, arg := range args[3:] {
		s.Fields = append(s.Fields, outerField(i))
		declared = append(declared, arg.Type)
	}
	fields := func(name string) (types.Type, error) {
		if i := slices.Index(s.Fields, name); i >= 0 {
			return declared[i], nil
		}
		return types.Type{}, fmt.Errorf("unknown name %s, expected one of %s", name, strings.Join(s.Fields, ", "))
	}

	if s.Condition, err = Standalone(syntax.Source(args[1].Name), fields); err != nil {
		return s, err
	}
	if s.Value, err = Standalone(syntax.Source(args[2].Name), fields); err != nil {
		return s, err
	}
	switch t := s.Value.Type; {
	case s.Condition.Type.Kind != types.Boolean, t.Kind == types.Null, !t.IsStorable():
		return s, syntax.Errorf(0, "expected a condition, and a value with a type")
	case !readsOnlyFields(s.Condition), !readsOnlyFields(s.Value):
		return s, syntax.Errorf(0, "the texts may read only %s", strings.Join(s.Fields, ", "))
	}
	return s, nil
}

// readsOnlyFields reports whether e depends on nothing but fields: not on the clock, a secret or a
// user's function, and not on the key or the metadata of the record.
func readsOnlyFields(e *expr.Expr) bool {
	return e.Repeatable() && !e.Contains(func(part *expr.Expr) bool { return part.Op == expr.Part })
}

// selectedValues returns the call of SELECTED_VALUES, whose arguments have the right types.
func selectedValues(b *Binder, at syntax.Pos, args []*expr.Expr) *expr.Expr {
	s, err := SelectionOf(args)
	if err != nil {
		return b.Fail(at, "%s: %v", function.SelectedValues, err)
	}
	return b.Place(at, expr.New(expr.Call, function.SelectedValues, types.ArrayOf(s.Value.Type), args...))
}
