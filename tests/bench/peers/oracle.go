package main

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"
)

// oracle judges an output, record by record.
type oracle interface {
	// see takes the next record of a partition.
	see(*kgo.Record)
	// verdict returns nil if every record took effect exactly once and in order.
	verdict() error
}

func newOracle(w workload) oracle {
	if w.counts() {
		return &countOracle{w: w, seen: make([]uint32, w.keys)}
	}
	return &copyOracle{records: w.records, seen: make([]uint64, w.records/64+1), last: make([]int64, w.partitions())}
}

// judge passes all committed records of a topic to the oracle, and returns its verdict.
func (b *broker) judge(ctx context.Context, topic string, o oracle) error {
	ctx, cancel := context.WithTimeout(ctx, 10*patience)
	defer cancel()
	if err := b.read(ctx, topic, o.see); err != nil {
		return fmt.Errorf("read %s: %w", topic, err)
	}
	return o.verdict()
}

// read calls see for each committed record of a topic. It also fetches transaction markers, because
// a marker can have the last offset of a partition.
func (b *broker) read(ctx context.Context, topic string, see func(*kgo.Record)) error {
	ends, err := b.committed(ctx, topic)
	if err != nil {
		return err
	}
	from, left := map[int32]kgo.Offset{}, 0
	for p, end := range ends {
		if end > 0 {
			from[int32(p)] = kgo.NewOffset().At(0)
			left++
		}
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(b.addr),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: from}),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords(), kgo.FetchMaxPartitionBytes(1<<20))
	if err != nil {
		return err
	}
	defer client.Close()
	for left > 0 {
		fetched := client.PollFetches(ctx)
		if err := fetched.Err(); err != nil {
			return err
		}
		fetched.EachRecord(func(r *kgo.Record) {
			if r.Offset == ends[r.Partition]-1 {
				left--
			}
			if !r.Attrs.IsControl() && r.Offset < ends[r.Partition] {
				see(r)
			}
		})
	}
	return nil
}

// copyOracle expects each record number of the input once. Numbers must ascend within a partition,
// because a copy keeps its partition.
type copyOracle struct {
	// records is the size of the input. The others count faults: records that are missing, that
	// came again, that came out of order, and that are no record of the input.
	records, lost, doubled, late, strange int64
	// seen has a bit for each number.
	seen []uint64
	// last has, by partition, the number of the last record plus one.
	last []int64
}

// see marks the number in the first 8 bytes of the value as seen, and counts any fault.
func (o *copyOracle) see(r *kgo.Record) {
	if len(r.Value) != valueBytes || int64(binary.BigEndian.Uint64(r.Value)) >= o.records {
		o.strange++
		return
	}
	n := int64(binary.BigEndian.Uint64(r.Value))
	switch at, bit := &o.seen[n/64], uint64(1)<<(n%64); {
	case *at&bit != 0:
		o.doubled++
	case n+1 < o.last[r.Partition]:
		o.late++
		fallthrough
	default:
		*at |= bit
	}
	o.last[r.Partition] = n + 1
}

func (o *copyOracle) verdict() error {
	for n := range o.records {
		if o.seen[n/64]>>(n%64)&1 == 0 {
			o.lost++
		}
	}
	if o.lost+o.doubled+o.late+o.strange == 0 {
		return nil
	}
	return fmt.Errorf("%d records lost, %d doubled, %d out of order, %d that were never written",
		o.lost, o.doubled, o.late, o.strange)
}

// countOracle expects the counts 1, 2, 3 and so on of each key, up to the number of its records in
// the input.
type countOracle struct {
	w workload
	// cut is true if the system was stopped early. The last counts of a key may then be missing.
	cut bool
	// seen is the last count of each key.
	seen []uint32
	// fault is the first wrong record.
	fault error
}

// see checks that r has the next count of its key. The key and the count are 8-byte numbers, and
// the key must be one of the workload.
func (o *countOracle) see(r *kgo.Record) {
	if o.fault != nil {
		return
	}
	if len(r.Key) != 8 || len(r.Value) != 8 || binary.BigEndian.Uint64(r.Key) >= uint64(o.w.keys) {
		o.fault = fmt.Errorf("offset %d of partition %d is no count of a key", r.Offset, r.Partition)
		return
	}
	key := binary.BigEndian.Uint64(r.Key)
	count, before := binary.BigEndian.Uint64(r.Value), uint64(o.seen[key])
	if count != before+1 {
		o.fault = fmt.Errorf("offset %d of partition %d: key %d has count %d after %d",
			r.Offset, r.Partition, key, count, before)
	}
	o.seen[key] = uint32(count)
}

func (o *countOracle) verdict() error {
	if o.fault != nil {
		return o.fault
	}
	if o.left() > 0 && !o.cut {
		return errors.New("counts are missing at the end")
	}
	return o.surplus()
}

// left subtracts the input records from the counts seen, and returns how many were not counted.
func (o *countOracle) left() (missing int64) {
	keys := newDraw(o.w)
	for range o.w.records {
		if key := keys.next(); o.seen[key] > 0 {
			o.seen[key]--
		} else {
			missing++
		}
	}
	return missing
}

// surplus returns an error if a key was counted more often than the input has it. It must be called
// after left, which has subtracted the input.
func (o *countOracle) surplus() error {
	for key, n := range o.seen {
		if n != 0 {
			return fmt.Errorf("key %d was counted %d times too often", key, n)
		}
	}
	return nil
}
