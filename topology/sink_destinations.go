package topology

import (
	"github.com/weirstream/weir/internal/remote/custom"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/verb"
)

// FilesProperty describes the key files of a sink. SinkSpec.Files holds its value.
func FilesProperty() verb.Property { return dag.FilesProperty() }

// DestinationProperty describes the key destination of a sink. SinkSpec.Destination holds its value.
func DestinationProperty() verb.Property { return dag.DestinationProperty() }

// WithDestinations returns a registry that also has the given destinations. Programs call
// weir.WithDestination instead.
func (r *Registry) WithDestinations(kinds ...custom.Kind) (*Registry, error) {
	registry, err := r.inner().WithDestinations(kinds...)
	return (*Registry)(registry), err
}
