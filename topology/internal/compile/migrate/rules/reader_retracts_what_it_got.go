package rules

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/facts/needed"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// When a row changes, a sum over a table subtracts the old row and adds the new one. If an edit
// converts the stored price to another type, the sum may subtract another value than it once added,
// and stay wrong forever. Converting a column that the reader never looks at is harmless.

// ReaderRetractsWhatItGot refuses a table's reader if a converted row would give another result
// than the stored row gave. The reader could not take that earlier result back. It checks two
// conversions: that of the rows in the reader (t.Inputs), and that of the rows in each table
// (table.Inputs).
func (r OnInputs) ReaderRetractsWhatItGot(p diff.Pair, t *decision.Transition) string {
	// A stage only stores rows, and computes nothing from their columns.
	if stage.IsKind(p.Is.StateKind) {
		return ""
	}
	g := p.Now.Graph()
	for n, name := range p.Is.Mirrors {
		// Mirrors lists only the inputs that are tables, so n is not always the side. The tables
		// are normally the last inputs: the only table of a lookup has n = 0, and is on the right.
		// The exception is a join of a table with a stream on the right.
		side := min(len(p.Is.From)-len(p.Is.Mirrors)+n, verb.Right)
		if hasStreamOnTheRight(g, t.To) {
			side = verb.Left
		}
		retyped := side < len(t.Inputs()) && seesNewTypes(p, side, t.Inputs()[side])
		table := r.list.To(name)
		// The reader's own rows get a new type that it sees, or the table's rows change in a way
		// that it may see. A renamed column, which gets the stored values of another one, counts
		// even if the reader does not read it, because seesReshaping does not follow renames. A table
		// has one input, whose conversion is Inputs()[0].
		if retyped || table.RenamesColumns() || table.Inputs() != nil && seesReshaping(g, t.To, side, table.Inputs()[0]) {
			return fmt.Sprintf("its state is computed from fields of %s that have changed", p.Name(name))
		}
	}
	return ""
}

// seesNewTypes reports whether the state of a table's reader may depend on a column that gets
// another type. in is the conversion of the reader's rows on one side. Normally any such column
// counts. Downstream of a top that keeps the last row of each key, only the columns that the reader
// reads count. Such a top is an aggregate in plans of version 0, and the edits that an aggregate
// accepts must remain possible.
func seesNewTypes(p diff.Pair, side int, in *keyed.Reshaping) bool {
	if p.ReadsLastRows() {
		return slices.ContainsFunc(in.Retyped, inspect.ReadFromStored(p.Now, p.Is, side).Has)
	}
	return len(in.Retyped) > 0
}

// hasStreamOnTheRight reports whether a reader is a join whose right input is no table. Any table
// of that join is then on the left.
func hasStreamOnTheRight(g *dag.Graph, reader string) bool {
	if g == nil {
		return false
	}
	sides := g.Operator(reader).Sides
	return sides != nil && !sides[verb.Right].Shape.Table
}

// seesReshaping reports whether the state of a reader may depend on a column that is added, removed
// or retyped in the stored table of one side. in is the conversion of that table's rows. The steps
// between the table and the reader count too. Without a graph, any column may matter. A Merger is a
// verb that makes one table of several inputs.
func seesReshaping(g *dag.Graph, reader string, side int, in *keyed.Reshaping) bool {
	if g == nil {
		return true
	}
	// Names is nil if all columns are in use.
	sees := func(use needed.Columns) bool {
		return use.Names() == nil || slices.ContainsFunc(slices.Concat(in.Added, in.Removed, in.Retyped), use.Has)
	}
	o := g.Operator(reader)
	if o.Merger() != nil { // it stores whole rows, and has no sides
		return true
	}
	looksUp := o.Sides != nil && !o.Compiled.MakesTable // a lookup stores rows, and retracts nothing
	seen := !looksUp && sees(o.ReadColumns(side, nil))
	// Walk upstream to the table. A filter keeps the fields, so what is read downstream of it still
	// counts. A map makes new fields, so only what the map itself reads counts.
	for o = g.Operator(o.InputsBySide()[side][0]); o != nil && o.Rows == nil; o = g.Operator(o.From[0]) {
		seen = seen && o.KeepsFields() || sees(o.ReadColumns(verb.Left, nil))
	}
	return seen
}
