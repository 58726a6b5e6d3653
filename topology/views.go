package topology

import (
	"github.com/weirstream/weir/internal/contracts/viewdef"
	"github.com/weirstream/weir/topology/internal/compile/views"
	"github.com/weirstream/weir/topology/verb"
)

// A view is an upsert topic of the job that it serves over HTTP as a table: the last record of each
// key is a row. The key view of a sink adds settings such as indexes.

// ViewProperty describes the key view of a sink. SinkSpec.View holds its value.
func ViewProperty() verb.Property { return views.Property() }

// ViewsOf describes the upsert topics of g, in the order of its sinks. The decoders of formats with
// schemas need a graph that has loaded them.
func ViewsOf(g *Graph) []viewdef.View { return views.Of(g.inner()) }
