package scan

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/weirstream/weir/internal/broker/fetchwait"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/record"
)

// Forever is the Span.To of a range of offsets without an end. A cursor then follows the partition:
// it keeps reading new records as they arrive.
const Forever = math.MaxInt64

// The limits of one fetch. A broker exceeds the sizes for a single larger batch.
const (
	fetchWait      = 200 * time.Millisecond
	fetchBytes     = 4 << 20
	partitionBytes = 1 << 20
)

// Cursor reads spans of one topic with read_committed. It holds one fetch per broker in memory.
// It skips the records that retention deletes before they are read.
type Cursor struct {
	// Known has the IDs of producers whose record batches the caller does not need. The cursor may
	// skip them without decoding, and Gaps then does not report gaps among them.
	Known []int64
	// Uncommitted adds the records of open and aborted transactions.
	Uncommitted bool
	// Markers adds the control records that commit or abort a transaction.
	Markers bool
	// LeadersOnly makes the cursor ignore the client's rack; see nearby.go.
	LeadersOnly bool

	client *Client
	topic  *Topic
	// fetcher is connected to the cluster of the topic. bare is the topic's name in that cluster,
	// without the prefix CLUSTER: of a remote one.
	fetcher *kgo.Client
	bare    string
	// rack is the client's rack in that cluster, or "".
	rack string
	// followersDue is when the current call of Next stops waiting for followers that are behind.
	followersDue time.Time
	// left has the unread span of each partition.
	left []Span
	// gaps has the missing offsets that the cursor has passed in each partition.
	gaps []Gaps
	// progress is nil unless the cursor serves Client.Poll.
	progress []Progress
}

// Cursor returns a cursor at the start of spans, which are by partition.
func (c *Client) Cursor(t *Topic, spans []Span) *Cursor {
	in, bare := c.Cluster.Route(t.Name)
	return &Cursor{
		client: c, topic: t, fetcher: c.fetchers[in.Name()], bare: bare, rack: in.Rack(),
		left: slices.Clone(spans), gaps: make([]Gaps, len(spans)),
	}
}

// Done reports whether all spans have been read.
func (c *Cursor) Done() bool {
	return !slices.ContainsFunc(c.left, func(s Span) bool { return s.From < s.To })
}

// follows reports whether a span has no end.
func (c *Cursor) follows() bool {
	return slices.ContainsFunc(c.left, func(s Span) bool { return s.To == Forever })
}

// Position returns the offset below which a partition has been read.
func (c *Cursor) Position(partition int32) int64 { return c.left[partition].From }

// errNoProgress is the result of a fetch that moves no partition although the spans have ends.
var errNoProgress = errors.New("the brokers return no records below the end offset; a transaction may be open")

// Next returns further records, in the order of their offsets within each partition. The result
// may be empty. Next retries for as long as [Patience] while leaders move.
func (c *Cursor) Next(ctx context.Context) (records []*Record, err error) {
	ctx, cancel := context.WithTimeout(ctx, Patience)
	defer cancel()
	c.followersDue = time.Now().Add(halfOfRest(ctx, followerPatience))
	before := slices.Clone(c.left)
	try := func() (err error) {
		records, err = c.fetchAll(ctx)
		switch {
		// Some partition has advanced. Its records must be returned, even if another one has
		// failed.
		case !slices.Equal(before, c.left):
			if err != nil {
				_ = c.refresh(ctx) // an error that lasts is returned when nothing else is left to read
			}
			return nil
		// An empty fetch is normal when following a partition, but not below a fixed end. It also
		// results if all partitions were sent to other brokers.
		case err == nil && !c.follows() && !c.Done():
			return errNoProgress
		case retriable(err) && c.refresh(ctx):
			return errors.New("the topic was deleted and created again")
		}
		return err
	}
	if err := kafka.Repeat(ctx, "fetch", try, retriable); err != nil {
		return nil, fmt.Errorf("read topic %s: %w", c.topic.Name, err)
	}
	return records, nil
}

// requestError is the failure of a request as a whole.
type requestError struct{ error }

// Unwrap returns the cause.
func (e requestError) Unwrap() error { return e.error }

// retriable reports whether a fetch may succeed later: Kafka calls the error code retriable, the
// fetch made no progress, or the request failed for a reason that is not permanent.
func retriable(err error) bool {
	if code, ok := errors.AsType[*kerr.Error](err); ok {
		return code.Retriable
	}
	return errors.Is(err, errNoProgress) || errors.As(err, new(requestError)) && !kafka.Permanent(err)
}

// refresh looks up the leaders again, and reports whether the topic has another ID now.
func (c *Cursor) refresh(ctx context.Context) (recreated bool) {
	_ = c.client.Cluster.Refresh(ctx, c.topic.Name) // if this fails, the next fetch reports the problem
	meta, err := c.client.Cluster.Topic(ctx, c.topic.Name)
	return err == nil && record.TopicID(meta.ID).Replaces(c.topic.ID)
}

// fetchAll fetches each unread partition once. It returns the records that it got, also beside an
// error.
func (c *Cursor) fetchAll(ctx context.Context) (records []*Record, err error) {
	meta, err := c.client.Cluster.Topic(ctx, c.topic.Name)
	if err != nil {
		return nil, err
	}
	bySource := map[source][]int32{}
	// A broker fills its response in the order of the request, so a fixed order could starve some.
	for _, p := range rand.Perm(min(len(c.left), len(meta.Partitions))) {
		if partition := int32(p); c.left[p].From < c.left[p].To { //nolint:gosec // a partition
			from := c.sourceOf(partition, meta.Partitions[p].Leader)
			bySource[from] = append(bySource[from], partition)
		}
	}
	for from, partitions := range bySource {
		req := c.request(partitions, c.wait(partitions, len(bySource)))
		if from.follower {
			records = append(records, c.fetchFromFollower(ctx, from, req)...)
			continue
		}
		got, failure := c.fetch(ctx, from, req)
		records = append(records, got...)
		// Keep an error that ends the scan in preference to one that is retried.
		if failure != nil && (err == nil || retriable(err)) {
			err = failure
		}
	}
	return records, err
}

// request builds the fetch for some partitions of one broker, from their unread offsets on.
func (c *Cursor) request(partitions []int32, wait time.Duration) *kmsg.FetchRequest {
	topic := kmsg.NewFetchRequestTopic()
	topic.Topic, topic.TopicID = c.bare, c.topic.ID
	size := partitionBytes
	if c.progress != nil { // a caller of Poll may hold a fetch of every partition, so limit their total
		size = min(size, max(pollBytes/len(c.left), leastPollBytes))
	}
	for _, p := range partitions {
		part := kmsg.NewFetchRequestTopicPartition()
		//nolint:gosec // at most partitionBytes
		part.Partition, part.FetchOffset, part.PartitionMaxBytes = p, c.left[p].From, int32(size)
		topic.Partitions = append(topic.Partitions, part)
	}
	req := kmsg.NewPtrFetchRequest()
	// The replica ID -1 is that of a consumer. Isolation level 1 is read_committed, and 0 is
	// read_uncommitted.
	req.ReplicaID, req.IsolationLevel, req.Topics = -1, 1, []kmsg.FetchRequestTopic{topic}
	//nolint:gosec // at most fetchwait.Long
	req.MinBytes, req.MaxBytes, req.MaxWaitMillis = 1, fetchBytes, int32(wait.Milliseconds())
	req.Rack = c.rackFor(partitions)
	if c.Uncommitted { // the response then lists no aborted transactions
		req.IsolationLevel = 0
	}
	return req
}

// fetch sends req to a broker, and moves the cursor past the response. If some partitions fail, it
// returns the records of the others with the error of the last that failed.
func (c *Cursor) fetch(ctx context.Context, from source, req *kmsg.FetchRequest) (records []*Record, err error) {
	if from.broker < 0 {
		return nil, kerr.LeaderNotAvailable
	}
	sent := time.Now()
	resp, err := req.RequestWith(ctx, c.fetcher.Broker(int(from.broker)))
	if err != nil {
		return nil, requestError{err}
	}
	took := time.Since(sent)
	err = kerr.ErrorForCode(resp.ErrorCode)
	for _, topic := range resp.Topics {
		for i := range topic.Partitions {
			part := &topic.Partitions[i]
			if !from.follower && c.redirects(from.broker, req, part) {
				continue
			}
			got, failure := c.take(ctx, from, part, took)
			records = append(records, got...)
			if failure != nil {
				err = fmt.Errorf("partition %d: %w", part.Partition, failure)
			}
		}
	}
	return records, err
}

// take returns the records in the response for one partition, and moves past them. It also notes
// the gaps in their offsets, and adjusts the wait of the next fetch by took, the duration of this
// one. Records beyond the end of the span are left out.
func (c *Cursor) take(
	ctx context.Context, from source, part *kmsg.FetchResponseTopicPartition, took time.Duration,
) ([]*Record, error) {
	if part.Partition < 0 || int(part.Partition) >= len(c.left) {
		return nil, errors.New("the broker returned a partition that was not requested")
	}
	left, empty := &c.left[part.Partition], len(part.RecordBatches) == 0
	part.RecordBatches, left.From = skipKnown(part.RecordBatches, left.From, c.Known)
	decompressor, _ := c.fetcher.OptValue(kgo.WithDecompressor).(kgo.Decompressor) // a client always has one
	got, next := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{
		Topic: c.topic.Name, Partition: part.Partition, Offset: left.From, IsolationLevel: kgo.ReadCommitted(),
		KeepControlRecords: c.Markers,
	}, part, decompressor, nil)
	if errors.Is(got.Err, kerr.OffsetOutOfRange) && !from.follower {
		return nil, c.skipDeleted(ctx, part.Partition)
	}
	if got.Err != nil {
		return nil, got.Err
	}
	c.gaps[part.Partition].note(part.RecordBatches, Span{left.From, min(next, left.To)})
	left.From = next
	c.adjustWait(part.Partition, fetchwait.Response{Next: next, End: c.readableEnd(part), Empty: empty, Took: took})
	if c.progress != nil {
		c.progress[part.Partition] = Progress{Stable: part.LastStableOffset, AtEnd: next >= part.HighWatermark}
	}
	return slices.DeleteFunc(got.Records, func(r *Record) bool { return r.Offset >= left.To }), nil
}

// skipDeleted handles OFFSET_OUT_OF_RANGE. If retention has deleted the offset, it moves the
// partition to its log start offset. Otherwise the offset is beyond the end of a truncated log,
// which is an error.
func (c *Cursor) skipDeleted(ctx context.Context, partition int32) error {
	p := kafka.TopicPartition{Topic: c.topic.Name, Partition: partition}
	starts, err := c.client.Cluster.ListOffsets(ctx, []kafka.TopicPartition{p}, kafka.Earliest, kafka.ReadCommitted)
	if err != nil {
		return err
	}
	if starts[p] <= c.left[partition].From {
		return fmt.Errorf("the log was truncated below offset %d: %w", c.left[partition].From, kerr.OffsetOutOfRange)
	}
	c.left[partition].From = starts[p]
	c.gaps[partition].Trimmed = true
	return nil
}
