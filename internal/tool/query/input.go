package query

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/tool/dev"
	"github.com/weirstream/weir/record"
)

// Input holds the records of a table in memory.
type Input struct {
	// partitions has the records of each partition. Their Offset is the one in the file or the topic.
	partitions [][]record.Record
	// place tells where a record comes from.
	place func(r *record.Record) string
}

// ReadFile reads JSON values as weir dev does. stream replaces the file unless it is nil.
func ReadFile(path string, stream io.Reader, warn func(string)) (*Input, error) {
	file, err := dev.Read(dev.File{Path: path, Stream: stream, JSON: true}, 1)
	if err != nil {
		return nil, err
	}
	for _, w := range file.Warnings {
		warn(w)
	}
	records, now := make([]record.Record, len(file.Records())), time.Now().UnixMilli()
	for i, r := range file.Records() {
		records[i] = record.Record{Value: r.Value, Offset: int64(i), Timestamp: now}
	}
	return &Input{[][]record.Record{records}, func(r *record.Record) string { return file.Place(int(r.Offset)) }}, nil
}

// maxTopic limits the memory for a topic, in which each record counts with recordOverhead bytes more.
const maxTopic, recordOverhead = 1 << 30, 256

// ReadTopic reads the committed records that a topic has now.
func ReadTopic(ctx context.Context, client *scan.Client, name string) (*Input, error) {
	topic, err := client.Describe(ctx, name)
	if err != nil {
		return nil, err
	}
	in := &Input{make([][]record.Record, len(topic.Spans)), func(r *record.Record) string {
		return fmt.Sprintf("offset %d of %s-%d", r.Offset, name, r.Partition)
	}}
	size := 0
	return in, client.Each(ctx, topic, topic.Spans, func(r *scan.Record) error {
		if size += len(r.Key) + len(r.Value) + recordOverhead; size > maxTopic {
			return fmt.Errorf("topic %s needs more than 1GiB of memory; run the query as a job with INSERT INTO", name)
		}
		in.partitions[r.Partition] = append(in.partitions[r.Partition], record.Record{
			Key: r.Key, Value: r.Value, Partition: r.Partition, Offset: r.Offset, Timestamp: r.Timestamp.UnixMilli(),
		})
		return nil
	})
}
