//go:build bench

package driver

import (
	"context"
	"iter"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/weirstream/weir/record"
)

// Write creates and fills an input topic. Each record names its partition.
func (r *Rig) Write(t *testing.T, topic string, codec kgo.CompressionCodec, records iter.Seq[record.Record]) {
	t.Log("writing", topic)
	r.kafka.CreateExactTopic(topic, Partitions)
	client := r.producer(t, codec)
	defer client.Close()
	outcome := kgo.AbortingFirstErrPromise(client)
	for e := range records {
		client.Produce(t.Context(), kafkaRecord(topic, e), outcome.Promise())
	}
	must(t, outcome.Err())
}

func (r *Rig) producer(t *testing.T, codec kgo.CompressionCodec) *kgo.Client {
	client, err := kgo.NewClient(kgo.SeedBrokers(r.kafka.Brokers()...), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(codec), kgo.ProducerBatchMaxBytes(128<<10),
		kgo.ProducerLinger(20*time.Millisecond))
	must(t, err)
	return client
}

func kafkaRecord(topic string, e record.Record) *kgo.Record {
	return &kgo.Record{
		Topic: topic, Partition: e.Partition, Key: e.Key, Value: e.Value, Timestamp: time.UnixMilli(e.Timestamp),
	}
}

// Follow returns a consumer of the committed records of a topic. The end of the test closes it.
func Follow(t *testing.T, broker, topic string) *kgo.Client {
	client, err := kgo.NewClient(kgo.SeedBrokers(broker), kgo.ConsumeTopics(topic),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	must(t, err)
	t.Cleanup(client.Close)
	return client
}

// read passes the committed records of a topic to yield, until that returns false. It stops at the
// last stable offsets that the topic has at the call. It also fetches transaction markers, because
// a marker can have the last offset of a partition.
func (r *Rig) read(t *testing.T, topic string, yield func(key, value []byte) bool) {
	ends := map[int32]int64{}
	for p, o := range r.kafka.Offsets(topic) {
		if o.LastStable > 0 {
			ends[p] = o.LastStable
		}
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(r.kafka.Brokers()...), kgo.ConsumeTopics(topic),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.KeepControlRecords(), kgo.FetchMaxWait(100*time.Millisecond), kgo.FetchMaxPartitionBytes(8<<20))
	must(t, err)
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), Patience)
	defer cancel()
	for len(ends) > 0 {
		fetches := client.PollFetches(ctx)
		must(t, fetches.Err())
		for fetched := range fetches.RecordsAll() {
			if !fetched.Attrs.IsControl() && !yield(fetched.Key, fetched.Value) {
				return
			}
			if fetched.Offset+1 >= ends[fetched.Partition] {
				delete(ends, fetched.Partition)
			}
		}
	}
}
