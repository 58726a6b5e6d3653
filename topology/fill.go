package topology

import (
	"github.com/weirstream/weir/internal/remote/fill"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/connect/fillkeys"
	"github.com/weirstream/weir/topology/verb"
)

// FillProperty describes the key of a source whose value is SourceSpec.Fill.
func FillProperty() verb.Property { return fillkeys.Property() }

// Fills returns, by topic, the rows that the job writes once before it reads them.
func (g *Graph) Fills() map[string]*fill.Input {
	fills := map[string]*fill.Input{}
	for i := range g.Sources {
		if s := dag.SourceOf(&g.Sources[i]); s.Fill != nil {
			fills[s.Topic] = s.Fill
		}
	}
	return fills
}
