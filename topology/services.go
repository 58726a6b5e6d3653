package topology

import (
	"context"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/destinations/service"
	"github.com/weirstream/weir/topology/internal/verbs/lookup"
)

// Service describes an external server to which an operator or a sink sends records.
type Service struct {
	// Name is the name of the operator, or the name of the sink followed by ".deliver".
	Name string
	// Call is true for the service of an operator, whose replies checkpoint barriers wait for. It is
	// false for the service of a sink, which does not delay barriers.
	Call bool
	// API is true for a lookup in an HTTP API. Unlike a query of a database, its requests may cost
	// money or have an effect.
	API bool
	// Probe returns an error if the service is unreachable. It sends no records.
	Probe func(context.Context) error
}

// Services returns the services of the operators and sinks.
func (g *Graph) Services() (services []Service) {
	inner := g.inner()
	for i := range inner.Operators {
		// An operator with several outputs has an extra node (Branch) for each additional one. Those
		// nodes are skipped, so that the operator's service is listed once.
		if o := &inner.Operators[i]; o.Compiled.Probe != nil && !o.Branch {
			services = append(services, Service{Name: o.Name, Call: true, API: asksAPI(o), Probe: o.Compiled.Probe})
		}
	}
	for _, s := range inner.Sinks {
		// A sink's service need not accept a request without records, so the probe only tests that it
		// can be reached.
		if to, ok := s.Destination.(service.Compiled); ok {
			services = append(services, Service{Name: s.Name + stepname.Deliver, Probe: to.Reach})
		}
	}
	return services
}

func asksAPI(o *OperatorNode) bool { return o.Spec != nil && lookup.AsksAPI(o.Spec.Args) }

// Databases returns the databases of the lookups and the sinks.
func (g *Graph) Databases() (databases []Service) {
	inner := g.inner()
	for i := range inner.Operators {
		if o := &inner.Operators[i]; o.Verb == lookup.Name && o.Compiled.Probe != nil && !o.Branch && !asksAPI(o) {
			databases = append(databases, Service{Name: o.Name, Call: true, Probe: o.Compiled.Probe})
		}
	}
	for i := range g.Sinks {
		if to := DestinationOf(&g.Sinks[i]); to.Table != nil && to.Probe != nil {
			databases = append(databases, Service{Name: g.Sinks[i].Name, Probe: to.Probe})
		}
	}
	return databases
}
