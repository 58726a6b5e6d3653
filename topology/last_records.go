package topology

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/dag"
)

// NeedsOnlyLastRecords reports whether the final results that a stream leads to depend only on its
// last record of each key. That is so if it reaches only upsert topics and tables, with its keys
// unchanged.
func NeedsOnlyLastRecords(g *Graph, stream string) bool {
	return needsOnlyLastRecords(g.inner(), stream)
}

func needsOnlyLastRecords(g *dag.Graph, stream string) bool {
	for i := range g.Sinks {
		k := &g.Sinks[i]
		if at := slices.Index(k.From, stream); at >= 0 && (k.Inputs[at].Key != nil || !upsertsByKafkaKey(g, k)) {
			return false
		}
	}
	for i := range g.Operators {
		o := &g.Operators[i]
		if !slices.Contains(o.Inputs(), stream) {
			continue
		}
		// After a filter, an earlier record can be the last of its key. A reader for which records can
		// be late, such as a temporal join, needs each version of a row.
		if o.Op != dag.Project || o.Key != nil || o.Demand.Lateness || o.Rows == nil && !needsOnlyLastRecords(g, o.Name) {
			return false
		}
	}
	return true
}

// upsertsByKafkaKey reports whether each record of k replaces the previous one with its Kafka key. A
// destination may take its key from columns, in which two such records can differ.
func upsertsByKafkaKey(g *dag.Graph, k *dag.SinkNode) bool {
	return k.Destination == nil && k.Route == nil && g.WritesRows(k)
}
