// Package scan reads the committed records of topics for views, and for commands that run outside a job.
//
// A [Cursor] sends its own fetch requests through franz-go. The library's consumer does not tell
// how far it has skipped aborted and compacted records, so it cannot stop at a given offset.
package scan

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/weirstream/weir/internal/broker/fetchwait"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/readreplica"
	"github.com/weirstream/weir/internal/report/seldom"
	"github.com/weirstream/weir/record"
)

// Patience is how long an operation retries without progress.
const Patience = time.Minute

// MaxBatchBytes limits the size of a record batch after decompression.
const MaxBatchBytes = 128 << 20

// ErrNoTopic is the cause of the error for a topic that does not exist.
var ErrNoTopic = errors.New("does not exist, or this user may not describe it")

// Record is a record of a topic.
type Record = kgo.Record

// Header is a header of a record.
type Header = kgo.RecordHeader

// Client is a connection to a Kafka cluster. One goroutine may use it at a time.
type Client struct {
	// Cluster serves metadata and administrative requests.
	Cluster *kafka.Cluster
	// Options are those that the client was opened with.
	Options kafka.Options
	// Logger gets the warnings about followers. It discards them unless it is replaced.
	Logger *slog.Logger

	// fetchers has a client for each cluster, by kafka.Cluster.Name.
	fetchers map[string]*kgo.Client
	// waits remembers which partitions need a longer wait in their fetch requests (package fetchwait).
	// It is kept here and not in the Cursor, because a cursor may be used for only one fetch.
	waits map[kafka.TopicPartition]fetchwait.Partition
	// choices has the replicas from which cursors fetch. noFollower limits the rate of the warnings.
	choices    map[kafka.TopicPartition]*readreplica.Choice
	noFollower seldom.Log
}

// Open connects to a cluster.
func Open(ctx context.Context, o kafka.Options) (*Client, error) {
	cluster, err := kafka.Open(ctx, o)
	if err != nil {
		return nil, err
	}
	c := &Client{
		Cluster: cluster, Options: o, Logger: slog.New(slog.DiscardHandler),
		fetchers: map[string]*kgo.Client{}, choices: map[kafka.TopicPartition]*readreplica.Choice{},
	}
	all := map[string]kafka.Remote{"": {Options: o}}
	maps.Copy(all, o.Remotes)
	for name, each := range all {
		fetcher, err := kgo.NewClient(append(kafka.Franz(each.Options), kgo.MaxDecompressBatchBytes(MaxBatchBytes),
			kgo.DisableClientMetrics())...)
		if err != nil {
			c.Close()
			return nil, err
		}
		c.fetchers[name] = fetcher
	}
	return c, nil
}

// Close closes all connections.
func (c *Client) Close() {
	for _, fetcher := range c.fetchers {
		fetcher.Close()
	}
	c.Cluster.Close()
}

// Span is the offsets from From up to, but not including, To.
type Span struct{ From, To int64 }

// Topic is a topic at one moment.
type Topic struct {
	Name string
	// ID is zero if the brokers report no topic IDs.
	ID record.TopicID
	// Spans has, by partition, the log start offset and the last stable offset.
	Spans []Span
}

// Describe returns the current state of a topic.
func (c *Client) Describe(ctx context.Context, name string) (*Topic, error) {
	ctx, cancel := context.WithTimeout(ctx, Patience)
	defer cancel()
	if exists, err := c.Cluster.Exists(ctx, name); err != nil {
		return nil, err
	} else if !exists {
		return nil, fmt.Errorf("topic %s %w", name, ErrNoTopic)
	}
	meta, err := c.Cluster.Topic(ctx, name)
	if err != nil {
		return nil, err
	}
	t := &Topic{Name: name, ID: meta.ID, Spans: make([]Span, len(meta.Partitions))}
	starts, err := c.Cluster.ListOffsets(ctx, t.partitions(), kafka.Earliest, kafka.ReadCommitted)
	if err != nil {
		return nil, err
	}
	ends, err := c.Cluster.ListOffsets(ctx, t.partitions(), kafka.Latest, kafka.ReadCommitted)
	if err != nil {
		return nil, err
	}
	for p, start := range starts {
		t.Spans[p.Partition] = Span{start, ends[p]}
	}
	return t, nil
}

func (t *Topic) partitions() []kafka.TopicPartition {
	all := make([]kafka.TopicPartition, len(t.Spans))
	for p := range all {
		all[p] = kafka.TopicPartition{Topic: t.Name, Partition: int32(p)}
	}
	return all
}

// Since returns the spans of t from the first record on whose timestamp is at or after at.
func (c *Client) Since(ctx context.Context, t *Topic, at time.Time) ([]Span, error) {
	ctx, cancel := context.WithTimeout(ctx, Patience)
	defer cancel()
	found, err := c.Cluster.ListOffsets(ctx, t.partitions(), max(at.UnixMilli(), 0), kafka.ReadCommitted)
	spans := make([]Span, len(t.Spans))
	for p, offset := range found {
		end := t.Spans[p.Partition].To
		if offset < 0 {
			offset = end
		}
		spans[p.Partition] = Span{offset, end}
	}
	return spans, err
}

// Each calls visit with the committed records of t in spans, which are by partition. The records
// of a partition come in order. An error of visit ends the scan.
func (c *Client) Each(ctx context.Context, t *Topic, spans []Span, visit func(*Record) error) error {
	return c.Cursor(t, spans).Each(ctx, visit)
}

// Each calls visit for all further records.
func (c *Cursor) Each(ctx context.Context, visit func(*Record) error) error {
	for !c.Done() {
		records, err := c.Next(ctx)
		if err != nil {
			return err
		}
		for _, r := range records {
			if err := visit(r); err != nil {
				return err
			}
		}
	}
	return nil
}

// Only returns spans by partition, all of which are empty except that of the given partition.
func Only(partition int32, s Span) []Span {
	spans := make([]Span, partition+1)
	spans[partition] = s
	return spans
}
