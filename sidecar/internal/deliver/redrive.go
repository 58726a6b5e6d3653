package deliver

import (
	"context"
	"log/slog"

	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/internal/remote/destination/sqltable"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// Redrive tries again to write the records that the database of a sink has refused, and that were
// therefore set aside in its table of rejects. The sink's destination must be a database table.
func Redrive(
	ctx context.Context, client *scan.Client, sink *topology.SinkNode, o sqltable.RedriveOptions,
) (sqltable.RedriveReport, error) {
	log, err := newTopicLog(ctx, client, sink)
	if err != nil {
		return sqltable.RedriveReport{}, err
	}

	to := topology.DestinationOf(sink).Open(destination.Env{Logger: slog.New(slog.DiscardHandler)})
	defer to.Close()

	return to.(sqltable.Redriver).Redrive(ctx, record.Position{Topic: log.topic.Name, TopicID: log.topic.ID}, log, o)
}
