package kafkastore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/wire"
	"github.com/weirstream/weir/record"
)

// topicLog is the topic of a store. No method retries.
type topicLog interface {
	// describe returns the current properties of the topic.
	describe(ctx context.Context) (*topicInfo, error)
	// append sends one record batch, and returns its first offset once all in-sync replicas have it.
	// After an error, the batch may have been written, or may be written at any later time.
	append(ctx context.Context, partition int32, records ...record.Record) (int64, error)
	// fetch reads at least one batch, if there is one. The response may be out of date, because it
	// may come from a broker that no longer leads the partition.
	fetch(ctx context.Context, partition int32, offset int64, maxBytes int32) (page, error)
	// start returns the log start offset of a partition. Compaction does not move it.
	start(ctx context.Context, partition int32) (int64, error)
}

// page is the response to a fetch.
type page struct {
	records []record.Record
	// next is the offset of the following fetch, and end is the high watermark.
	next, end int64
	// outOfRange is true if the offset is before the start of the log or after its end.
	outOfRange bool
}

// The sizes of a fetch. A broker sends the first batch whole, however little is asked for.
const (
	oneBatch    = 1
	manyBatches = 1 << 20
)

// Kafka's error codes.
const (
	unknownServerError = -1
	offsetOutOfRange   = 1
)

// brokerLog is a topicLog in a Kafka cluster.
type brokerLog struct {
	options kafka.Options
	client  atomic.Pointer[kafka.Cluster]
	topic   string
	// timeout is how long a leader may wait for its replicas.
	timeout time.Duration
	// beforeCreate, unless it is nil, runs before a missing topic is created, and can forbid that.
	beforeCreate func(context.Context, *kafka.Cluster) error
}

func newBrokerLog(o Options) (*brokerLog, error) {
	o.Connection.Remotes = nil
	// disconnect replaces the client. All clients share one History, so that the new one keeps what
	// the old one has learned about the cluster.
	o.Connection.History = cmp.Or(o.Connection.History, new(kafka.History))
	cluster, err := kafka.New(o.Connection)
	if err != nil {
		return nil, err
	}

	l := &brokerLog{options: o.Connection, topic: o.Topic, timeout: cmp.Or(o.Connection.RequestTimeout, 10*time.Second)}
	l.beforeCreate = o.BeforeCreate
	l.client.Store(cluster)
	return l, nil
}

func (l *brokerLog) cluster() *kafka.Cluster { return l.client.Load() }

// disconnect closes all connections. It replaces the client with an unconnected one, so that a
// later request can connect again. If no client can be created, as when the TLS files have become
// invalid, the closed one stays.
func (l *brokerLog) disconnect() {
	old := l.cluster()
	if unconnected, err := kafka.New(l.options); err == nil {
		old = l.client.Swap(unconnected)
	}
	old.Close()
}

// append implements topicLog. The batch has no producer ID, so it is neither idempotent nor part of
// a transaction.
func (l *brokerLog) append(ctx context.Context, partition int32, records ...record.Record) (int64, error) {
	var builder wire.Builder
	builder.Reset(nil)
	for _, r := range records {
		r.Timestamp = time.Now().UnixMilli()
		builder.Add(&r)
	}
	batch, err := builder.Seal(wire.Anonymous(), new(wire.Compressor))
	if err != nil {
		return 0, err
	}

	request := &wire.ProduceRequest{
		Timeout: int32(l.timeout.Milliseconds()),
		Batches: []wire.PartitionBatch{{Topic: l.topic, Partition: partition, Data: batch}},
	}
	response, err := askLeader(ctx, l, kafka.Produce, partition,
		func(conn *kafka.Conn, _ int32) (*wire.ProduceResponse, error) { return conn.ProduceAndWait(request) })
	if err != nil {
		return 0, l.failed(ctx, partition, err)
	}

	produced := response.Partition(l.topic, partition)
	switch {
	case produced == nil:
		return 0, l.failed(ctx, partition, errOmitted)
	case produced.Code != 0:
		return 0, l.failed(ctx, partition, kafka.CodeError("produce", produced.Code))
	}
	return produced.Offset, nil
}

var errOmitted = errors.New("the broker's response omits the partition")

// fetch implements topicLog. It asks again only if a quota has made the broker send an empty
// response.
func (l *brokerLog) fetch(ctx context.Context, partition int32, offset int64, maxBytes int32) (page, error) {
	request := func(conn *kafka.Conn, epoch int32) (*wire.FetchResponse, error) {
		return conn.Fetch(&wire.FetchRequest{MaxBytes: maxBytes, Uncommitted: true, Partitions: []wire.FetchPartition{
			{Topic: l.topic, Partition: partition, LeaderEpoch: epoch, Offset: offset, MaxBytes: maxBytes},
		}})
	}
	for {
		response, err := askLeader(ctx, l, kafka.Fetch, partition, request)
		if err != nil {
			return page{}, l.failed(ctx, partition, err)
		}
		if response.Throttle > 0 && len(response.Partitions) == 0 {
			continue // the next request waits for the quota
		}

		p, err := readPage(response.Partition(l.topic, partition), offset)
		if err != nil {
			return page{}, l.failed(ctx, partition, err)
		}
		return p, nil
	}
}

func (l *brokerLog) start(ctx context.Context, partition int32) (int64, error) {
	tp := kafka.TopicPartition{Topic: l.topic, Partition: partition}
	extents, err := l.cluster().ExtentsNow(ctx, []kafka.TopicPartition{tp})
	if err != nil {
		return 0, l.failed(ctx, partition, err)
	}
	return extents[tp].First, nil
}

// readPage decodes the records from offset on.
func readPage(fetched *wire.Fetched, offset int64) (page, error) {
	switch {
	case fetched == nil:
		return page{}, errOmitted
	case fetched.Code == offsetOutOfRange:
		return page{next: offset, outOfRange: true}, nil
	case fetched.Code != 0:
		return page{}, kafka.CodeError("fetch", fetched.Code)
	}

	p := page{next: offset, end: fetched.HighWatermark}
	decompressor := wire.Decompressor{Limit: 16 << 20} // the topic's compression.type may name a codec
	for data := fetched.Records; len(data) > 0; {
		batch, rest, err := wire.Next(data)
		// A response may end in the middle of a batch. The next fetch gets that batch whole.
		if errors.Is(err, wire.ErrCut) {
			break
		}
		if err != nil {
			return page{}, err
		}

		records, err := batch.Records(&decompressor)
		if err == nil {
			p.records, err = records.Append(p.records, record.Record{}, records.Left())
		}
		if err != nil {
			return page{}, err
		}
		p.next = max(p.next, batch.LastOffset+1)
		data = rest
	}

	// The first batch may begin before the offset that was asked for.
	for len(p.records) > 0 && p.records[0].Offset < offset {
		p.records = p.records[1:]
	}
	return p, nil
}

// askLeader sends a request to the leader of a partition. If ctx ends first, the request continues
// until its own timeout, because cutting the shared connection would restart all other uploads.
func askLeader[T any](ctx context.Context, l *brokerLog, purpose kafka.Purpose, partition int32,
	request func(conn *kafka.Conn, epoch int32) (*T, error),
) (*T, error) {
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	cluster := l.cluster()
	addr, epoch, err := cluster.Leader(l.topic, partition)
	if err != nil {
		return nil, err
	}
	// Entries use the connections that are meant for the ledger, so that they do not queue behind
	// large chunks.
	if partition < firstChunkPartition {
		purpose = kafka.Ledger
	}

	var response *T
	done := make(chan error, 1)
	go func() {
		var err error
		response, err = kafka.CallConn(context.WithoutCancel(ctx), cluster, purpose, addr,
			func(conn *kafka.Conn) (*T, error) { return request(conn, epoch) })
		done <- err
	}()

	select {
	case err := <-done:
		return response, err
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// failed classifies the error of a request, and looks up the leaders for the next one.
func (l *brokerLog) failed(ctx context.Context, partition int32, err error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	lookup := l.cluster().Refresh(ctx, l.topic)
	if lookup != nil && errors.Is(err, kafka.ErrNoLeader) {
		err = lookup // it says why there is no leader
	}
	return l.classify(fmt.Errorf("partition %d of topic %s: %w", partition, l.topic, err))
}

// classify returns err as an *Error. That is temporary if no broker has answered, if Kafka calls
// the code retriable, or if the code is UNKNOWN_SERVER_ERROR (-1). Anything else is a refusal.
func (l *brokerLog) classify(err error) error {
	if errors.Is(err, kafka.ErrTopicDenied) {
		return refusedf("topic %s: %s; grant this user the ACLs Read, Write and DescribeConfigs on the topic, and "+
			"Create if it does not exist, or %s", l.topic, kafka.CodeName(kafka.ErrTopicDenied), otherStore)
	}
	if errors.Is(err, kafka.ErrTopicMissing) {
		return &Error{Cause: &missingError{l.topic}}
	}
	return &Error{Refused: !kafka.MayPass(err) && !kafka.HasCode(err, unknownServerError), Cause: err}
}
