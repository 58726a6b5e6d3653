package check

import (
	"reflect"
	"slices"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/destinations/kind"
	"github.com/weirstream/weir/topology/row"
)

// A destination reads a sink's topic back, and needs the types of what it will find there. A
// Parquet file, for example, needs a type for each column. Destinations cannot import the compiler,
// so this file sums a sink up as a kind.Sink.
//
// For map: {id: id, placed: at} over an Avro source, the summary may say that id is an integer and
// placed a timestamp. Such rows have no other fields. JSON that is passed on unchanged may have
// fields that the compiler does not know. Its values are then called open.

// describeSink returns what a destination may know of a sink. valid is true if the sink has compiled.
func (c *compilation) describeSink(sink *dag.SinkNode, valid bool) *kind.Sink {
	s := &kind.Sink{Name: sink.Name, Topic: sink.Topic, FormatName: sink.FormatName(), Encoding: sink.Encoding}
	s.KeysDelete = func() { requireKeysOfDeletes(c.graph, sink) }

	for i, in := range sink.Inputs {
		input := kind.Input{Rekeyed: in.Key != nil, Shape: in.Shape, Format: in.Format}
		if valid {
			input.From = sink.From[i]
			// KeyParts has a type for each part of a key such as [shop, day].
			input.KeyParts = c.graph.Stream(input.From).Lineage.KeyPartsAfter(in.Key, in.Shape.Types)
		}
		s.Inputs = append(s.Inputs, input)
	}

	if valid {
		s.Types = c.readBackTypes(sink)
	}
	return s
}

// readBackTypes returns the types of the keys and the fields that a reader of the sink's topic
// gets.
func (c *compilation) readBackTypes(sink *dag.SinkNode) *kind.Types {
	var keys []*schema.Type
	for i := range sink.From {
		keys = append(keys, sinkKeyType(c.graph, &sink.Inputs[i], sink.From[i:i+1]))
	}

	lineage := c.graph.Merged(sink.From)
	fields, open := c.readBackFields(sink)
	return &kind.Types{
		Key: kind.OrAny(commonType(keys)), TextKey: computesTextKeys(c.graph, sink), Fields: fields, Open: open,
		UsesSchemas: c.graph.UsesSchemas() || sink.Encoding.HasSchema(),
		Declared:    func(known []schema.Field) bool { return declaresFields(c.graph, lineage, known) },
	}
}

// readBackFields returns the known fields of the values in a sink's topic. open is true if a value
// may have others.
func (c *compilation) readBackFields(sink *dag.SinkNode) (fields []schema.Field, open bool) {
	for i := range sink.From {
		in, from := &sink.Inputs[i], sink.From[i:i+1]
		open = open || in.Shape.Format != format.Row
		value := sinkValueType(c.graph, in, from)
		for _, f := range value.Fields {
			if at := kind.IndexOfField(fields, f.Name); at < 0 {
				fields = append(fields, f)
			} else if !reflect.DeepEqual(fields[at].Type, f.Type) {
				// Two inputs disagree, so the field may have any type.
				fields[at].Type = &schema.Type{}
			}
		}
	}
	// If the sink encodes its values with a schema, that schema decides which fields a reader gets.
	if _, w := sink.Encoding.Writers(); w != nil && len(w.Type().Fields) > 0 {
		fields = decodedType(w.Type(), &schema.Type{Kind: schema.Record, Fields: fields}).Fields
	}
	return fields, open
}

// decodedType returns the type that a reader of the topic gets for a value. The parameter stream is
// the value's type in the job, and written is its type in the sink's schema. The result is usually
// the schema's type. It is the job's type if the schema's only stands in for it, as a Protobuf
// string does for a decimal.
func decodedType(written, stream *schema.Type) *schema.Type {
	if written == nil || stream == nil {
		return written
	}
	asText := []schema.Kind{
		schema.Decimal, schema.Bytes, schema.UUID, schema.Timestamp, schema.LocalTimestamp, schema.Date, schema.Time,
	}
	switch {
	case written.Kind == schema.Any,
		written.Kind == schema.String && slices.Contains(asText, stream.Kind),
		written.Kind == schema.Float && stream.Kind == schema.Decimal,
		written.Kind == schema.Timestamp && stream.Kind == schema.Timestamp:
		return stream
	}
	// Apply the same rule to the fields of a record and to the elements of a list.
	return kind.MapChildren(written, stream, decodedType)
}

// declaresFields reports whether a stream has the unchanged values of sources that declare their
// fields, all of which are in known. A schema does not count, because it can gain fields in a run.
func declaresFields(g *dag.Graph, stream *dag.Lineage, known []schema.Field) bool {
	unknown := func(c row.Column) bool { return kind.IndexOfField(known, c.Name) < 0 }
	return !stream.Edited && !slices.ContainsFunc(stream.Sources, func(name string) bool {
		s := g.Source(name)
		return s.Decoding.HasSchema() || len(s.Shape.Fields.Columns) == 0 ||
			slices.ContainsFunc(s.Shape.Fields.Columns, unknown)
	})
}

// computesTextKeys reports whether the pipeline has set the keys of all records of a sink to strings.
func computesTextKeys(g *dag.Graph, sink *dag.SinkNode) bool {
	for i, from := range sink.From {
		in := &sink.Inputs[i]
		computed := in.Key != nil || g.Stream(from).Lineage.Rekeyed
		if !computed || kind.OrAny(sinkKeyType(g, in, sink.From[i:i+1])).Kind != schema.String {
			return false
		}
	}
	return true
}
