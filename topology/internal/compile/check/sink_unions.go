package check

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/serde"
	"github.com/weirstream/weir/sql/sqlcolumns"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/steps"
	"github.com/weirstream/weir/topology/internal/connect/schemas"
)

// The JSON of an Avro union does not tell its branch. So for a field that a job only copies, the
// source passes the branch on in a header. This file tells a sink which of its fields are such copies.

// keepBranches connects the unions in the loaded schemas of a sink with its sources. value is the
// type of the sink's values.
func (c *compilation) keepBranches(k *dag.SinkNode, value *schema.Type) {
	if !k.Encoding.HasSchema() {
		return
	}
	from, sources := c.graph.Merged(k.From), c.avroSourcesOf(k.From)
	in := serde.Inputs{
		Type: c.writtenRows(k, value), Sources: sources, Origins: c.avroOrigins(k.From),
		IsEdited: from.Edited, IsComputed: from.Computed, IsPadded: from.Computed && c.graph.SQLRules > 0,
		IsTable: len(from.Tables) > 0,
	}
	if w := k.Encoding.KeepBranches(c.schemas, in); w != nil {
		for name := range sources {
			c.graph.Source(name).Decoding.TraceFor(name, w)
		}
	}
}

// avroSourcesOf returns the readers of the Avro sources upstream of streams, by name.
func (c *compilation) avroSourcesOf(streams []string) map[string]*serde.Reader {
	readers := map[string]*serde.Reader{}
	all := slices.Clone(streams)
	for i := 0; i < len(all); i++ {
		if o := c.graph.Operator(all[i]); o != nil {
			all = dag.Union(all, o.Inputs())
		} else if r := c.graph.Source(all[i]).Decoding.AvroValues(); r != nil {
			readers[all[i]] = r
		}
	}
	return readers
}

// avroOrigins returns serde.Inputs.Origins for streams.
func (c *compilation) avroOrigins(streams []string) func(path []string) map[string][]string {
	return func(path []string) map[string][]string {
		origins := steps.CopiedFrom(c.graph, streams, path)
		for source := range origins {
			if c.graph.Source(source).Decoding.AvroValues() == nil {
				delete(origins, source)
			}
		}
		return origins
	}
}

// withCopiedUnions returns value, the type of a sink's values, without a type for each string that
// is a copy of a union of unlike types. SQL reads such a union as a STRING, and the sink writes it
// with its former type.
func (c *compilation) withCopiedUnions(k *dag.SinkNode, value *schema.Type) *schema.Type {
	if !k.Encoding.NamesAvroSchema() {
		return value
	}
	t, origins := *value, c.avroOrigins(k.From)
	t.Fields = slices.Clone(t.Fields)
	for i, f := range t.Fields {
		for source, path := range origins([]string{f.Name}) {
			was := schemas.At(c.graph.Source(source).Decoding.ValueType, strings.Join(path, "."))
			if f.Type.Kind == schema.String && was != nil && was.Kind == schema.Any {
				t.Fields[i].Type = was
			}
		}
	}
	return &t
}

// writtenRows returns value with the members of each column that SQL computes as a nested type. The
// type of a stream lacks those.
func (c *compilation) writtenRows(k *dag.SinkNode, value *schema.Type) *schema.Type {
	o := c.graph.Operator(k.From[0])
	for o != nil && o.Compiled.PassesValues {
		o = c.graph.Operator(o.From[0])
	}
	if o == nil {
		return value
	}

	t := *value
	t.Fields = slices.Clone(t.Fields)
	for _, out := range o.Outputs {
		i := slices.IndexFunc(t.Fields, func(f schema.Field) bool { return f.Name == out.Name })
		if i < 0 || len(out.Programs) != 1 {
			continue
		}
		if e := steps.ComputedBy(out.Programs[0]); e != nil && e.Type.Members() != nil {
			t.Fields[i].Type = sqlcolumns.SchemaType(e.Type)
		}
	}
	return &t
}
