package deliver

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/weirstream/weir/consumer"
	"github.com/weirstream/weir/internal/base/backoff"
	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/remote/service"
	"github.com/weirstream/weir/record"
)

// growAfter is the number of successful calls in a row after which a halved batch doubles.
const growAfter = 8

// partition posts the records of one partition in order, with one call in flight.
type partition struct {
	reader *reader
	number int32
	// fetched has an element when the lane may have records.
	fetched chan struct{}
	// turn has an element when caller may be able to begin a call.
	turn   chan struct{}
	caller *service.Caller
	// halted belongs to the goroutine of the reader.
	halted bool
	// limit is the most records in the next call, and successes counts the calls since it changed.
	// suspect is the result of the last caller.End. They and delay belong to the goroutine of run.
	limit, successes int
	suspect          bool
	delay            backoff.Delay
	mu               struct {
		sync.Mutex
		progress
	}
}

// progress is the part of a partition that other goroutines read.
type progress struct {
	cursor record.Position
	// end is the highest known last stable offset, and records counts the acknowledged records.
	end, records int64
	// problem is nil unless the partition is blocked.
	problem *problem
}

func newPartition(r *reader, cursor record.Position) *partition {
	p := &partition{
		reader: r, number: cursor.Partition, fetched: make(chan struct{}, 1), limit: r.sink.Deliver.Batch,
		delay: backoff.Delay{Min: minRetry, Max: maxRetry, Jitter: true}, turn: make(chan struct{}, 1),
	}
	p.caller = r.throttle.NewCaller(func() { signal(p.turn) })
	p.mu.cursor = cursor
	return p
}

// run posts the records of lane until ctx ends. A call in flight goes on until calls ends.
func (p *partition) run(ctx, calls context.Context, lane *consumer.Lane) {
	var pending record.Batch
	defer pending.Reset()
	for ctx.Err() == nil {
		if !p.take(lane, &pending) {
			select {
			case <-p.fetched:
			case <-ctx.Done():
			}
			continue
		}
		p.noteEnd(pending.Next)
		if p.deliver(ctx, calls, &pending) != nil {
			return
		}
		pending.Reset()
	}
}

// take copies waiting records into pending, so that one call can carry several small fetches. It
// reports whether the lane had anything, which may be only a new offset.
func (p *partition) take(lane *consumer.Lane, pending *record.Batch) (took bool) {
	for len(pending.Records) < p.reader.sink.Deliver.Batch && pending.Bytes < p.reader.prefetch() {
		b := lane.Poll()
		if b == nil {
			break
		}
		pending.KeepAll(b.Records)
		pending.Next, pending.LeaderEpoch, took = b.Next, b.LeaderEpoch, true
		lane.Release(b)
	}
	return took
}

// deliver posts all records of b and moves the cursor behind b. It fails only when a context ends.
func (p *partition) deliver(ctx, calls context.Context, b *record.Batch) error {
	for rest := b.Records; len(rest) > 0; {
		n, err := p.post(ctx, calls, rest)
		if failed, ok := errors.AsType[*service.Error](err); ok {
			err = p.recover(ctx, failed, rest[:n])
		} else if err == nil {
			p.advance(rest[n-1].Offset+1, b.LeaderEpoch, n)
			p.succeeded()
			rest = rest[n:]
		}
		if err != nil {
			return err
		}
	}
	p.advance(b.Next, b.LeaderEpoch, 0)
	return nil
}

// post makes one call with the first n of records.
func (p *partition) post(ctx, calls context.Context, records []record.Record) (n int, err error) {
	size, err := p.awaitTurn(ctx)
	if err != nil {
		return 0, err
	}
	call := newCall(p.reader.sink, records[:min(len(records), size, p.limit)])
	begin := time.Now()
	err = p.reader.client.Post(calls, call)
	p.suspect = p.caller.End(len(call.Entries), time.Since(begin), err)
	return len(call.Entries), err
}

// awaitTurn waits until the throttle admits a call, and returns the most records that it may have.
func (p *partition) awaitTurn(ctx context.Context) (size int, err error) {
	for ctx.Err() == nil {
		if size, ok := p.caller.Begin(false); ok {
			return size, nil
		}
		select {
		case <-p.turn:
		case <-ctx.Done():
		}
	}
	p.caller.Cancel()
	return 0, ctx.Err()
}

// succeeded undoes the effects of earlier failures.
func (p *partition) succeeded() {
	r := p.reader
	r.stats.SetAvailable()
	signal(r.acknowledged)
	p.delay.Reset()
	if p.successes++; p.successes == growAfter {
		p.limit, p.successes = min(2*p.limit, r.sink.Deliver.Batch), 0
	}
}

// recover prepares the next call after a failed one. If a record may be the cause, the batch is
// halved at once. That delivers the records before a refused one, and gets below a size limit of
// the service (413). Otherwise recover pauses.
func (p *partition) recover(ctx context.Context, failed *service.Error, sent []record.Record) error {
	r := p.reader
	r.stats.Retried()
	p.successes = 0
	refused := ""
	switch {
	case failed.Kind != service.Failed:
		r.stats.SetUnavailable(failed)
		if failed.TimedOut || failed.Status == http.StatusServiceUnavailable { // one record can make the whole call wait
			p.limit = (len(sent) + 1) / 2
		}
	case len(sent) > 1:
		p.limit = len(sent) / 2
		p.block(failed, "")
		return nil
	case failed.TimedOut && !p.suspect: // other records time out too
		r.stats.SetUnavailable(failed)
		p.limit = 1
	default:
		r.stats.SetAvailable()
		p.limit, refused = 1, fmt.Sprintf("%s/%d/%d", r.sink.Topic, p.number, sent[0].Offset)
	}
	p.block(failed, refused)
	r.failing.Warn(r.logger, "a deliver call failed; retrying", "topic", r.sink.Topic, "partition", p.number, "offset", sent[0].Offset, "error", failed)
	return sleep.For(ctx, max(p.delay.Next(), failed.RetryAfter))
}

// advance moves the cursor to offset, over n acknowledged records. epoch may be that of a later
// record: the log then reaches offset in that epoch too, unless it is truncated.
func (p *partition) advance(offset int64, epoch int32, n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mu.cursor.Offset, p.mu.cursor.LeaderEpoch = offset, epoch
	p.mu.records += int64(n)
	p.mu.problem = nil
}

func (p *partition) block(cause error, refused string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mu.problem = p.mu.problem.followedBy(cause, refused)
}

func (p *partition) noteEnd(offset int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mu.end = max(p.mu.end, offset)
}

// progress returns the current progress. A problem of the reader is one of all its partitions.
func (p *partition) progress() progress {
	p.mu.Lock()
	now := p.mu.progress
	p.mu.Unlock()
	if now.problem == nil {
		now.problem = p.reader.problem.Load()
	}
	return now
}
