package topology

import (
	"github.com/weirstream/weir/internal/formats/viewdef"
	"github.com/weirstream/weir/topology/internal/compile/views"
	"github.com/weirstream/weir/topology/verb"
)

// ViewProperty describes the key of a sink whose value is SinkSpec.View.
func ViewProperty() verb.Property { return views.Property() }

// ViewsOf describes the upsert topics of g, in the order of its sinks. The decoders of formats with
// schemas need a graph that has loaded them. ViewsOf is for Weir's own packages.
func ViewsOf(g *Graph) []viewdef.View { return views.Of(g.inner()) }
