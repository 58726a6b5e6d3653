package dag

import (
	"github.com/weirstream/weir/internal/remote/service"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/runtime/endpoint"
	"github.com/weirstream/weir/topology/verb"
)

// DeliverProperty describes the key deliver of a sink. SinkSpec.Deliver holds its value.
func DeliverProperty() verb.Property {
	return verb.Property{
		Name: "deliver", Form: verb.Section,
		Doc: "Posts each committed record of the topic to a service, at least once and in order per partition.",
		Keys: append(endpoint.Properties(),
			verb.Property{Name: "batch", Doc: "Most records in one call, from 1 to 10000; 500 by default."}),
	}
}

// Delivery tells where the records of a sink's topic are posted.
type Delivery struct {
	Endpoint service.Endpoint
	// Batch is the greatest number of records in one call.
	Batch int
	// Format is that of the values in the topic.
	Format format.Format
}
