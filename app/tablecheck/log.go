package tablecheck

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/internal/remote/destination/decode"
	"github.com/weirstream/weir/internal/remote/destination/sqltable"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// topicLog is the topic of a sink. It implements sqltable.WholeLog.
type topicLog struct {
	client  *scan.Client
	topic   *scan.Topic
	decoder *decode.Decoder
}

func openLog(ctx context.Context, client *scan.Client, sink *topology.SinkNode) (*topicLog, error) {
	topic, err := client.Describe(ctx, sink.Topic)
	return &topicLog{client, topic, decode.SchemasOf(sink.SchemaWriters()).NewDecoder()}, err
}

// Spans implements sqltable.WholeLog.
func (l *topicLog) Spans(ctx context.Context) (spans []sqltable.Span, _ error) {
	now, err := l.client.Describe(ctx, l.topic.Name)
	if err != nil {
		return nil, err
	}
	if now.ID.Replaces(l.topic.ID) {
		return nil, fmt.Errorf("topic %s was deleted and created again during the comparison", now.Name)
	}

	for _, s := range now.Spans {
		spans = append(spans, sqltable.Span(s))
	}
	return spans, nil
}

// Read implements sqltable.WholeLog. A record that cannot be decoded is an error, because an
// earlier record of its key would otherwise pass for the last one.
func (l *topicLog) Read(ctx context.Context, partition int32, from, to int64, visit func(*record.Record)) error {
	for cursor := l.client.Cursor(l.topic, scan.Only(partition, scan.Span{From: from, To: to})); !cursor.Done(); {
		fetched, err := cursor.Next(ctx)
		if err != nil {
			return err
		}

		for rest := recordsOf(fetched); len(rest) > 0; {
			decoded, err := l.decode(ctx, rest)
			if err != nil {
				return fmt.Errorf("topic %s, partition %d: %w", l.topic.Name, partition, err)
			}
			for i := range decoded {
				visit(&decoded[i])
			}
			rest = rest[len(decoded):]
		}
	}
	return nil
}

// decode returns one or more of the first records in decoded form.
func (l *topicLog) decode(ctx context.Context, records []record.Record) ([]record.Record, error) {
	for began := time.Now(); ; {
		b, err := l.decoder.Decode(ctx, destination.Batch{Records: records})
		if errors.Is(err, decode.ErrNoSchemaYet) && time.Since(began) < scan.Patience {
			continue
		}
		if err != nil {
			return nil, err
		}

		n, err := b.Decodable(len(b.Records))
		if err != nil {
			return nil, fmt.Errorf("offset %d: %w", b.Records[0].Offset, err)
		}
		return b.Records[:n], nil
	}
}

func recordsOf(fetched []*scan.Record) []record.Record {
	records := make([]record.Record, len(fetched))
	for i, r := range fetched {
		records[i] = record.Record{
			Partition: r.Partition, Offset: r.Offset, Timestamp: r.Timestamp.UnixMilli(), Key: r.Key, Value: r.Value,
		}
		for _, h := range r.Headers {
			records[i].Headers = append(records[i].Headers, record.Header{Key: []byte(h.Key), Value: h.Value})
		}
	}
	return records
}
