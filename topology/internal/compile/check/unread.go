package check

import (
	"slices"

	"github.com/weirstream/weir/internal/facts/needed"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/written"
	"github.com/weirstream/weir/topology/row"
)

// Two passes save work on fields that nothing reads. If the only reader of an Avro source is map:
// {id: id}, the source decodes only id. If no reader uses the column last(note) of an aggregate,
// the aggregate stores it, but emits null.
//
// Both results go into the description of each step's input (physical.Step.Takes), which instances
// compare and checkpoints store. If the passes found other fields for the same pipeline, that
// description would no longer match the one in a checkpoint or on another instance. So unlike the
// optimizer's rules, these passes cannot be turned off, and a later release must not make them find
// more unread fields.

// markUnreadColumns marks the columns of aggregates that nothing reads, so that they may stay null.
// Only strings and untyped columns are marked, and none in a pipeline with dead letters.
func (c *compilation) markUnreadColumns() {
	if c.keepsDeadLetters() {
		return // a dead letter holds the operator's whole input value
	}
	// Needs walks from the sinks to the sources. The callback gets the columns that the readers of
	// o need, and returns those that o needs of its input.
	needs := c.graph.Needs(func(o *dag.OperatorNode, _ int, results needed.Columns) (columns needed.Columns) {
		for _, e := range evaluated(o) {
			columns = columns.With(e.Names()...)
		}
		// The inputs of a union must keep equal columns, so none of them may be marked. An
		// expression that reads the record's entire value, by the name dag.WholeValue, needs all
		// columns too.
		if len(o.From) > 1 || columns.Has(dag.WholeValue) {
			return needed.All()
		}
		return columns.Union(carried(o, results))
	})
	for _, o := range c.graph.Operators {
		// Columns are marked only if the verb has declared, with Output.Prune, that it can leave
		// them null, and if no table stores its results.
		if out := o.Compiled.Output; out == nil || !out.Prune || o.Rows != nil {
			continue
		}
		read := needs[o.Name]
		for i := range o.Out.Fields.Columns {
			column := &o.Out.Fields.Columns[i]
			column.Unread = (column.Type == row.String || column.Type == row.Any) && !read.Has(column.Name)
		}
	}
}

// skipUnreadFields lets Avro and Protobuf sources decode only the fields that are read. A table and
// a source with an envelope still decode all.
//
// A dead letter needs all fields. The decoder can add them later (Completes), but only in the steps
// that it calls directly, which form its chain. With dead letters, an operator that starts a new
// chain therefore needs all fields.
func (c *compilation) skipUnreadFields() {
	deadLetters := c.keepsDeadLetters()
	needs := c.graph.Needs(func(o *dag.OperatorNode, _ int, results needed.Columns) needed.Columns {
		if leavesChain := o.Keyed || o.Compiled.Async || len(o.From) > 1; deadLetters && leavesChain {
			return needed.All()
		}
		return withFields(carried(o, results), evaluated(o)...)
	})
	for _, s := range c.graph.Sources {
		read := needs[s.Name]
		// The source itself reads the fields of time.from.
		if time := s.Extraction.Program; time != nil {
			read = withFields(read, time)
		}
		// names is nil if all fields are needed.
		if names := read.Names(); names != nil && s.Rows == nil && s.Decoding.CanSkip() {
			s.Decoding.Fields, s.Decoding.Completes = names, deadLetters
		}
	}
}

// evaluated returns the expressions of the key change and the verb of o.
func evaluated(o *dag.OperatorNode) []*expression.Program {
	return slices.DeleteFunc(o.Programs(), func(p *expression.Program) bool { return p == nil })
}

// carried returns the input columns that o needs although none of its expressions reads them.
// results are the columns that the readers of o need. A filter passes those on, and a map needs
// none. An operator that may store whole records, in its verb or in a stage, needs all.
func carried(o *dag.OperatorNode, results needed.Columns) needed.Columns {
	switch passes := o.Compiled.PassesValues; {
	case o.TakesWholeValues(), o.Order != nil, passes && o.Rows != nil:
		return needed.All()
	case passes:
		return results
	}
	return needed.Columns{}
}

// withFields returns columns with the fields that the expressions read.
func withFields(columns needed.Columns, exprs ...*expression.Program) needed.Columns {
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

// keepsDeadLetters reports whether the pipeline names any topic for dead letters or late records.
func (c *compilation) keepsDeadLetters() bool {
	return slices.ContainsFunc(c.spec.Sources, func(s written.SourceSpec) bool {
		return s.DeadLetter != "" || s.LateTopic != ""
	}) ||
		slices.ContainsFunc(c.spec.Operators, func(o written.OperatorSpec) bool { return o.DeadLetter != "" })
}
