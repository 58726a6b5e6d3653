package sidecar

import (
	"context"
	"fmt"
	"slices"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/remote/postgres"
	"github.com/weirstream/weir/sidecar/internal/deliver"
	"github.com/weirstream/weir/topology"
)

type (
	// RedriveOptions controls RedriveRejects.
	RedriveOptions = postgres.RedriveOptions
	// RedriveReport counts the rejected records by what RedriveRejects has done with them.
	RedriveReport = postgres.RedriveReport
)

// RedriveRejects writes the records in the table of rejects of a PostgreSQL sink to the sink's
// table. The schemas of c must be loaded. The job may be running. The report is valid also beside
// an error.
func RedriveRejects(ctx context.Context, c *config.Config, sink string, o RedriveOptions) (RedriveReport, error) {
	sinks := c.Graph.ReadingBack()
	i := slices.IndexFunc(sinks, func(s *topology.SinkNode) bool { return s.Name == sink })
	if i < 0 || sinks[i].Postgres == nil || sinks[i].Postgres.Rejects.Table == "" {
		return RedriveReport{}, fmt.Errorf("%q is not a sink with postgres.rejects", sink)
	}

	client, err := scan.Open(ctx, Connection(c))
	if err != nil {
		return RedriveReport{}, err
	}
	defer client.Close()

	return deliver.Redrive(ctx, client, sinks[i], o)
}
