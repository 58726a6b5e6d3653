package topology

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/dag"
)

// RefusesTombstones reports whether g treats a tombstone as a record error, because the key of a
// destination comes from fields.
func RefusesTombstones(g *Graph) bool {
	ofInput := func(in dag.SinkInput) bool { return in.Key != nil && in.Key.Deletes }
	ofSink := func(k dag.SinkNode) bool { return slices.ContainsFunc(k.Inputs, ofInput) }
	ofOperator := func(o dag.OperatorNode) bool { return o.Key != nil && o.Key.Deletes }
	inner := g.inner()
	return slices.ContainsFunc(inner.Sinks, ofSink) || slices.ContainsFunc(inner.Operators, ofOperator)
}
