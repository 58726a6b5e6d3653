package check

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/dag"
)

// A source decodes Avro or Protobuf to JSON, and a sink encodes that JSON again. For a job that
// only filters a topic, the detour must not change the records.

// connectCopies finds the sinks with a schema that copy the keys or the values of sources. The
// decoders of those sources then also pass on the details that JSON cannot hold.
func connectCopies(g *dag.Graph) {
	// A sink with a schema for each of its topics appears once for each topic.
	for _, k := range g.SinksBySubject() {
		connectCopy(g, k, false)
		// A sink with a key expression does not copy the keys of its sources.
		if !slices.ContainsFunc(k.Inputs, func(in dag.SinkInput) bool { return in.Key != nil }) {
			connectCopy(g, k, true)
		}
	}
}

// connectCopy passes the schema of the sink k to the decoders of the sources that feed it. That is
// the key schema if keys is true, and the value schema otherwise. It does nothing if an operator in
// between replaces those keys or values.
func connectCopy(g *dag.Graph, k *dag.SinkNode, keys bool) {
	// from is the lineage of the sink's inputs. Computed is true if an operator such as map has
	// replaced the values, and Rekeyed if one has replaced the keys.
	from := g.Merged(k.From)
	if !k.Encoding.HasSchema() || from.Computed || keys && from.Rekeyed {
		return
	}
	// w is the sink's schema. It is nil if there is none, or if Weir derives it from the fields.
	w := k.Encoding.Copy(keys)
	for _, s := range g.Sources {
		if w != nil && slices.Contains(from.Sources, s.Name) && s.Decoding != nil {
			s.Decoding.CopyTo(w, keys)
		}
	}
}
