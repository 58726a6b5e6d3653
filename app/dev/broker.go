package dev

import (
	"context"
	"maps"
	"strconv"

	"github.com/weirstream/weir/internal/tool/embedded"
)

// The partitions of a live topic share topicBytes, but each keeps at least minPartitionBytes.
const topicBytes, minPartitionBytes = 128 << 20, 1 << 20

// liveRetention returns the topic settings that limit the memory of a live job. Beyond its share of
// topicBytes, each partition has room for all input files, because their records may all have the
// same key and so go to one partition.
func (o Options) liveRetention() map[string]string {
	share, files := max(topicBytes/int(o.Partitions), minPartitionBytes), 0
	for _, in := range o.Inputs {
		for i := range in.records {
			files += in.records[i].Size()
		}
	}
	// The broker frees only whole segments, so they must be much smaller than the limit.
	return map[string]string{"retention.bytes": strconv.Itoa(share + files), "segment.bytes": strconv.Itoa(share / 16)}
}

// Fill creates the topics of a live job and its ledger topic, and writes the inputs.
func (o Options) Fill(ctx context.Context, b *embedded.Broker, ledger string) error {
	if err := b.CreateTopic(ledger, 1, map[string]string{"cleanup.policy": "compact"}); err != nil {
		return err
	}
	retention := o.liveRetention()
	for topic, count := range o.partitions() {
		if err := createTopic(b, topic, int32(count), retention); err != nil {
			return err
		}
	}
	for topic, in := range o.Inputs {
		if err := b.Produce(ctx, topic, in.records); err != nil {
			return err
		}
	}
	return nil
}

// Publish creates an output topic that holds the given results of Run.
func (o Options) Publish(ctx context.Context, b *embedded.Broker, topic string, results []embedded.Record) error {
	if err := createTopic(b, topic, o.Partitions, map[string]string{"retention.bytes": "-1"}); err != nil {
		return err
	}
	return b.Produce(ctx, topic, results)
}

// createTopic creates a topic with the settings in retention. By default, its records never expire by
// age.
func createTopic(b *embedded.Broker, topic string, partitions int32, retention map[string]string) error {
	settings := map[string]string{"retention.ms": "-1", "max.message.bytes": strconv.Itoa(embedded.MaxBatch)}
	maps.Copy(settings, retention)
	return b.CreateTopic(topic, partitions, settings)
}

// Batch holds records by topic.
type Batch = map[string][]embedded.Record
