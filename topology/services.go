package topology

import (
	"context"

	"github.com/weirstream/weir/internal/formats/stepname"
)

// Service is a service that a pipeline sends records to.
type Service struct {
	// Name is that of the operator, or SINK.deliver.
	Name string
	// Call is true if barriers wait for the service's replies, and false for a sink's service.
	Call bool
	// Probe returns an error if the service is unreachable. It sends no records.
	Probe func(context.Context) error
}

// Services returns the services of the operators and sinks.
func (g *Graph) Services() (services []Service) {
	inner := g.inner()
	for i := range inner.Operators {
		// A further output of an operator (Branch) has a node of its own, but is no second service.
		if o := &inner.Operators[i]; o.Compiled.Probe != nil && !o.Branch {
			services = append(services, Service{Name: o.Name, Call: true, Probe: o.Compiled.Probe})
		}
	}
	for _, s := range inner.Sinks {
		// A sink's service need not accept a request without records, so the probe only tests that it
		// can be reached.
		if s.Deliver != nil {
			services = append(services, Service{Name: s.Name + stepname.Deliver, Probe: s.Deliver.Endpoint.Reach})
		}
	}
	return services
}
