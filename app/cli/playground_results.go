package cli

import (
	"context"
	"fmt"
	"io"

	"github.com/weirstream/weir/app/dev"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/tool/embedded"
	"github.com/weirstream/weir/topology"
)

// liveResults prints the committed results of the playground's job.
type liveResults struct {
	client      *scan.Client
	spec        topology.Spec
	options     dev.Options
	out, errOut io.Writer
	// shown holds, for each partition, the offset below which all records are printed.
	shown map[kafka.TopicPartition]int64
}

// show prints the results that were committed since its last call.
func (l *liveResults) show(ctx context.Context) error {
	for _, name := range l.options.Outputs {
		topic, err := l.client.Describe(ctx, name)
		if err != nil {
			return err
		}
		for cursor := l.client.Cursor(topic, l.advance(topic)); !cursor.Done(); {
			records, err := cursor.Next(ctx)
			if err == nil {
				err = l.print(ctx, name, records)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// advance returns, for each partition of topic, the range of offsets that is not yet shown, and
// marks it as shown. The embedded broker drops the oldest records of a full partition, so advance
// warns if a partition starts after the last offset shown.
func (l *liveResults) advance(topic *scan.Topic) (spans []scan.Span) {
	for i, span := range topic.Spans {
		p := kafka.TopicPartition{Topic: topic.Name, Partition: int32(i)}
		if span.From > l.shown[p] {
			writeWarning(l.errOut, fmt.Sprintf("partition %d of %s is full, and has dropped results before they were printed",
				i, topic.Name))
		}
		spans = append(spans, scan.Span{From: max(span.From, l.shown[p]), To: span.To})
		l.shown[p] = max(span.From, span.To)
	}
	return spans
}

func (l *liveResults) print(ctx context.Context, topic string, records []*scan.Record) error {
	results := dev.Batch{}
	for _, r := range records {
		results[topic] = append(results[topic], embedded.Record{
			Partition: r.Partition, Key: r.Key, Value: r.Value, Headers: r.Headers, Timestamp: r.Timestamp,
		})
	}
	l.options.Decode(ctx, topic, results[topic])
	writeDeadLetters(l.errOut, l.spec, l.options, results)
	return writeResults(l.out, l.spec, l.options.Outputs, results, "text")
}
