package txsink

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/weirstream/weir/internal/broker/fetchwait"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/wire"
)

// This file reads raw record batches, including transaction markers and aborted records. Recovery
// needs them to find out how a transaction ended.

const (
	fetchBytes = 256 << 10
	fetchWait  = 100 * time.Millisecond
)

// offsetRange is the offsets [from, end) of a partition.
type offsetRange struct {
	kafka.TopicPartition
	from, end int64
	// uncommitted reads past the last stable offset. Otherwise a read waits for it to reach end.
	uncommitted bool
}

// eachBatch calls visit for each record batch of r, including markers and aborted batches. Unless
// r.uncommitted is set, visible is true for the batches that a read_committed consumer gets.
func (t *Transactions) eachBatch(
	ctx context.Context, r offsetRange, visit func(b *wire.Batch, visible bool) error,
) error {
	var filter wire.CommittedFilter
	var wait fetchwait.Partition
	for r.from < r.end {
		sent := time.Now()
		got, err := t.fetch(ctx, r, wait.Wait(r.from, fetchWait))
		if err != nil {
			return err
		}
		end := got.LastStable
		if r.uncommitted {
			end = got.HighWatermark
		}
		wait.Note(fetchwait.Response{Next: r.from, End: end, Empty: len(got.Records) == 0, Took: time.Since(sent)})

		filter.Reset(got.Aborted)
		for data := got.Records; len(data) > 0 && r.from < r.end; {
			var b wire.Batch
			b, data, err = wire.Next(data)
			// A response may end in the middle of a batch. The next fetch begins with that batch.
			if errors.Is(err, wire.ErrCut) {
				break
			}
			if err == nil {
				err = visit(&b, filter.Accept(&b))
			}
			if err != nil {
				return fmt.Errorf("record batch of %s at offset %d: %w", r.Topic, r.from, err)
			}
			r.from = max(r.from, b.LastOffset+1)
		}
	}
	return nil
}

// fetch returns the first record batches of r. The broker waits for records for at most the
// duration wait, so the result may be empty.
func (t *Transactions) fetch(ctx context.Context, r offsetRange, wait time.Duration) (got *wire.Fetched, err error) {
	req := &wire.FetchRequest{
		MaxWait: int32(wait / time.Millisecond), MaxBytes: fetchBytes, Uncommitted: r.uncommitted,
		Partitions: []wire.FetchPartition{
			{Topic: r.Topic, Partition: r.Partition, Offset: r.from, LeaderEpoch: -1, MaxBytes: fetchBytes},
		},
	}
	op := "read " + r.String()
	if r.Topic == t.opts.Ledger {
		op = "read the ledger"
	}

	err = t.onLeader(ctx, r.TopicPartition, kafka.FetchBatch, op, func(c *kafka.Conn) (int16, error) {
		resp, err := c.Fetch(req)
		if err != nil {
			return 0, err
		}

		got = resp.Partition(r.Topic, r.Partition)
		switch {
		case resp.Code != 0:
			return resp.Code, nil
		case got == nil && resp.Throttle > 0: // a throttled fetch returns no partitions
			got = &wire.Fetched{}
		case got == nil:
			return 0, errNoAnswer
		}
		return got.Code, nil
	})
	return got, err
}
