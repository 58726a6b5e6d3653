package check

import (
	"reflect"
	"slices"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/remote/custom"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/runtime/args"
	"github.com/weirstream/weir/topology/verb"
)

// beginDestination checks the keys of the section that p describes, and that neither the sink nor its
// topic has another destination. It returns the section with paths.
func (c *compilation) beginDestination(path string, given verb.Arg, p verb.Property, sink *dag.SinkNode) (*verb.Compiler, verb.Arg) {
	given.Path = path + "." + p.Name
	once := verbCompilation{compilation: c, firstFault: len(c.faults)}
	compiler := &verb.Compiler{Errorf: once.errorf}
	given = args.Check(compiler.Errorf, given, p.Keys)
	if other := dag.DestinationKey(sink); other != "" {
		compiler.Errorf(given, "a sink has one destination; move %s or %s to a second sink with its own topic", other, p.Name)
	}
	c.checkOnlyReader(compiler, given, sink)
	return compiler, given
}

// customTarget compiles the key destination of a sink. It returns nil without one.
func (c *compilation) customTarget(path string, given verb.Arg, sink *dag.SinkNode) *custom.Target {
	if !given.Given() {
		return nil
	}
	compiler, given := c.beginDestination(path, given, dag.DestinationProperty(), sink)
	t, name := &custom.Target{Options: map[string]string{}}, given.Get("name")
	for _, option := range given.Get("options").Items {
		t.Options[option.Name] = option.Text
	}
	var names []string
	for _, k := range c.graph.Verbs.Destinations() {
		if names = append(names, k.Name); k.Name == name.Text {
			t.Kind = k
		}
	}
	if names == nil {
		compiler.Errorf(name, "this program has no destinations; add one with weir.WithDestination")
	} else if t.Open == nil {
		compiler.Errorf(name, "%q is not a destination of this program%s", name.Text, args.OneOf(name.Text, names))
	}
	return t
}

// checkObjects reports an error unless the values of the sink's topic are read back as JSON.
func checkObjects(c *verb.Compiler, given verb.Arg, sink *dag.SinkNode) {
	if slices.ContainsFunc(sink.Inputs, func(in dag.SinkInput) bool { return in.Format != format.JSON }) {
		c.Errorf(given, "the sink writes %s values, expected JSON objects; name the fields with a map, and use format: json",
			sink.FormatName())
	}
}

func writesTable(sink *dag.SinkNode) bool {
	return slices.ContainsFunc(sink.Inputs, func(in dag.SinkInput) bool { return in.Shape.Table })
}

// readBackFields returns the known fields of the values in a sink's topic. open is true if a value
// may have others.
func (c *compilation) readBackFields(sink *dag.SinkNode) (fields []schema.Field, open bool) {
	for i := range sink.From {
		in, from := &sink.Inputs[i], sink.From[i:i+1]
		open = open || in.Shape.Format != format.Row
		value := sinkValueType(c.graph, in, from)
		for _, f := range value.Fields {
			if at := indexOfField(fields, f.Name); at < 0 {
				fields = append(fields, f)
			} else if !reflect.DeepEqual(fields[at].Type, f.Type) {
				fields[at].Type = &schema.Type{}
			}
		}
	}
	if _, w := sink.Encoding.Writers(); w != nil && len(w.Type().Fields) > 0 {
		fields = decodedType(w.Type(), &schema.Type{Kind: schema.Record, Fields: fields}).Fields
	}
	return fields, open
}

// decodedType returns the type of a stream's values after they have passed a schema. The stream's
// type stays where the format only lacks it, as Protobuf lacks decimals.
func decodedType(written, stream *schema.Type) *schema.Type {
	if written == nil || stream == nil {
		return written
	}
	asText := []schema.Kind{schema.Decimal, schema.Bytes, schema.UUID, schema.Timestamp, schema.LocalTimestamp, schema.Date, schema.Time}
	switch {
	case written.Kind == schema.Any,
		written.Kind == schema.String && slices.Contains(asText, stream.Kind),
		written.Kind == schema.Float && stream.Kind == schema.Decimal,
		written.Kind == schema.Timestamp && stream.Kind == schema.Timestamp:
		return stream
	}
	return mapChildren(written, stream, decodedType)
}

// mapChildren returns a copy of t in which f has replaced the element and the fields. f also gets the
// same child of other, or nil.
func mapChildren(t, other *schema.Type, f func(child, other *schema.Type) *schema.Type) *schema.Type {
	mapped := *t
	if t.Element != nil {
		mapped.Element = f(t.Element, other.Element)
	}
	mapped.Fields = slices.Clone(t.Fields)
	for i, field := range t.Fields {
		mapped.Fields[i].Type = f(field.Type, other.Field(field.Name))
	}
	return &mapped
}
