package sqleval

import (
	"slices"

	sqlbind "github.com/weirstream/weir/sql/bind"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/row"
)

// selection computes the internal function SELECTED_VALUES, which filters an array and maps the
// remaining elements to values. Its two evaluators run once for each element. They read their
// fields from Frame.Record, which holds a value for each name in sqlbind.Selection.Fields.
type selection struct{ condition, value Eval }

// selectedValues builds SELECTED_VALUES(array, condition, value, ...). The condition and the value
// are string literals with SQL expressions, which it checks and compiles.
func selectedValues(e *expr.Expr, args []Eval) (Eval, error) {
	checked, err := sqlbind.SelectionOf(e.Args)
	if err != nil {
		return nil, err
	}
	inputs := func(field *expr.Expr) Eval {
		i := slices.Index(checked.Fields, field.Name)
		return func(f *Frame) (row.Value, error) { return f.Record.([]row.Value)[i], nil }
	}

	var s selection
	if s.condition, err = Compile(checked.Condition, inputs); err != nil {
		return nil, err
	}
	if s.value, err = Compile(checked.Value, inputs); err != nil {
		return nil, err
	}
	return call(args, false, s.apply), nil
}

// apply returns an array with the value for each element that meets the condition. args[0] is the
// input array. args[1] and args[2] are the texts of the condition and the value, which are already
// compiled. The others are the values of the enclosing row that the two expressions read.
func (s selection) apply(args []row.Value) (row.Value, error) {
	const element, position = 0, 1
	fields := append([]row.Value{element: null, position: zero}, args[3:]...)
	frame := &Frame{Record: fields}

	var selected composer
	err := EachElement(args[0], func(v row.Value) error {
		fields[element] = v
		fields[position] = row.OfInt(fields[position].Int() + 1)
		if passes, err := s.condition(frame); err != nil || !isTrue(passes) {
			return err
		}
		value, err := s.value(frame)
		if err != nil {
			return err
		}
		selected.add("", value)
		return selected.err
	})
	if err != nil {
		return null, err
	}
	return selected.value()
}

// summedValues is SUMMED_VALUES(array). It adds the elements that are not null, in their order, and
// gives null if there are none.
func summedValues(e *expr.Expr) body {
	return arrayBody(func(list, _ []row.Value) (total row.Value, err error) {
		for i, term := range without(list, null) {
			if i == 0 {
				total = term
			} else if total, err = plus.apply(total, term, e.Type); err != nil {
				return null, err
			}
		}
		return total, nil
	}).of(e)
}
