package check

import (
	"slices"

	"github.com/weirstream/weir/internal/facts/needed"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/logical"
	"github.com/weirstream/weir/topology/internal/compile/written"
	"github.com/weirstream/weir/topology/row"
)

// The results of this file are part of Step.Takes, which instances compare and checkpoints store. They
// are therefore no rules: they cannot be turned off, and must not become more precise.

// markUnreadColumns lets aggregates leave the text columns null that nothing reads.
func (c *compilation) markUnreadColumns() {
	if c.keepsDeadLetters() {
		return // a dead letter holds the operator's whole input value
	}
	plan := c.graph.Logical
	required := plan.Require(func(n *logical.Node, _ int) (columns needed.Columns) {
		for _, e := range n.Exprs {
			columns = columns.With(e.Names()...)
		}
		if n.Whole || n.Op == logical.Union || columns.Has(dag.WholeValue) { // merged rows must be alike
			return needed.All()
		}
		return columns
	})
	for _, o := range c.graph.Operators {
		if out := o.Compiled.Output; out == nil || !out.Prune {
			continue
		}
		read := required[plan.Node(o.Name)].Results
		for i := range o.Out.Fields.Columns {
			column := &o.Out.Fields.Columns[i]
			column.Unread = (column.Type == row.String || column.Type == row.Any) && !read.Has(column.Name)
		}
	}
}

// skipUnreadFields lets each source with a schema decode only the fields that are read. A dead letter
// needs all fields, and only the chain of the sources can decode them afterwards.
func (c *compilation) skipUnreadFields() {
	plan, deadLetters := c.graph.Logical, c.keepsDeadLetters()
	required := plan.Require(func(n *logical.Node, _ int) needed.Columns {
		if leavesChain := n.Keyed || n.Async || n.Op == logical.Union; n.Whole || deadLetters && leavesChain {
			return needed.All()
		}
		return withFields(needed.Columns{}, n.Exprs)
	})
	for _, s := range c.graph.Sources {
		n := plan.Node(s.Name)
		if names := withFields(required[n].Results, n.Exprs).Names(); names != nil && s.Decoding.CanSkip() {
			s.Decoding.Fields, s.Decoding.Completes = names, deadLetters
		}
	}
}

// withFields returns columns with the fields that the expressions read.
func withFields(columns needed.Columns, exprs []*expression.Program) needed.Columns {
	for _, e := range exprs {
		for _, input := range e.Inputs() {
			if input == dag.WholeValue {
				return needed.All()
			}
			if name, isField := expression.FieldOf(input); isField {
				columns = columns.With(name)
			}
		}
	}
	return columns
}

func (c *compilation) keepsDeadLetters() bool {
	return slices.ContainsFunc(c.spec.Sources, func(s written.SourceSpec) bool {
		return s.DeadLetter != "" || s.LateTopic != ""
	}) ||
		slices.ContainsFunc(c.spec.Operators, func(o written.OperatorSpec) bool { return o.DeadLetter != "" })
}
