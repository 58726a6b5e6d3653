package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/wire"
	"github.com/weirstream/weir/record"
)

// receiver reads results as a read_committed consumer, to time their arrival. The oracle checks
// them afterwards, with another client.
type receiver struct {
	endpoint
	// next is the next request. It has the offset that each partition is read up to.
	next wire.FetchRequest
	// filter drops the batches of aborted transactions.
	filter  wire.CommittedFilter
	records []record.Record
	// seen is how many results have come.
	seen int64
	// markers are the arrival times of the transaction markers in the first partition.
	markers []time.Time
}

// between returns the mean time between markers, or 0 if there are fewer than two.
func (r *receiver) between() time.Duration {
	gaps := len(r.markers) - 1
	if gaps < 1 {
		return 0
	}
	return r.markers[gaps].Sub(r.markers[0]) / time.Duration(gaps)
}

func newReceiver(from endpoint, w workload) *receiver {
	r := &receiver{endpoint: from, next: wire.FetchRequest{MaxWait: 100, MaxBytes: 50 << 20}}
	for p := range int32(w.partitions()) {
		r.next.Partitions = append(r.next.Partitions, wire.FetchPartition{
			Topic: from.topic, Partition: p, LeaderEpoch: -1, MaxBytes: 1 << 20,
		})
	}
	return r
}

// receive passes results and their arrival time to take. It returns when r.seen reaches until.
func (r *receiver) receive(ctx context.Context, until int64, take func([]record.Record, time.Time)) error {
	for r.seen < until {
		resp, err := kafka.CallConn(ctx, r.cluster, kafka.Fetch, r.addr,
			func(c *kafka.Conn) (*wire.FetchResponse, error) { return c.Fetch(&r.next) })
		if err == nil {
			now := time.Now()
			err = kerr.ErrorForCode(resp.Code)
			for i := range resp.Partitions {
				err = cmp.Or(err, r.read(&resp.Partitions[i], func(results []record.Record) { take(results, now) }))
			}
		}
		if err != nil {
			return fmt.Errorf("after %d of %d results in %s: %w", r.seen, until, r.topic, err)
		}
	}
	return nil
}

// read passes the committed records of one partition of a fetch response to take, batch by batch.
// It advances the offset for the next fetch, and notes when transaction markers arrive.
func (r *receiver) read(p *wire.Fetched, take func([]record.Record)) error {
	r.filter.Reset(p.Aborted)
	for data := p.Records; len(data) > 0; {
		batch, rest, err := wire.Next(data)
		// The size limit of the fetch has cut the last batch off. The next fetch gets it again.
		if errors.Is(err, wire.ErrCut) {
			break
		}
		if err != nil {
			return err
		}
		data, r.next.Partitions[p.Partition].Offset = rest, batch.LastOffset+1
		if batch.Control && p.Partition == 0 {
			r.markers = append(r.markers, time.Now())
		}
		if !r.filter.Accept(&batch) {
			continue
		}
		all, err := batch.Records(nil)
		if err != nil {
			return err
		}
		if r.records, err = all.Append(r.records[:0], record.Record{Partition: p.Partition}, batch.Count); err != nil {
			return err
		}
		r.seen += int64(len(r.records))
		take(r.records)
	}
	return kerr.ErrorForCode(p.Code)
}
