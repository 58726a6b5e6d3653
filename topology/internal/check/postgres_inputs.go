package check

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/topology/internal/dag"
	"github.com/weirstream/weir/topology/internal/scalar"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

// sinkKeyParts returns the types of the parts of the keys that a sink gets from its input i. It
// returns nil if their number is unknown.
func sinkKeyParts(g *dag.Graph, sink *dag.SinkNode, i int) []*schema.Type {
	key, types, from := sink.Inputs[i].Key, sink.Inputs[i].Shape.Types, sink.From[i:i+1]
	for key == nil {
		if len(from) != 1 {
			return nil
		}
		o := g.Operator(from[0])
		if o == nil || o.Compiled.KeyMeans != "" || o.Sides != nil {
			return nil
		}
		key, types, from = o.Key, o.In.Types, o.From
	}
	e := key.Program.Scalar()
	if c, ok := e.Root.(scalar.Column); ok && c.Kind == scalar.Field && e.Type != row.Any {
		return []*schema.Type{key.Program.StaticType()}
	}
	return types.Elements(e.Root)
}

// keyPartTypes returns the type of the part that each of several key columns takes, or nil where it
// is unknown. It reports a key with another number of parts, because no record could be written.
func keyPartTypes(c *verb.Compiler, key verb.Arg, g *dag.Graph, sink *dag.SinkNode) []*schema.Type {
	common := make([]*schema.Type, len(key.Items))
	if len(common) < 2 {
		return common
	}
	for i, from := range sink.From {
		switch parts := sinkKeyParts(g, sink, i); {
		case parts == nil:
			clear(common)
		case len(parts) != len(common):
			c.Errorf(key, "has %d columns, but the key of %s has %d; set the sink's key to a list with a part for each column",
				len(common), from, len(parts))
		case i == 0:
			common = parts
		default:
			for n := range common {
				common[n] = scalar.Either(common[n], parts[n])
			}
		}
	}
	return common
}

// declaresFields reports whether a stream has the unchanged values of sources that declare their
// fields, all of which are in known. A schema does not count, because it can gain fields in a run.
func declaresFields(g *dag.Graph, stream string, known []schema.Field) bool {
	if o := g.Operator(stream); o != nil {
		return o.Compiled.PassesValues && o.Sides == nil &&
			!slices.ContainsFunc(o.From, func(from string) bool { return !declaresFields(g, from, known) })
	}
	s := g.Source(stream)
	return !s.Decoding.HasSchema() && len(s.Shape.Fields.Columns) > 0 &&
		!slices.ContainsFunc(s.Shape.Fields.Columns, func(c row.Column) bool { return indexOfField(known, c.Name) < 0 })
}
