package migrate

import (
	"slices"

	"github.com/weirstream/weir/internal/facts/needed"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
)

// columnPaths compares how two versions of a pipeline compute single columns. A map that gains a
// field has changed as a whole, but its other fields still mean the same.
type columnPaths struct {
	// whole compares whole records, from the stored pipeline to the new one.
	whole *paths
	// known holds the results of sameStream, by its arguments.
	known map[[3]string]bool
}

func newColumnPaths(whole *paths) *columnPaths {
	return &columnPaths{whole: whole, known: map[[3]string]bool{}}
}

// noColumn stands for the selection of the records, which matters even if no column is read.
const noColumn = ""

// sameWhereRead reports whether each column that is read from the stored rows of t is either computed
// as before, or new. announceNulls deals with the new ones.
func (c *columnPaths) sameWhereRead(t *Transition) bool {
	was, is := c.whole.from.Operator(t.From), c.whole.to.Operator(t.To)
	state, _ := blueprint.StateOf(blueprint.VerbsOf(c.whole.to), is) // the operator would not continue after an error
	inputs, were, are := storedInputs(is, state), blueprint.Sides(was), blueprint.Sides(is)
	for side, values := range inputs {
		use, read := needed.Columns{}, readFromStored(c.whole.to, is, side)
		if len(values.Columns) == 0 || blueprint.GraphOf(c.whole.to) == nil {
			use = needed.All()
		}
		for _, column := range values.Columns {
			added := t.inputs != nil && slices.Contains(t.inputs[side].Added, column[0])
			if !added && read.Has(column[0]) {
				use = use.With(column[0])
			}
		}
		if !c.sameInputs(were[side], are[side], use) {
			return false
		}
	}
	return inputs != nil
}

// sameInputs is paths.sameInputs for the columns in use.
func (c *columnPaths) sameInputs(a, b []string, use needed.Columns) bool {
	if same := c.whole.sameInputs(a, b); same || use.Names() == nil {
		return same
	}
	return !slices.ContainsFunc(use.With(noColumn).Names(), func(name string) bool {
		were, are := writersOf(name, c.whole.from, a), writersOf(name, c.whole.to, b)
		return !eachMatches(were, are, func(a, b string) bool { return c.sameStream(a, b, name) })
	})
}

// writersOf replaces each stream that only passes a column on by its inputs.
func writersOf(column string, b *blueprint.Blueprint, streams []string) []string {
	return blueprint.Skipping(b, streams, func(o *blueprint.OperatorBlueprint) bool {
		return o.Step.PassesOn(column) || sortsFor(b, o) != nil
	})
}

func (c *columnPaths) sameStream(a, b, name string) bool {
	x, y := c.whole.from.Operator(a), c.whole.to.Operator(b)
	if x == nil || y == nil {
		return c.whole.sameStream(a, b)
	}
	same, ok := c.known[[3]string{a, b, name}]
	if !ok {
		same = c.sameOperator(x, y, name)
		c.known[[3]string{a, b, name}] = same
	}
	return same
}

func (c *columnPaths) sameOperator(x, y *blueprint.OperatorBlueprint, name string) bool {
	was, is := x.Step, y.Step
	if !was.SameOptions(is) || !was.Column(name).Same(is.Column(name)) || x.Key != y.Key {
		return false
	}
	if c.whole.endsAt(x) {
		return true
	}
	o, were := blueprint.GraphOf(c.whole.to).Operator(y.Name), blueprint.Sides(x)
	for side, are := range o.InputsBySide() {
		use := o.ReadColumns(side, func(field string) bool { return field != name && is.Column(field).Given() })
		use = use.Union(o.PassedColumns(needed.Columns{}.With(name)))
		if !c.sameInputs(were[side], are, use) {
			return false
		}
	}
	return true
}
