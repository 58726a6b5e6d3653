package topology

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/decode"
	"github.com/weirstream/weir/topology/internal/schemas"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

// sourceDecoding compiles the schemas, the key format and the envelope of a source. It reports
// whether the fields of the source are known.
func (c *compilation) sourceDecoding(path string, s SourceSpec, node *SourceNode) (ok bool) {
	spec, faults := decode.Spec{Topic: s.Topic, Format: s.Format, Args: verb.Arg{Path: path, Items: s.Decoding}}, len(c.faults)
	for _, column := range node.Shape.Fields.Columns {
		if column.Type == row.Decimal {
			spec.Decimals = append(spec.Decimals, column.Name)
		}
	}
	if node.decoding = decode.Compile(c.schemas, spec); node.decoding.DecodesKeys() {
		node.Shape.Made = map[string]string{recordKey: node.decoding.KeyMeans()}
	}
	if node.decoding.DecodesValues() && schemas.IsFormat(s.Format) {
		if node.decoding.ValueType == nil {
			node.Shape.Fields = row.Schema{} // beside the declared fields there are unknown ones
		}
		schemas.Declare(&node.Shape, node.decoding.ValueType)
	}
	return len(c.faults) == faults
}

// format names the format of the values in the topic.
func (s *SourceNode) format() string {
	if s.decoding.DecodesValues() {
		return s.decoding.Format()
	}
	return s.Shape.Format.String()
}

// skipUnreadFields lets each source with a schema decode only the fields that are read.
func (c *compilation) skipUnreadFields() {
	for _, s := range c.graph.Sources {
		if !s.decoding.CanSkip() || s.rows != nil {
			continue
		}
		read := fieldsRead{names: []string{}, deadLetters: c.keepsDeadLetters()}
		read.add(s.extraction.program)
		if read.stream(c.graph, s.Name); !read.whole {
			slices.Sort(read.names)
			s.decoding.Fields, s.decoding.Completes = slices.Compact(read.names), read.deadLetters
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
		f.whole = f.whole || input == wholeValue
	}
}

func (f *fieldsRead) stream(g *Graph, name string) {
	f.whole = f.whole || g.isWritten(name)
	for i := range g.Operators {
		o := &g.Operators[i]
		if f.whole || !slices.Contains(o.inputs(), name) {
			continue
		}
		passes := o.compiled.PassesValues
		stores := !o.isBranch && !o.compiled.OnlyExpressions || o.sides != nil || o.order != nil || passes && o.rows != nil
		f.whole = stores || f.deadLetters && (o.Keyed || o.compiled.Async || len(o.From) > 1)
		if o.Key != nil {
			f.add(o.Key.program)
		}
		for _, e := range o.expressions {
			f.add(e.program)
		}
		if passes {
			f.stream(g, o.Name)
		}
	}
}

// decodeStep leads the stream of a source through its decoder.
func (p *planner) decodeStep(node *SourceNode, s *stream) *stream {
	d := node.decoding
	build := func(ctx OperatorContext) (Operator, error) {
		return d.New(ctx.Reject, ctx.Wake)
	}
	s = p.append(s, Step{
		Name: node.Name + stepname.Decode, Role: RoleDecode, Does: d.Does(), Gated: d.HasSchema(), New: build,
	})
	if d.Fields != nil {
		s.partial = " with the fields [" + strings.Join(d.Fields, " ") + "] of " + node.Name
	}
	return s
}
