package check

import (
	"slices"

	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/dag"
	"github.com/weirstream/weir/topology/internal/decode"
	"github.com/weirstream/weir/topology/internal/edit"
	"github.com/weirstream/weir/topology/internal/schemas"
	"github.com/weirstream/weir/topology/internal/written"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

// sourceDecoding compiles the schemas, the key format and the envelope of a source. It reports
// whether the fields of the source are known.
func (c *compilation) sourceDecoding(path string, s written.SourceSpec, node *dag.SourceNode) (ok bool) {
	spec, faults := decode.Spec{Topic: s.Topic, Format: s.Format, Args: verb.Arg{Path: path, Items: s.Decoding}}, len(c.faults)
	spec.Declared = node.Shape.Types.Value
	for _, column := range node.Shape.Fields.Columns {
		if column.Type == row.Decimal {
			spec.Decimals = append(spec.Decimals, column.Name)
		}
	}
	if node.Decoding = decode.Compile(c.schemas, spec); node.Decoding.DecodesKeys() {
		node.Shape.Made = map[string]string{dag.RecordKey: node.Decoding.KeyMeans()}
	}
	if node.Decoding.DecodesValues() && schemas.IsFormat(s.Format) {
		if node.Decoding.ValueType == nil {
			node.Shape.Fields = row.Schema{} // beside the declared fields there are unknown ones
		}
		schemas.Declare(&node.Shape, node.Decoding.ValueType)
	}
	for _, f := range node.Decoding.DeclaredTimes() {
		node.Shape.Made = edit.NoteConversion(node.Shape.Made, edit.Path{f.Name}, schemas.DeclaredName(f.Type))
	}
	node.Shape.Types = sourceTypes(node)
	return len(c.faults) == faults
}

// skipUnreadFields lets each source with a schema decode only the fields that are read.
func (c *compilation) skipUnreadFields() {
	for _, s := range c.graph.Sources {
		if !s.Decoding.CanSkip() || s.Rows != nil {
			continue
		}
		read := fieldsRead{names: []string{}, deadLetters: c.keepsDeadLetters()}
		read.add(s.Extraction.Program)
		if read.stream(c.graph, s.Name); !read.whole {
			slices.Sort(read.names)
			s.Decoding.Fields, s.Decoding.Completes = slices.Compact(read.names), read.deadLetters
		}
	}
}

// fieldsRead collects the fields that operators read of a stream's JSON values. A value that is
// stored counts as read whole, because a later pipeline may read more of it.
type fieldsRead struct {
	names []string
	whole bool
	// deadLetters is true if a rejected record needs all its fields. Only the chain of the sources can
	// decode them afterwards, so a value that may leave that chain counts as read whole.
	deadLetters bool
}

// add adds the fields of an expression, which may be nil.
func (f *fieldsRead) add(p *expression.Program) {
	if p == nil {
		return
	}
	for _, input := range p.Inputs() {
		if name, isField := expression.FieldOf(input); isField {
			f.names = append(f.names, name)
		}
		f.whole = f.whole || input == dag.WholeValue
	}
}

func (f *fieldsRead) stream(g *dag.Graph, name string) {
	f.whole = f.whole || isWritten(g, name)
	for i := range g.Operators {
		o := &g.Operators[i]
		if f.whole || !slices.Contains(o.Inputs(), name) {
			continue
		}
		passes := o.Compiled.PassesValues
		stores := !o.Branch && !o.Compiled.OnlyExpressions || o.Sides != nil || o.Order != nil || passes && o.Rows != nil
		f.whole = stores || f.deadLetters && (o.Keyed || o.Compiled.Async || len(o.From) > 1)
		if o.Key != nil {
			f.add(o.Key.Program)
		}
		for _, e := range o.Expressions {
			f.add(e.Program)
		}
		if passes {
			f.stream(g, o.Name)
		}
	}
}
