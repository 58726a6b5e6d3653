package upgrade

import (
	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/sidecar/internal/deliver"
	"github.com/weirstream/weir/topology"
)

// OpenDestination returns the destination of a sink as an instance has it, without any I/O. j.Catalog
// must be open. The caller closes the result.
func (j *Job) OpenDestination(sink *topology.SinkNode) destination.Destination {
	return deliver.Open(&j.Settings, j.Catalog, sink)
}
