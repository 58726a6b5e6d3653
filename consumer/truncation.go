package consumer

import (
	"context"
	"slices"

	"github.com/IBM/sarama"

	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/wire"
)

// Truncation detection (KIP-320). After an unclean leader election, the new leader has a shorter
// log and appends different records. Once that log grows past the fetch offset, a fetch cannot
// detect the loss. Each new leader is therefore first asked for the end offset of the last leader
// epoch that was read.

// unproved is a value of partition.proved that matches no leader epoch.
const unproved = -2

// prove checks the partitions with a new leader for truncation, and returns those that may be
// fetched. It gives up the partitions that the broker does not lead, and leaves those with a
// retriable error for the next call. A broker that does not support the request is trusted.
func (f *fetcher) prove(ctx context.Context, parts []*partition) ([]*partition, error) {
	var q wire.EpochsRequest
	var proved, asked []*partition
	for _, p := range parts {
		if p.proved != p.leaderEpoch && p.epoch >= 0 {
			asked = append(asked, p)
			q.Partitions = append(q.Partitions, wire.EpochPartition{
				Topic: f.bare(p), Partition: p.at.Partition, LeaderEpoch: p.leaderEpoch, Epoch: p.epoch,
			})
			continue
		}
		// No check is needed: the epoch of the last record is unknown, as before the first read, or
		// the log of this leader has passed the check already.
		p.proved = p.leaderEpoch
		proved = append(proved, p)
	}
	if len(asked) == 0 {
		return proved, nil
	}
	ends, err := kafka.CallConn(ctx, f.cluster, kafka.Fetch, f.addr,
		func(c *kafka.Conn) ([]wire.EpochEnd, error) { return c.Epochs(&q) })
	// The preflight check at the job's start has already warned that such a broker cannot detect
	// truncation.
	if kafka.Unsupported(err) {
		for _, p := range asked {
			p.proved = p.leaderEpoch
		}
		return parts, nil
	}
	if err != nil {
		return nil, f.failed(ctx, parts, err)
	}
	left := map[*partition]bool{}
	for _, p := range asked {
		i := slices.IndexFunc(ends, func(e wire.EpochEnd) bool {
			return e.Topic == f.bare(p) && e.Partition == p.at.Partition
		})
		if i < 0 {
			left[p] = true
			continue
		}
		class, err := f.compare(p, ends[i])
		switch class {
		case kafka.OK:
			proved = append(proved, p)
		case kafka.Retry:
		case kafka.Refresh:
			left[p] = true
		default:
			return nil, err
		}
	}
	f.leave(left)
	if len(proved) == 0 {
		return nil, sleep.For(ctx, retryPause)
	}
	return proved, nil
}

// compare checks the OffsetForLeaderEpoch response for one partition, and returns its error class.
// If the last epoch that was read ends below the fetch offset in the leader's log, records that the
// job has read were truncated. That stops the consumer, unless the user has accepted the loss
// (Source.AcceptLoss). A negative end means that the leader does not know the epoch, and passes the
// check.
func (f *fetcher) compare(p *partition, e wire.EpochEnd) (kafka.Class, error) {
	if code := sarama.KError(e.Code); code != sarama.ErrNoError {
		err := &kafka.Error{Op: "ask where the records of earlier leaders end", Code: code}
		f.consumer.errors.count(err)
		return kafka.Classify(kafka.FetchBatch, err), err
	}
	if e.End >= 0 && e.End < p.next {
		gap := &GapError{Source: p.source, Topic: p.topic, Partition: p.at.Partition, Wanted: p.next, End: e.End}
		if err := f.consumer.skip(p, gap); err != nil {
			return kafka.Stop, err
		}
	}
	p.proved = p.leaderEpoch
	return kafka.OK, nil
}
