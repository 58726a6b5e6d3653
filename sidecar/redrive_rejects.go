package sidecar

import (
	"context"
	"fmt"
	"slices"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/remote/destination/sqltable"
	"github.com/weirstream/weir/sidecar/internal/deliver"
	"github.com/weirstream/weir/topology"
)

// RedriveRejects tries again to write the records that the target table of a database sink has
// refused. The sink keeps those in a second table, the table of rejects. The schemas of c must be
// loaded. The job may be running. With an error, the report still counts the records that were
// handled before it.
func RedriveRejects(
	ctx context.Context, c *config.Config, sink string, o sqltable.RedriveOptions,
) (sqltable.RedriveReport, error) {
	sinks := c.Graph.ReadingBack()
	i := slices.IndexFunc(sinks, func(s *topology.SinkNode) bool { return s.Name == sink })
	if i < 0 || !topology.DestinationOf(sinks[i]).Table.HasRejects() {
		return sqltable.RedriveReport{}, fmt.Errorf("%q is not a sink with postgres.rejects or mysql.rejects", sink)
	}

	client, err := scan.Open(ctx, Connection(c))
	if err != nil {
		return sqltable.RedriveReport{}, err
	}
	defer client.Close()

	return deliver.Redrive(ctx, client, sinks[i], o)
}
