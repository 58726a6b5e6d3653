package topology

import (
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/verb"
)

// PostgresProperty describes the key postgres of a sink. SinkSpec.Postgres holds its value.
func PostgresProperty() verb.Property { return dag.PostgresProperty() }

// ReadingBack returns the sinks that read their topic back for a destination. No two of
// them have the same topic.
func (g *Graph) ReadingBack() (sinks []*SinkNode) {
	for _, s := range g.inner().ReadingBack() {
		sinks = append(sinks, &s.SinkView)
	}
	return sinks
}
