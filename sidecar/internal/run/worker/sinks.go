package worker

import (
	"context"
	"fmt"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/deliver"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/topology"
)

// This file prepares the sinks of a Deployment: their schemas, and their deliveries.

// graph returns the pipeline in the form that the coordinator has chosen for this attempt. The form
// depends on the stored state; see topology.GraphWith.
func (dep *Deployment) graph() *topology.Graph {
	return topology.GraphWith(dep.env.Settings.Graph, dep.deploy.Features)
}

// registerSchemas registers the sinks' schemas if the job keeps only the milliseconds of its
// timestamps, as a job that began with plan version 0 does. At its start, the instance has
// registered only the schemas for timestamps with all digits. A sink that is added to such a job
// would otherwise have no registered schema for timestamps in milliseconds.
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
	// A process that replays beside the running job writes no outputs. It delivers nothing, and has
	// no cursors to start from.
	if dep.env.Bystander != nil {
		delivered = nil
	}
	dep.deliveries = deliver.NewGroup(&s, dep.env.Catalog, d.Cursors, delivered, d.Subtasks, dep.local)
	dep.deliveries.SetRestored(d.Checkpoint)
	dep.deliveries.OnLoss(dep.losses.ofSink)
	dep.deliveries.OnSplit(func(sink string, records int64) {
		dep.subtasks[dep.local[0]].Stats().Notices.Of(sink).Add(notice.WrittenInParts, records)
	})
}

// SetCuts implements Worker.
func (dep *Deployment) SetCuts(n record.CheckpointID, cuts []checkpoint.Cuts) {
	dep.deliveries.SetCuts(n, cuts)
}
