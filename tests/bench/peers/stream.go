package main

import (
	"context"
	"encoding/binary"
	"sort"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/record"
)

// stream sends input at a fixed rate and reads the results.
type stream struct {
	workload
	// begin is when pacing has started. The schedule of the records counts from it.
	begin time.Time
	// timed is the sampling factor: latency is measured only for keys that are multiples of it. At
	// any rate, that gives about as many samples as all keys give at the default rate (pace).
	timed uint64
	// numbers is for workloads that count, whose results have only a key and its count so far. It
	// maps such a result to the number of the input record that caused it. The map has no pointers,
	// because the garbage collector would scan those on the core that also runs the broker.
	numbers map[keyCount]int64
	// late is the sender's longest delay after the warm-up. It may be read after flow returns.
	late time.Duration
	// between is the mean time between commits after the warm-up. It may be read after flow
	// returns.
	between time.Duration
	// each is called for each sampled result after the warm-up, always from the same goroutine. due
	// is the record's scheduled send time.
	each func(partition int32, due, now time.Time)
}

type keyCount struct{ key, count uint64 }

func newStream(w workload, each func(partition int32, due, now time.Time)) *stream {
	s := &stream{workload: w, timed: uint64(max(1, w.rate/pace)), numbers: map[keyCount]int64{}, each: each}
	if !w.counts() {
		return s
	}
	keys, counts := newDraw(w), make([]uint64, w.keys)
	for i := range w.records {
		if key := keys.next(); key%s.timed == 0 {
			counts[key]++
			s.numbers[keyCount{key, counts[key]}] = i
		}
	}
	return s
}

// due returns the scheduled send time of a record.
func (s *stream) due(number int64) time.Time { return s.begin.Add(s.workload.due(number)) }

// flow sends the input, and reads until each record has a result. It sends the first
// workload.lead records, or at least one, at once, and starts pacing when they have their results.
// Otherwise a system that starts slowly would have a backlog, and little spare CPU to clear it.
func (s *stream) flow(ctx context.Context, j job) error {
	ctx, cancel := context.WithTimeout(ctx, s.lasts()+3*patience)
	defer cancel()
	cluster, err := kafka.Open(ctx, kafka.Options{Brokers: []string{j.broker}, RequestTimeout: patience})
	if err != nil {
		return err
	}
	defer cluster.Close()
	in, out := newSender(endpoint{cluster, j.broker, j.in}, s.workload),
		newReceiver(endpoint{cluster, j.broker, j.out}, s.workload)
	for lead := max(1, s.lead); in.sent < lead; {
		if err := in.send(ctx, lead); err != nil {
			return err
		}
	}
	if err := out.receive(ctx, in.sent, s.take); err != nil {
		return err
	}
	s.begin = time.Now()
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return s.send(ctx, in) })
	g.Go(func() error { return s.receive(ctx, out) })
	return g.Wait()
}

// receive reads the results of all records. It measures the time between commits only after the
// warm-up, which ends at the record number that workload.settles returns.
func (s *stream) receive(ctx context.Context, out *receiver) error {
	if err := out.receive(ctx, s.settles(), s.take); err != nil {
		return err
	}
	out.markers = nil // forget the commits of the warm-up
	err := out.receive(ctx, s.records, s.take)
	s.between = out.between()
	return err
}

// send batches as a Kafka producer does: it waits until the oldest unsent record is overdue by the
// duration linger, and then writes all due records. It does not pause while it is behind schedule.
func (s *stream) send(ctx context.Context, in *sender) error {
	for in.sent < s.records {
		if err := sleep.For(ctx, time.Until(s.due(in.sent))+linger); err != nil {
			return err
		}
		now := time.Now()
		if in.sent >= s.settles() {
			s.late = max(s.late, now.Sub(s.due(in.sent)))
		}
		until := sort.Search(int(s.records), func(number int) bool { return s.due(int64(number)).After(now) })
		if err := in.send(ctx, int64(until)); err != nil {
			return err
		}
	}
	return nil
}

// take measures the latency of results. It skips malformed ones, which the oracle reports. It also
// skips the keys that are not sampled, and the records of the warm-up. A copy has the number of its
// record in its value. For a count, s.numbers gives that number.
func (s *stream) take(results []record.Record, now time.Time) {
	counts, from := s.counts(), s.settles()
	for i := range results {
		r := &results[i]
		if len(r.Key) != 8 || len(r.Value) < 8 || binary.BigEndian.Uint64(r.Key)%s.timed != 0 {
			continue
		}
		number := int64(binary.BigEndian.Uint64(r.Value))
		if counts {
			number = s.numbers[keyCount{binary.BigEndian.Uint64(r.Key), uint64(number)}]
		}
		if number >= from {
			s.each(r.Partition, s.due(number), now)
		}
	}
}
