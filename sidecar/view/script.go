package view

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/topology"
)

// In a SQL job, users know the views and tables of their script, and not the steps that it is
// compiled to. This file translates between the two kinds of name.

func (v *View) names() *scriptnames.Names { return topology.ScriptNames(v.graph) }

// stepsOf returns the steps with state of an operator or a source, or else those of a view.
func (v *View) stepsOf(name string) []string {
	own := slices.DeleteFunc(v.Operators(), func(o string) bool { return o != name && stepname.Owner(o) != name })
	if len(own) > 0 {
		return own
	}
	return slices.DeleteFunc(v.Operators(), func(o string) bool { return v.names().View(o) != name })
}

// resolve translates the name of a SQL view to the last of its operators that has state, either of
// its own or in its Rows stage. Other stages, such as a sorting buffer, do not count. Any other name
// is returned unchanged.
func (v *View) resolve(name string) string {
	if v.hasState(name) {
		return name
	}

	for _, step := range slices.Backward(v.stepsOf(name)) {
		if owner := stepname.Owner(step); step == owner || step == owner+stepname.Rows {
			return v.keyedOriginal(owner)
		}
	}
	return name
}

// keyedOriginal returns the table that a broadcast join copies, because the copies are not stored
// under their keys. It returns any other operator as it is.
func (v *View) keyedOriginal(operator string) string {
	if o := v.blueprint.Operator(operator); o != nil && v.names().Of(operator).Broadcast && len(o.Mirrors) == 1 {
		return stepname.Owner(o.Mirrors[0])
	}
	return operator
}

// showingFormulas wraps visit for the rows of an operator. In each row, it replaces the generated
// name of a field by the SQL that computes the field.
func (v *View) showingFormulas(operator string, visit func(int, *Row) error) func(int, *Row) error {
	formulas := memberNames(topology.Formulas(v.blueprint, operator))
	return func(i int, row *Row) error {
		if row != nil {
			row.Value = formulas.appendValue(nil, row.Value)
			row.result = formulas.appendValue(nil, row.result)
		}
		return visit(i, row)
	}
}

// views returns the views and tables with state, or nil for a job without a script.
func (v *View) views() (views []string) {
	if v.names() == nil {
		return nil
	}

	for _, step := range v.Operators() {
		if view := v.names().View(step); !slices.Contains(views, view) {
			views = append(views, view)
		}
	}
	return views
}

// columnKeyOf returns the SQL columns that form the key of a step. In a job without a script, the
// result has no columns.
func (v *View) columnKeyOf(step string) columnKey { return columnKey{columns: v.names().Key(step)} }
