package embedded

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Record is a record of a topic.
type Record struct {
	Partition  int32
	Key, Value []byte
	Headers    []Header
	// Timestamp is the record's time. Produce replaces the zero value by the current time.
	Timestamp time.Time
}

// Size returns the most bytes that r takes in a record batch.
func (r *Record) Size() int {
	const recordOverhead, headerOverhead = 32, 10
	n := recordOverhead + len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		n += headerOverhead + len(h.Key) + len(h.Value)
	}
	return n
}

// Header is a header of a record.
type Header = kgo.RecordHeader

// MaxBatch is the size of the largest record batch that Produce writes, in bytes.
const MaxBatch = 32 << 20

// PartitionOf returns the partition that Kafka's default partitioner chooses for a key.
func PartitionOf(key []byte, partitions int32) int32 {
	return int32(kgo.StickyKeyPartitioner(nil).ForTopic("").Partition(&kgo.Record{Key: key}, int(partitions)))
}

// Produce writes records with a Producer of their own.
func (b *Broker) Produce(ctx context.Context, topic string, records []Record) error {
	p, err := b.NewProducer(batchBytes(records))
	if err != nil {
		return fmt.Errorf("writing to %s: %w", topic, err)
	}
	defer p.Close()
	return p.Produce(ctx, topic, records)
}

// Producer is an idempotent producer. The broker never forgets a producer ID, so code that writes
// regularly must keep its Producer.
type Producer struct{ client *kgo.Client }

// NewProducer returns a producer whose record batches have at most maxBatch bytes.
func (b *Broker) NewProducer(maxBatch int32) (*Producer, error) {
	c, err := kgo.NewClient(kgo.SeedBrokers(b.Brokers()...), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchMaxBytes(maxBatch))
	if err != nil {
		return nil, err
	}
	return &Producer{c}, nil
}

// Close closes the connections.
func (p *Producer) Close() { p.client.Close() }

// Produce writes records to their partitions of a topic, in order.
func (p *Producer) Produce(ctx context.Context, topic string, records []Record) error {
	out := make([]*kgo.Record, len(records))
	for i, r := range records {
		out[i] = &kgo.Record{
			Topic: topic, Partition: r.Partition, Key: r.Key, Value: r.Value, Headers: r.Headers, Timestamp: r.Timestamp,
		}
	}
	if err := p.client.ProduceSync(ctx, out...).FirstErr(); err != nil {
		return fmt.Errorf("writing to %s: %w", topic, err)
	}
	return nil
}

// batchBytes returns the batch size for records: about 1MB, plus room for the largest record.
func batchBytes(records []Record) int32 {
	const usual = 1_000_000
	largest := 0
	for _, r := range records {
		largest = max(largest, r.Size())
	}
	return int32(min(usual+largest, MaxBatch))
}

// ReadCommitted returns all committed records of a topic, partition by partition. No transaction may be open.
func (b *Broker) ReadCommitted(ctx context.Context, topic string) ([]Record, error) {
	// left has the end offset of each partition that is not read to its end yet. The client keeps
	// control records, because the last offset may be the marker of a transaction.
	from, left := map[int32]kgo.Offset{}, map[int32]int64{}
	for _, p := range b.cluster.PartitionInfos(topic) {
		if p.HighWatermark > 0 {
			from[p.Partition], left[p.Partition] = kgo.NewOffset().AtStart(), p.HighWatermark
		}
	}
	if len(from) == 0 {
		return nil, nil
	}
	c, err := kgo.NewClient(kgo.SeedBrokers(b.Brokers()...), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.KeepControlRecords(),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: from}))
	if err != nil {
		return nil, fmt.Errorf("reading %s: %w", topic, err)
	}
	defer c.Close()
	read := map[int32][]Record{}
	for len(left) > 0 {
		fetches := c.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return nil, fmt.Errorf("reading %s: %w", topic, err)
		}
		fetches.EachRecord(func(r *kgo.Record) {
			if !r.Attrs.IsControl() {
				read[r.Partition] = append(read[r.Partition], Record{r.Partition, r.Key, r.Value, r.Headers, r.Timestamp})
			}
			if r.Offset+1 >= left[r.Partition] {
				delete(left, r.Partition)
			}
		})
	}
	var all []Record
	for p := range int32(len(b.cluster.PartitionInfos(topic))) {
		all = append(all, read[p]...)
	}
	return all, nil
}

// Consumed reports whether a consumer group has committed the end of every partition of a topic.
// An empty partition needs no commit.
func (b *Broker) Consumed(group, topic string) bool {
	g := b.cluster.GroupInfo(group)
	for _, p := range b.cluster.PartitionInfos(topic) {
		if p.HighWatermark > 0 && (g == nil || g.Commits[topic][p.Partition].Offset < p.HighWatermark) {
			return false
		}
	}
	return true
}
