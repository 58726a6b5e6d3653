// Package produce writes the records of a file to a topic. If that fails, it reports which records
// are written, which are not, and which are in doubt.
//
// The producer is idempotent and not transactional, so it needs no ACL for a transactional ID and
// never blocks a read_committed consumer.
package produce

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/internal/tool/embedded"
)

const (
	// chunkRecords limits a chunk: the records that are in flight together, in one produce request.
	// After a failure, only the records of one chunk may or may not be written.
	chunkRecords = 5000
	// grace is the time that the chunk in flight gets after an interrupt.
	grace = 3 * time.Second
	// defaultMessageBytes is Kafka's default of max.message.bytes.
	defaultMessageBytes = 1048588
	// batchOverhead is the most that a record batch adds to its records.
	batchOverhead = 70
)

// Input holds the records to write. The caller has already set the partition of each.
type Input interface {
	Records() []embedded.Record
	// Place returns FILE:LINE of the record with the given index.
	Place(index int) string
}

// Topic is an existing topic.
type Topic struct {
	Name       string
	Partitions int32

	connection kafka.Options
	// messageBytes is the topic's max.message.bytes, within the range that the client accepts.
	messageBytes int
	compacted    bool
}

// Describe looks a topic up. The error for a missing topic wraps scan.ErrNoTopic.
func Describe(ctx context.Context, o kafka.Options, name string) (*Topic, error) {
	client, err := scan.Open(ctx, o)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	found, err := client.Describe(ctx, name)
	if err != nil {
		return nil, err
	}
	t := &Topic{Name: name, Partitions: int32(len(found.Spans)), connection: o, messageBytes: defaultMessageBytes}
	ctx, cancel := context.WithTimeout(ctx, scan.Patience)
	defer cancel()
	// A producer may lack the ACL DescribeConfigs. Kafka's defaults apply then.
	settings, _ := client.Cluster.TopicSettings(ctx, []string{name}, "cleanup.policy", "max.message.bytes")
	if n, err := strconv.Atoi(settings[name]["max.message.bytes"]); err == nil {
		t.messageBytes = min(max(n, 512), embedded.MaxBatch) // the client accepts no less
	}
	t.compacted = strings.Contains(settings[name]["cleanup.policy"], "compact")
	return t, nil
}

// Check returns an error for the first record that the topic cannot take. With needsKeys, it
// refuses a record without a key even if the topic is not compacted.
func (t *Topic) Check(in Input, needsKeys bool) error {
	for i, r := range in.Records() {
		switch {
		case r.Partition >= t.Partitions:
			return fmt.Errorf("%s: topic %s has no partition %d, expected 0 to %d; --repartition ignores the file's partitions",
				in.Place(i), t.Name, r.Partition, t.Partitions-1)
		case r.Key == nil && (needsKeys || t.compacted):
			return fmt.Errorf("%s: the record has no key, which a table or a compacted topic needs; "+
				"use --records or a .tsv file",
				in.Place(i))
		case batchOverhead+r.Size() > t.messageBytes:
			return fmt.Errorf("%s: the record needs %d bytes, and topic %s takes %d; raise the topic's max.message.bytes",
				in.Place(i), batchOverhead+r.Size(), t.Name, t.messageBytes)
		}
	}
	return nil
}

// Write writes the records, in order within each partition. It returns the number of records that
// the brokers have acknowledged, also with an error. The error tells which lines are in doubt.
func (t *Topic) Write(ctx context.Context, in Input) (written int, err error) {
	client, err := kgo.NewClient(append(kafka.Franz(t.connection), kgo.DefaultProduceTopic(t.Name),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchMaxBytes(int32(t.messageBytes)),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MetadataMinAge(100*time.Millisecond))...)
	if err != nil {
		return 0, err
	}
	w := writer{client, sync.OnceFunc(client.Close)}
	defer w.close()
	for records := in.Records(); written < len(records); {
		if ctx.Err() != nil {
			return written, fmt.Errorf("interrupted; the records before %s are written, and no others", in.Place(written))
		}
		// FirstRequest shortens the chunk to the leading records that fit into one produce request.
		chunk := t.connection.FirstRequest(nextChunk(records[written:]))
		if failed, err := w.send(ctx, chunk); err != nil {
			return written + len(chunk) - len(failed), fmt.Errorf("writing to topic %s: %w; "+
				"the records from %s to %s may or may not be written; all earlier ones are, and no later one is",
				t.Name, err, in.Place(written+slices.Min(failed)), in.Place(written+len(chunk)-1))
		}
		written += len(chunk)
	}
	return written, nil
}

func nextChunk(records []embedded.Record) (chunk []*kgo.Record) {
	for _, r := range records[:min(len(records), chunkRecords)] {
		chunk = append(chunk, &kgo.Record{
			Partition: r.Partition, Key: r.Key, Value: r.Value, Headers: r.Headers, Timestamp: r.Timestamp,
		})
	}
	return chunk
}

// writer is a client that may be closed twice.
type writer struct {
	client *kgo.Client
	close  func()
}

// send writes a chunk. It returns the indexes of the records that were not acknowledged, and the
// first cause. If ctx ends, the chunk still gets a grace period, so that an interrupt usually
// leaves no record in doubt. send closes the client if it gives up.
func (w writer) send(ctx context.Context, chunk []*kgo.Record) (failed []int, err error) {
	sending, cancel := context.WithTimeoutCause(context.WithoutCancel(ctx), scan.Patience,
		fmt.Errorf("the brokers did not acknowledge the records within %v", duration.Format(scan.Patience)))
	defer cancel()
	stopGrace := context.AfterFunc(ctx, func() { time.AfterFunc(grace, cancel) })
	defer stopGrace()
	// An idempotent client retries a record that it has sent until the client is closed, so only
	// closing it ends the wait.
	keepOpen := context.AfterFunc(sending, w.close)
	defer keepOpen()
	for _, result := range w.client.ProduceSync(sending, chunk...) {
		if result.Err != nil {
			failed = append(failed, slices.Index(chunk, result.Record))
			err = cmp.Or(err, context.Cause(ctx), context.Cause(sending), result.Err)
		}
	}
	return failed, err
}
