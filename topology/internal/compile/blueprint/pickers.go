package blueprint

import (
	"slices"

	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/verb"
)

// A blueprint stores which columns a key reads and how they are computed, so that a restore notices
// if an edit changes one of them. With key: value[name], the column is not known until the job
// runs. For such a key, migrate/diff compares all steps upstream instead. This file finds those
// expressions, which are called pickers.

// ColumnPickers returns the texts of the expressions that columnPickers has found for b. They are
// not stored, so a blueprint that was parsed from a checkpoint has none.
func (b *Blueprint) ColumnPickers() []string { return b.pickers }

// columnPickers returns the expressions of o that pick a column of a row by a computed name, such as
// value[name]. They may read any column, but their stored meanings do not list the columns.
func columnPickers(o *dag.OperatorNode) (sources []string) {
	for _, p := range o.Programs() {
		in := &o.In
		// The key of a join's right side reads that side, and not o.In.
		if right := o.KeyOf(verb.Right); right != nil && right.Program == p {
			in = &o.Sides[verb.Right].Shape
		}
		if p != nil && in.Format == format.Row && picksColumn(p) {
			sources = append(sources, p.Source())
		}
	}
	return sources
}

// picksColumn reports whether p reads a member of the record's value by a computed name. p.Inputs
// lists "value" (dag.WholeValue) for value[name], but also for a use of the whole value, such as
// string(value). The regular expression AllOfValue finds the latter kind of use in the text of p.
// The result is thus false for an expression that does both.
func picksColumn(p *expression.Program) bool {
	return slices.Contains(p.Inputs(), dag.WholeValue) && !dag.AllOfValue.MatchString(p.Source())
}
