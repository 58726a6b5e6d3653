package sidecar

import (
	"context"

	"github.com/weirstream/weir/sidecar/internal/deliver"
)

// deliverLast writes the results of the final checkpoint to the databases. The job may never start again in this
// Kafka cluster.
func (a *attempt) deliverLast(ctx context.Context) {
	s := a.settings
	ctx, cancel := context.WithTimeout(ctx, s.Timeouts.Shutdown/5)
	defer cancel()

	group := deliver.NewGroup(s, a.catalog, nil, deliver.Partitions(s.Graph, a.Partitions, a.Widths), 1, []int{0})
	if err := group.CompleteTables(ctx, a.kafka); err != nil {
		s.Logger.Warn("a database may lack the last results until the job runs again in this Kafka cluster", "error", err)
	}
}
