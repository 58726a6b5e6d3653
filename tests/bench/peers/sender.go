package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/wire"
	"github.com/weirstream/weir/record"
)

// endpoint is a topic on the broker, accessed with Weir's wire codec. A client library would use
// more CPU per record than the broker, on the core that they share.
type endpoint struct {
	cluster     *kafka.Cluster
	addr, topic string
}

// sender writes the records of a workload with small values, each into the partition that Kafka's
// clients choose for its key.
type sender struct {
	endpoint
	keys    *draw
	batches []wire.Builder
	// sent is how many records the broker has.
	sent int64
}

func newSender(to endpoint, w workload) *sender {
	return &sender{endpoint: to, keys: newDraw(w), batches: make([]wire.Builder, w.partitions())}
}

// send writes the next records in one request. It stops at the record number until, or when a batch
// is full.
func (s *sender) send(ctx context.Context, until int64) error {
	req, records, err := s.request(until)
	if err == nil {
		err = s.produce(ctx, req)
	}
	if err == nil {
		s.sent += records
	}
	return err
}

// request builds a produce request with the next records, and also returns their number.
func (s *sender) request(until int64) (req *wire.ProduceRequest, records int64, err error) {
	s.gather(until)
	req = &wire.ProduceRequest{Timeout: int32(patience.Milliseconds())}
	for p := range s.batches {
		if s.batches[p].Count == 0 {
			continue
		}
		data, err := s.batches[p].Seal(wire.Anonymous(), &wire.Compressor{})
		if err != nil {
			return nil, 0, err
		}
		req.Batches = append(req.Batches, wire.PartitionBatch{Topic: s.topic, Partition: int32(p), Data: data})
		records += int64(s.batches[p].Count)
	}
	return req, records, nil
}

// produce sends req and waits until the broker has acknowledged every partition.
func (e endpoint) produce(ctx context.Context, req *wire.ProduceRequest) error {
	resp, err := kafka.CallConn(ctx, e.cluster, kafka.Produce, e.addr,
		func(c *kafka.Conn) (*wire.ProduceResponse, error) { return c.ProduceAndWait(req) })
	if err != nil {
		return fmt.Errorf("write %s: %w", e.topic, err)
	}
	for _, p := range resp.Partitions {
		if err := kerr.ErrorForCode(p.Code); err != nil {
			return fmt.Errorf("write %s-%d: %w", e.topic, p.Partition, err)
		}
	}
	return nil
}

// gather refills s.batches with the next records, up to the record number until or until one batch
// is full. The records have the layout of newRecord.
func (s *sender) gather(until int64) {
	for p := range s.batches {
		s.batches[p].Reset(s.batches[p].Room())
	}
	blank := newRecord(0, 0)
	r := record.Record{Key: blank.Key, Value: blank.Value, Timestamp: time.Now().UnixMilli()}
	for number := s.sent; number < until; number++ {
		binary.BigEndian.PutUint64(r.Key, s.keys.next())
		binary.BigEndian.PutUint64(r.Value, uint64(number))
		batch := &s.batches[int(record.Hash(r.Key))%len(s.batches)]
		batch.Add(&r)
		if batch.Len() >= batchBytes {
			return
		}
	}
}
