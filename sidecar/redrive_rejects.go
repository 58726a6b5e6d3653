package sidecar

import (
	"context"

	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/remote/postgres"
	"github.com/weirstream/weir/sidecar/internal/deliver"
	"github.com/weirstream/weir/topology"
)

// RedriveRejects writes the records in the table of rejects of a PostgreSQL sink to the sink's
// table, for weir dlq redrive. The job may be running. The report is valid also beside an error.
func RedriveRejects(
	ctx context.Context, client *scan.Client, sink *topology.SinkNode, o postgres.RedriveOptions,
) (postgres.RedriveReport, error) {
	return deliver.Redrive(ctx, client, sink, o)
}
