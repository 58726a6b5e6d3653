package check

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

// keyPartTypes returns the type of the part that each of several key columns takes, or nil where it
// is unknown. It reports a key with another number of parts, because no record could be written.
func keyPartTypes(c *verb.Compiler, key verb.Arg, g *dag.Graph, sink *dag.SinkNode) []*schema.Type {
	common := make([]*schema.Type, len(key.Items))
	if len(common) < 2 {
		return common
	}
	for i, from := range sink.From {
		in := &sink.Inputs[i]
		switch parts := g.Stream(from).Lineage.KeyPartsAfter(in.Key, in.Shape.Types); {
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
func declaresFields(g *dag.Graph, stream *dag.Lineage, known []schema.Field) bool {
	unknown := func(c row.Column) bool { return indexOfField(known, c.Name) < 0 }
	return !stream.Edited && !slices.ContainsFunc(stream.Sources, func(name string) bool {
		s := g.Source(name)
		return s.Decoding.HasSchema() || len(s.Shape.Fields.Columns) == 0 || slices.ContainsFunc(s.Shape.Fields.Columns, unknown)
	})
}

// computesTextKeys reports whether the pipeline has set the keys of all records of a sink to strings.
func computesTextKeys(g *dag.Graph, sink *dag.SinkNode) bool {
	for i, from := range sink.From {
		in := &sink.Inputs[i]
		computed := in.Key != nil || g.Stream(from).Lineage.Rekeyed
		if !computed || orAny(sinkKeyType(g, in, sink.From[i:i+1])).Kind != schema.String {
			return false
		}
	}
	return true
}
