package main

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"
	"golang.org/x/sync/errgroup"

	"github.com/weirstream/weir/internal/kafka"
	"github.com/weirstream/weir/internal/wire"
)

// connections is how many requests are under way in a flood. Each has a connection of its own, for a broker takes one at a time from each.
const connections = 4

// together does work on all connections at once, and adds up the records that it returns.
func (b *broker) together(ctx context.Context, topic string, work func(ctx context.Context, e endpoint, i int) (int64, error)) (int64, error) {
	var all atomic.Int64
	g, ctx := errgroup.WithContext(ctx)
	for i := range connections {
		g.Go(func() error {
			cluster, err := kafka.Open(ctx, kafka.Options{Brokers: []string{b.addr}, RequestTimeout: patience})
			if err != nil {
				return err
			}
			defer cluster.Close()
			records, err := work(ctx, endpoint{cluster, b.addr, topic}, i)
			all.Add(records)
			return err
		})
	}
	err := g.Wait()
	return all.Load(), err
}

// flood writes the records of a workload, or a few more, by sending one request again and again. The broker does not notice: its batches have no producer.
func (b *broker) flood(ctx context.Context, topic string, w workload) (int64, error) {
	req, each, err := newSender(endpoint{topic: topic}, w).request(w.records)
	if err != nil {
		return 0, err
	}
	return b.together(ctx, topic, func(ctx context.Context, e endpoint, _ int) (written int64, err error) {
		for ; written*connections < w.records; written += each {
			if err := e.produce(ctx, req); err != nil {
				return written, err
			}
		}
		return written, nil
	})
}

// drain fetches all of a topic, and counts its records by the heads of their batches.
func (b *broker) drain(ctx context.Context, topic string) (int64, error) {
	ends, err := b.committed(ctx, topic)
	if err != nil {
		return 0, err
	}
	return b.together(ctx, topic, func(ctx context.Context, e endpoint, i int) (read int64, err error) {
		for p := i; p < len(ends) && err == nil; p += connections {
			var records int64
			records, err = e.skim(ctx, int32(p), ends[p]) //nolint:gosec // a partition
			read += records
		}
		return read, err
	})
}

// skimBytes are those of a fetch. Its last batch is cut and comes again, so it has many.
const skimBytes = 16 * batchBytes

// skim fetches a partition up to its end.
func (e endpoint) skim(ctx context.Context, partition int32, end int64) (read int64, err error) {
	req := &wire.FetchRequest{MaxBytes: skimBytes, Partitions: []wire.FetchPartition{{Topic: e.topic, Partition: partition, LeaderEpoch: -1, MaxBytes: skimBytes}}}
	for next := &req.Partitions[0].Offset; *next < end; {
		from := *next
		data, err := e.fetch(ctx, req)
		for err == nil {
			var batch wire.Batch
			if batch, data, err = wire.Next(data); err == nil {
				read, *next = read+int64(batch.Count), batch.LastOffset+1
			}
		}
		if !errors.Is(err, wire.ErrCut) || *next == from {
			return read, fmt.Errorf("read %s-%d from offset %d: %w", e.topic, partition, from, err)
		}
	}
	return read, nil
}

// fetch returns the record batches for a request of one partition.
func (e endpoint) fetch(ctx context.Context, req *wire.FetchRequest) ([]byte, error) {
	resp, err := kafka.CallConn(ctx, e.cluster, kafka.Fetch, e.addr, func(c *kafka.Conn) (*wire.FetchResponse, error) { return c.Fetch(req) })
	if err != nil {
		return nil, err
	}
	if len(resp.Partitions) != 1 {
		return nil, errors.Join(errors.New("the answer is not of one partition"), kerr.ErrorForCode(resp.Code))
	}
	return resp.Partitions[0].Records, kerr.ErrorForCode(resp.Partitions[0].Code)
}
