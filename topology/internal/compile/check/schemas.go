package check

import (
	"context"
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/written"
	"github.com/weirstream/weir/topology/internal/connect/schemas"
	"github.com/weirstream/weir/topology/verb"
)

// Compiling only reads from a schema registry, so that validating a pipeline changes nothing there.
// Registering the schemas of the sinks is therefore a call of its own. It also covers the graphs of
// dag.OtherOrders, such as those with reordered joins, because the job may run any of them.

// RegisterSchemas registers the schemas of the sinks. The faults are mistakes in the pipeline. The
// error has another cause, such as an unreachable registry.
func RegisterSchemas(ctx context.Context, g *dag.Graph) ([]written.Fault, error) {
	var c compilation
	resolver := &schemas.Resolver{Errorf: c.errorf}
	// A sink with a schema for each of its topics appears once for each topic. Register reports
	// mistakes through Errorf, and other failures in resolver.Err.
	for _, s := range g.SinksBySubject() {
		s.Encoding.Register(ctx, resolver)
	}
	for _, other := range dag.OtherOrders(g) {
		if c.faults == nil && resolver.Err == nil {
			c.faults, resolver.Err = RegisterSchemas(ctx, other)
		}
	}
	return c.faults, resolver.Err
}

// errorf records a fault at the path of a, unless that path has one already.
func (c *compilation) errorf(a verb.Arg, message string, values ...any) {
	if !slices.ContainsFunc(c.faults, func(f written.Fault) bool { return f.Path == a.Path }) {
		c.fault(a.Path, message, values...)
	}
}
