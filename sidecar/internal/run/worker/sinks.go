package worker

import (
	"context"
	"fmt"

	"github.com/weirstream/weir/sidecar/internal/deliver"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/topology"
)

// graph returns the graph of the plan.
func (dep *Deployment) graph() *topology.Graph {
	return topology.GraphWith(dep.env.Settings.Graph, dep.deploy.Features)
}

// registerSchemas registers the schemas of a job that keeps its timestamps in milliseconds. A new
// sink of such a job needs that. The start of the instance has registered only the schemas with all
// digits.
func (dep *Deployment) registerSchemas(ctx context.Context) error {
	if dep.deploy.Features[topology.FeatureMillis] == nil {
		return nil
	}

	faults, err := dep.graph().RegisterSchemas(ctx)
	if len(faults) > 0 {
		return &failure.PlanError{Cause: fmt.Errorf("%s: %s", faults[0].Path, faults[0].Message)}
	}
	return err
}

// buildDeliveries prepares the readers that pass the sinks' topics on to services, databases and
// files.
func (dep *Deployment) buildDeliveries() {
	s, d := *dep.env.Settings, dep.deploy
	s.Graph = dep.graph()
	delivered := deliver.Partitions(s.Graph, d.Partitions, d.Widths)
	if dep.env.Bystander != nil { // it has no cursors either
		delivered = nil
	}
	dep.deliveries = deliver.NewGroup(&s, dep.env.Catalog, d.Cursors, delivered, d.Subtasks, dep.local)
	dep.deliveries.SetRestored(d.Checkpoint)
}
