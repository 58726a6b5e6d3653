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

// Redrive writes the rejected records of a sink with a table of rejects again.
func Redrive(
	ctx context.Context, client *scan.Client, sink *topology.SinkNode, o sqltable.RedriveOptions,
) (sqltable.RedriveReport, error) {
	topic, err := client.Describe(ctx, sink.Topic)
	if err != nil {
		return sqltable.RedriveReport{}, err
	}

	to := topology.DestinationOf(sink).Open(destination.Env{Logger: slog.New(slog.DiscardHandler)})
	defer to.Close()

	log := &topicLog{client: client, topic: topic, decoder: schemasOf(sink.SchemaWriters()).newDecoder()}
	return to.(sqltable.Redriver).Redrive(ctx, record.Position{Topic: topic.Name, TopicID: topic.ID}, log, o)
}

// topicLog reads a sink's topic outside a job.
type topicLog struct {
	client  *scan.Client
	topic   *scan.Topic
	decoder *decoder
}

// Read implements sqltable.Log.
func (l *topicLog) Read(ctx context.Context, partition int32, from, to int64, visit func(*record.Record)) error {
	spans := scan.Only(partition, scan.Span{From: from, To: to})
	return l.client.Each(ctx, l.topic, spans, func(fetched *scan.Record) error {
		r := record.Record{Offset: fetched.Offset, Key: fetched.Key, Value: fetched.Value}
		for _, h := range fetched.Headers {
			r.Headers = append(r.Headers, record.Header{Key: []byte(h.Key), Value: h.Value})
		}

		decoded, err := l.decoder.decode(ctx, destination.Batch{Records: []record.Record{r}})
		if err == nil && len(decoded.Undecodable) == 0 {
			visit(&decoded.Records[0])
		}
		return err
	})
}
