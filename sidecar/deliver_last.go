package sidecar

import (
	"context"

	"github.com/weirstream/weir/sidecar/internal/deliver"
)

// deliverLast writes the results of the final checkpoint to the databases of the sinks, during a
// graceful shutdown. A later start would deliver them too, but the job may never start again in
// this Kafka cluster. It takes at most a fifth of the shutdown timeout, and a failure is only
// logged.
func (a *attempt) deliverLast(ctx context.Context) {
	s := a.settings
	ctx, cancel := context.WithTimeout(ctx, s.Timeouts.Shutdown/5)
	defer cancel()

	// The group is that of a job with one subtask, so this instance delivers all partitions.
	group := deliver.NewGroup(s, a.catalog, nil, deliver.Partitions(s.Graph, a.Partitions, a.Widths), 1, []int{0})
	group.SetCuts(a.coordinator.Status().Last.Checkpoint, a.cuts.Committed())
	if err := group.CompleteTables(ctx, a.kafka); err != nil {
		s.Logger.Warn("a database may lack the last results until the job runs again in this Kafka cluster", "error", err)
	}
}
