package check

import (
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/compile/dag"
)

// A tombstone has no fields. If a step takes the key of a stream from a field, the tombstone gets no
// key, and its row would stay in the database. Such a tombstone is a record error, unless the pipeline
// drops it on purpose.

// requireKeysOfDeletes marks the key changes through which the tombstones of a stream reach a sink
// whose destination deletes rows.
func requireKeysOfDeletes(g *dag.Graph, sink *dag.SinkNode) {
	seen := map[string]bool{}
	for i, in := range sink.Inputs {
		if !in.Shape.Table && i < len(sink.From) {
			markDeletingKey(in.Key, in.Shape)
			markDeletingKeysOf(g, sink.From[i], seen)
		}
	}
}

// markDeletingKeysOf marks the keys of the operators that pass tombstones on to a stream. It stops at
// a table, which knows its old rows, and at a filter that drops tombstones.
func markDeletingKeysOf(g *dag.Graph, stream string, seen map[string]bool) {
	o := g.Operator(stream)
	if o == nil || seen[stream] || o.In.Table || !o.PassesTombstones() || o.FiltersTombstones() {
		return
	}
	seen[stream] = true
	markDeletingKey(o.Key, o.In)
	for _, from := range o.From {
		markDeletingKeysOf(g, from, seen)
	}
}

func markDeletingKey(key *dag.KeyChange, in format.Shape) {
	if key != nil && key.NeedsValue(in) {
		key.Deletes = true
	}
}
