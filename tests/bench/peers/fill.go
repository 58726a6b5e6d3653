package main

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	// linger is how long a record waits for its batch to fill. It is the default of Kafka's Java
	// client since release 4.0.
	linger = 5 * time.Millisecond
	// batchBytes is the size of a full record batch.
	batchBytes = 256 << 10
)

// producer returns a client that partitions by the murmur2 hash of the key, like Kafka's Java
// client. Its batches may be larger than that client's.
func (b *broker) producer(topic string) (*kgo.Client, error) {
	return kgo.NewClient(kgo.SeedBrokers(b.addr), kgo.DefaultProduceTopic(topic),
		kgo.RecordPartitioner(kgo.StickyKeyPartitioner(nil)),
		kgo.ProducerBatchMaxBytes(batchBytes), kgo.ProducerLinger(linger), kgo.MaxBufferedRecords(50_000),
		kgo.ProducerBatchCompression(kgo.NoCompression()))
}

// fill writes the input of a workload.
func (b *broker) fill(ctx context.Context, topic string, w workload) error {
	client, err := b.producer(topic)
	if err != nil {
		return err
	}
	defer client.Close()
	records, failed := newInput(w), make(chan error, 1)
	done := func(_ *kgo.Record, err error) {
		if err != nil {
			select {
			case failed <- err:
			default: // the first one is enough
			}
		}
	}
	for range w.records {
		client.Produce(ctx, records.next(), done)
	}
	if err := client.Flush(ctx); err != nil {
		return err
	}
	select {
	case err := <-failed:
		return fmt.Errorf("fill %s: %w", topic, err)
	default:
		return nil
	}
}
