package consumer

import (
	"context"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/broker/fetchwait"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/wire"
)

// This file times the fetches. There are two delays: how long a broker may wait for records before
// it responds, and how long the fetcher lingers before its next request, so that more records
// gather.

// An idle job skips checkpoints, so a barrier that is overdue by idleAfter shows that the job is
// idle. A broker may then hold an empty fetch for idleWait, and still answers as soon as a record
// arrives. idleWait is below sight.Jitter, the delay from which a late response counts as an outage.
const (
	idleAfter = time.Second
	idleWait  = 250 * time.Millisecond
)

// maxWait returns how long the broker may wait for records. That is Options.MaxWait. If that option
// has its default value, it is replaced by idleWait while the job is idle.
func (c *Consumer) maxWait(now time.Time) time.Duration {
	if c.opts.MaxWait != DefaultMaxWait {
		return c.opts.MaxWait
	}
	if due := c.barrier.Load(); due != nil && now.Sub(*due) >= idleAfter {
		return idleWait
	}
	return c.opts.MaxWait
}

// adjustWait lets the response for a partition decide the wait of its next fetch. Reads from tiered
// storage need a longer wait; see package fetchwait. It warns if even that wait has brought no
// records.
func (f *fetcher) adjustWait(p *partition, got *wire.Fetched, took time.Duration) {
	if got == nil {
		return
	}

	if p.wait.Note(fetchwait.Response{Next: p.next, End: got.LastStable, Empty: len(got.Records) == 0, Took: took}) {
		tp := kafka.TopicPartition{Topic: p.topic, Partition: p.at.Partition}
		f.unread.Warn(f.consumer.opts.Logger, "a broker returns no records below the end of a partition, trying again; "+
			"its tiered storage may be slow or down", "broker", f.addr, "partition", tp.String(),
			"offset", p.next, "end", got.LastStable, "waited", took.Round(time.Second))
	}
}

// mayLag reports whether records may be waiting for the next fetch: the partition is paused,
// rewinding or under backpressure, or is not fetched to its known end. The size of a response does
// not tell that, because a well compressed backlog also yields small responses.
func (p *partition) mayLag() bool {
	return p.flow.stopped() || p.flow.rewind.Load() != nil || p.lacksRoom() || p.next < p.progress.end.Load()
}

// linger returns the delay before the next fetch, after a response of the given size. Only a small
// response causes a delay: one below littleBytes and below half of FetchBytes. An empty response
// causes none, because the broker has already waited.
//
// The delay is shortened so that it ends at least Options.Linger before the next barrier is due;
// see ExpectBarrier.
func (c *Consumer) linger(bytes int) time.Duration {
	o := &c.opts
	if bytes == 0 || bytes >= min(littleBytes, int(o.FetchBytes)/2) {
		return 0
	}
	if due := c.barrier.Load(); due != nil {
		// A barrier that is overdue by Linger or more may come at any time, so it is ignored.
		if left := time.Until(*due); left > -o.Linger {
			return min(max(left-o.Linger, 0), o.Linger)
		}
	}
	return o.Linger
}

// longestDelay is how long the consumer and the broker may delay a response on purpose.
func (c *Consumer) longestDelay() time.Duration { return 2*c.opts.MaxWait + c.opts.Linger }

// lingerFor waits for d, or until a stream waits for a fetch of its table.
func (f *fetcher) lingerFor(ctx context.Context, d time.Duration) error {
	if d <= 0 {
		return ctx.Err()
	}

	timer := time.NewTimer(d)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-timer.C:
			return nil
		case <-f.hurry:
			if slices.ContainsFunc(f.holding(), (*partition).needsFetch) {
				return nil
			}
		}
	}
}

// ExpectBarrier tells when the next barrier is due. No fetch lingers just before that: a record
// that misses a barrier waits a whole interval for its commit. Any goroutine may call it.
func (c *Consumer) ExpectBarrier(due time.Time) { c.barrier.Store(&due) }
