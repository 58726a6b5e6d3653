package shortcut

import (
	"slices"

	"github.com/weirstream/weir/internal/facts/needed"
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/compile/logical"
	"github.com/weirstream/weir/topology/internal/compile/rewrite"
	"github.com/weirstream/weir/topology/internal/verbs/join"
	"github.com/weirstream/weir/topology/verb"
)

// usage has the columns that can affect a result or an error. Unlike logical.Plan.Require, it follows a
// column through the steps that copy it.
type usage struct {
	// read has the columns whose values matter. watched also has those whose changes do, and those
	// that a state read must find in a table.
	read, watched map[*logical.Node]needed.Need
}

func (g *graph) usedColumns(options rewrite.Options) *usage {
	inputs := func(n *logical.Node) []*logical.Node { return n.Inputs }
	watches := func(n *logical.Node, input int, results needed.Columns) needed.Columns {
		servesReads := n.Op == logical.Materialize && !options.PruneTables
		if servesReads || g.seesRewrites(n, input) {
			return needed.All()
		}
		return g.uses(n, input, results)
	}
	return &usage{needed.Walk(g.Logical.Nodes, inputs, g.uses), needed.Walk(g.Logical.Nodes, inputs, watches)}
}

// hidesChanges reports whether a step or a state read would miss a change if n kept only the
// columns that are read.
func (u *usage) hidesChanges(n *logical.Node) bool {
	return !slices.EqualFunc(u.read[n].Inputs, u.watched[n].Inputs, func(a, b needed.Columns) bool {
		return a.IsEmpty() == b.IsEmpty() && slices.Equal(a.Names(), b.Names())
	})
}

// uses returns the columns of an input that n uses if its readers use results.
func (g *graph) uses(n *logical.Node, input int, results needed.Columns) (columns needed.Columns) {
	switch {
	case n.Op == logical.Extension, n.WritesRejected():
		return needed.All()
	case n.Whole && !g.mayStorePruned(n, input):
		return storedColumns(n, input)
	case n.Passes:
		columns = results
	}

	unused := g.unusedCopies(n, results)
	for _, e := range n.Exprs {
		if !slices.Contains(unused, e) {
			columns = columns.Union(rewrite.ReadBy(e, n, input))
		}
	}
	return columns
}

// storedColumns returns the columns that a checkpoint promises for an input of n without a shortcut.
func storedColumns(n *logical.Node, input int) needed.Columns {
	if n.Marks.Stored == nil || n.Marks.Stored[input] == nil {
		return needed.All()
	}
	return needed.Columns{}.With(n.Marks.Stored[input]...)
}

// mayStorePruned reports whether n loses its stored input once an edit needs a dropped field. Either n
// has a shortcut itself, or its state continues only with that of a step which has one.
func (g *graph) mayStorePruned(n *logical.Node, input int) bool {
	o := g.Operator(stepname.Owner(n.Name))
	switch n.Op {
	case logical.Join: // a backfill keeps the records that wait for a table
		return input == verb.Right || !o.Compiled.TwoInputs.AwaitsTable
	case logical.Materialize:
		return o == nil || o.Op == logical.Join && o.Compiled.MakesTable
	case logical.Aggregate:
		return o.In.Table
	}
	return false
}

// seesRewrites reports whether n reacts to a change of a table in which only unread fields differ.
// A pruned table does not emit such a change.
func (g *graph) seesRewrites(n *logical.Node, input int) bool {
	owner := stepname.Owner(n.Name)
	o := g.Operator(owner)

	switch n.Op {
	case logical.Filter, logical.KeyBy, logical.Project:
		return false
	case logical.Aggregate: // each change renews a TTL
		return o.In.Table && (o.Rows == nil || o.Compiled.MakesFinal)
	case logical.Join:
		state, isJoin := o.Compiled.State.(*join.State)
		return !isJoin || state.LooksUpAgain(input)
	case logical.Materialize:
		return g.RowsOf(owner).Dates != nil
	}
	return n.Inputs[input].Shape.Table
}

// unusedCopies returns the expressions of n that copy a column of rows to one that is not among results.
// Such a copy cannot fail. Reading a field of JSON can, if it has the wrong type.
func (g *graph) unusedCopies(n *logical.Node, results needed.Columns) (copies []*expression.Program) {
	if n.Op != logical.Join && !isMap(g.Operator(n.Name)) {
		return nil
	}

	for _, out := range g.Operator(n.Name).Outputs {
		from, isCopy := n.Copies[out.Name]
		if !isCopy && n.Op == logical.Project && len(out.Programs) == 1 {
			from.Name = fieldOf(out.Programs[0].SQL())
			isCopy = from.Name != ""
		}
		if isCopy && !results.Has(out.Name) && keepsType(&n.Inputs[from.Input].Shape, from.Name, out.Programs[0]) {
			copies = append(copies, out.Programs[0])
		}
	}
	return copies
}

// keepsType reports whether e reads a column of rows as the type that the column has.
func keepsType(in *format.Shape, column string, e *expression.Program) bool {
	i := in.Fields.Index(column)
	return in.Format == format.Row && i >= 0 && in.Fields.Columns[i].Type == e.Type()
}
