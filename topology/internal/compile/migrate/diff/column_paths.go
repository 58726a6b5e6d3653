package diff

import (
	"slices"

	"github.com/weirstream/weir/internal/facts/needed"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
)

// Suppose that a join stores the rows of map: {id: id, net: total - tax}, and an edit changes the
// formula of net. Paths reports a change. But if nothing reads net from the stored rows, they are
// as good as new ones. This file repeats the comparison for only the columns that are read.

// ColumnPaths compares how two versions of a pipeline compute single columns. A map that gains a
// field has changed as a whole, but its other fields still mean the same.
type ColumnPaths struct {
	// whole compares whole records, from the stored pipeline to the new one.
	whole *Paths
	// known holds the results of SameStream, by its arguments.
	known map[[3]string]bool
}

// NewColumnPaths returns the comparison of single columns along the paths of whole.
func NewColumnPaths(whole *Paths) *ColumnPaths {
	return &ColumnPaths{whole: whole, known: map[[3]string]bool{}}
}

// NoColumn is a column name that no record has. Comparing it tells whether the same records pass,
// which matters even if no column is read.
const NoColumn = ""

// SameWhereRead reports whether the rows that a step has stored are still valid in all columns that it
// reads. The parameters stored and current name the step in the stored and in the new plan. Each such
// column must be computed as before, or be added by reshapings, which may be nil. If the columns of
// a side are unknown, it compares whole records. It reports false if the step does not describe its
// stored inputs.
func (c *ColumnPaths) SameWhereRead(stored, current string, reshapings []*keyed.Reshaping) bool {
	was, is := c.whole.From.Operator(stored), c.whole.To.Operator(current)
	// The error can be ignored, because an operator whose description cannot be decoded does not keep
	// its state.
	state, _ := blueprint.StateOf(c.whole.To.Verbs(), is)
	inputs, were, are := inspect.StoredInputs(is, state), was.Sides(), is.Sides()
	// use collects the stored columns that can affect a result. column[0] is the name of a column.
	for side, values := range inputs {
		use, read := needed.Columns{}, inspect.ReadFromStored(c.whole.To, is, side)
		// The comparison of single columns needs the graph of the new plan; see sameOperator.
		if len(values.Columns) == 0 || c.whole.To.Graph() == nil {
			use = needed.All()
		}
		for _, column := range values.Columns {
			added := reshapings != nil && slices.Contains(reshapings[side].Added, column[0])
			if !added && read.Has(column[0]) {
				use = use.With(column[0])
			}
		}
		if !c.SameInputs(were[side], are[side], use) {
			return false
		}
	}
	return inputs != nil
}

// SameInputs reports whether the stored streams a and the new streams b select their records alike,
// and compute the columns in use alike.
func (c *ColumnPaths) SameInputs(a, b []string, use needed.Columns) bool {
	// Names is nil if all columns are in use. The comparison of whole records then decides.
	if same := c.whole.SameInputs(a, b); same || use.Names() == nil {
		return same
	}
	return !slices.ContainsFunc(use.With(NoColumn).Names(), func(name string) bool {
		were, are := writersOf(name, c.whole.From, a), writersOf(name, c.whole.To, b)
		return !EachMatches(were, are, func(a, b string) bool { return c.SameStream(a, b, name) })
	})
}

// writersOf goes upstream from streams to the sources and operators that can affect a column or
// drop records. It skips an operator that only sorts, for example, and one with the verb "set" that
// assigns only other columns.
func writersOf(column string, b *blueprint.Blueprint, streams []string) []string {
	return b.Skipping(streams, func(o *blueprint.OperatorBlueprint) bool {
		return o.Step.PassesOn(column) || inspect.SortsFor(b, o) != nil
	})
}

// SameStream reports whether the stored stream a and the new stream b compute the column name
// alike. If either is a source, it compares whole records.
func (c *ColumnPaths) SameStream(a, b, name string) bool {
	x, y := c.whole.From.Operator(a), c.whole.To.Operator(b)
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

// sameOperator compares how x and y compute one column, and then the input columns that it needs.
// For net = total - tax, those are total and tax, and any that y reads for its key or its options.
// The formulas of its other columns do not count.
//
// Only the graph tells which columns y reads, so the new plan must have one: it must have been
// compiled, and not parsed from a checkpoint.
func (c *ColumnPaths) sameOperator(x, y *blueprint.OperatorBlueprint, name string) bool {
	was, is := x.Step, y.Step
	if !was.SameOptions(is) || !was.Column(name).Same(is.Column(name)) || x.Key != y.Key {
		return false
	}
	// The caller may have asked to compare nothing upstream of an aggregate (Paths.StopAtAggregates).
	if c.whole.endsAt(x) {
		return true
	}
	o, were := c.whole.To.Graph().Operator(y.Name), x.Sides()
	for side, are := range o.InputsBySide() {
		// The callback selects the formulas to skip. PassedColumns adds name if y takes that column
		// over from its input.
		use := o.ReadColumns(side, func(field string) bool { return field != name && is.Column(field).Given() })
		use = use.Union(o.PassedColumns(needed.Columns{}.With(name)))
		if !c.SameInputs(were[side], are, use) {
			return false
		}
	}
	return true
}
