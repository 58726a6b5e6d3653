package check

import "github.com/weirstream/weir/topology/internal/compile/dag"

// A tombstone has no fields. If a step takes the key of a stream from a field, the tombstone gets no
// key, and its row would stay in the database. Such a tombstone is a record error, unless the pipeline
// drops it on purpose.

// requireKeysOfDeletes marks the key changes through which the tombstones of a stream reach a sink
// whose destination deletes rows.
func requireKeysOfDeletes(g *dag.Graph, sink *dag.SinkNode) {
	for i, in := range sink.Inputs {
		if !in.Shape.Table && i < len(sink.From) {
			markDeletingKey(in.Key)
			markDeletingKeysOf(g, sink.From[i])
		}
	}
}

// markDeletingKeysOf marks the keys of the operators that pass tombstones on to a stream. It stops at
// a table, which knows its old rows, and at a filter on the value, which drops tombstones.
func markDeletingKeysOf(g *dag.Graph, stream string) {
	o := g.Operator(stream)
	if o == nil || o.In.Table || !o.PassesTombstones() || o.Compiled.Traits.Filters && o.Scope.ReadsValue() {
		return
	}
	markDeletingKey(o.Key)
	for _, from := range o.From {
		markDeletingKeysOf(g, from)
	}
}

func markDeletingKey(key *dag.KeyChange) {
	if key != nil && key.Scope.ReadsValue() {
		key.Deletes = true
	}
}
