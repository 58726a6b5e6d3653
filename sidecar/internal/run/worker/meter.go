package worker

import (
	"context"

	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/sidecar/internal/monitor/load"
)

// runMeter measures the load of the subtasks until ctx ends. It returns nil.
func (dep *Deployment) runMeter(ctx context.Context) error {
	var subtasks []load.Subtask
	for _, i := range dep.local {
		t := dep.subtasks[i]
		subtasks = append(subtasks, load.Subtask{Index: i, Steps: t.Stats().Steps, Probe: t.Probe()})
	}
	meter := load.NewMeter(dep.env.Settings.Graph, dep.plan, subtasks, dep.traffic)
	dep.meter.Store(meter)
	meter.Run(ctx)
	return nil
}

// traffic returns the number of records read by source, and the number written by topic.
func (dep *Deployment) traffic() load.Traffic {
	t := load.Traffic{Read: map[string]int64{}, Written: map[string]int64{}}
	for _, p := range dep.consumer.Status() {
		t.Read[subscription.SourceOf(p.Source)] += p.Records
	}
	for i, o := range dep.plan.Outputs {
		t.Written[o.Topic], _ = dep.writer.Written(i)
	}
	return t
}
