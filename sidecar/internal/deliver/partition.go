package deliver

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/consumer"
	"github.com/weirstream/weir/internal/base/backoff"
	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/formats/readmark"
	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/internal/remote/destination/decode"
	"github.com/weirstream/weir/record"
)

// quietPoll is the time after which the writer of a quiet partition gets an empty batch.
const quietPoll = 2 * time.Second

// waitingPoll is the pause after destination.ErrWaiting. It also replaces quietPoll while the writer has
// parked records, which the destination has refused for now and which the writer tries again.
const waitingPoll = 250 * time.Millisecond

// partition passes the records of one partition to its writer, and retries after failures.
type partition struct {
	reader *reader
	number int32
	// fetched has an element when the lane, the consumer's queue for this partition, may have
	// records.
	fetched chan struct{}
	losses  losses
	grant   atomic.Pointer[grant]
	// markAt is Consumer.Mark for this partition. It is set before each run.
	markAt func(offset int64) readmark.Mark
	// halted is true once the partition is out of delivery for the rest of the attempt. It belongs
	// to the goroutine of the reader.
	halted bool
	// savedHistory is the history that the checkpoint store has (loss_notes.go). delay is the pause
	// before the next retry. These five fields belong to the goroutine of run, while there is one.
	savedHistory history
	collector    collector
	writer       destination.Writer
	decoder      *decode.Decoder
	delay        backoff.Delay
	mu           struct {
		sync.Mutex
		progress
	}
}

// progress is the part of a partition that other goroutines read.
type progress struct {
	cursor record.Position
	// end is the highest known last stable offset, and records counts the acknowledged records.
	end, records int64
	// rejected counts the records that the destination has set aside.
	rejected int64
	// leftAlone counts the records that the destination has skipped, because their rows exist.
	leftAlone int64
	// buffered counts the offsets after the cursor that the writer has taken.
	buffered int64
	// parks is true while the writer has records that it tries again.
	parks bool
	// isHeld is true if the next record waits for a checkpoint that this Group will not learn of.
	isHeld bool
	// problem is nil unless the partition is blocked.
	problem *problem
}

// lacks reports whether the destination is yet to get a record before end.
func (p *progress) lacks(end int64) bool { return p.cursor.Offset < end && !p.isHeld }

func newPartition(r *reader, cursor record.Position) *partition {
	p := &partition{
		reader: r, number: cursor.Partition, fetched: make(chan struct{}, 1), writer: r.to.Writer(cursor.Partition),
		delay: backoff.Delay{Min: minRetry, Max: maxRetry, Jitter: true}, decoder: r.schemas.NewDecoder(),
	}
	p.mu.cursor = cursor
	return p
}

// run writes the records of lane until ctx ends or the writer returns destination.ErrMoved. A call
// in flight goes on until the context calls ends. While no records arrive, the writer regularly gets
// an empty batch, so that it can complete a file or retry refused records.
func (p *partition) run(ctx, calls context.Context, lane *consumer.Lane) error {
	p.collector = collector{maxRecords: p.reader.Batch, maxBytes: p.reader.prefetch(), whole: p.reader.Atomic}
	defer p.collector.pending.Reset()
	defer p.flushLast(calls)
	quiet := time.NewTimer(quietPoll)
	defer quiet.Stop()
	next := p.progress().cursor
	for ctx.Err() == nil {
		b, took := p.collector.take(lane, next)
		if took {
			next = b.Next
			p.noteEnd(p.collector.pending.Next)
			p.checkMovedKeys(b.Records)
		} else {
			if err := p.flushAtEnd(ctx, calls, next); err != nil {
				return err
			}
			select {
			case <-p.fetched:
				continue
			case <-ctx.Done():
				continue
			case <-quiet.C:
			}
		}
		if err := p.deliver(ctx, calls, b); err != nil {
			return err
		}
		p.collector.drop(b)
		if p.progress().parks {
			quiet.Reset(waitingPoll)
		} else {
			quiet.Reset(quietPoll)
		}
	}
	return ctx.Err()
}

// deliver writes all of b. It fails only when ctx ends, or with destination.ErrMoved.
func (p *partition) deliver(ctx, calls context.Context, b destination.Batch) error {
	if p.reader.covering != nil {
		b.Checkpoint = p.reader.covering()
	}
	for rest := b; ; {
		taken, err := p.write(ctx, calls, rest)
		rest.Records = rest.Records[taken:]
		if err != nil {
			if err := p.awaitRetry(ctx, err, rest); err != nil {
				return err
			}
		} else if len(rest.Records) == 0 {
			return nil
		}
	}
}

// write decodes the first records of b, and passes them to the writer until it has taken them all
// or a write fails. It returns the number of records that the writer has taken, also after an
// error.
func (p *partition) write(ctx, calls context.Context, b destination.Batch) (taken int, err error) {
	p.noteCaughtUp()
	if err := p.saveHistory(ctx); err != nil {
		return 0, err
	}

	rest, err := p.decoder.Decode(ctx, b)
	if err != nil {
		return 0, err
	}
	for {
		done, err := p.writer.Write(ctx, calls, rest)
		if err != nil {
			return taken, err
		}
		p.advance(done, rest.After(done.Taken))
		p.delay.Reset()
		taken += done.Taken
		if done.Taken > 0 {
			signal(p.reader.acknowledged)
		}
		rest.Records = rest.Records[done.Taken:]
		if len(rest.Records) == 0 {
			return taken, nil
		}
	}
}

// awaitRetry handles a failed write of b, and pauses before the retry. It returns an error if there is
// no retry: ctx has ended, or the stored cursor has moved and the reader must start again.
func (p *partition) awaitRetry(ctx context.Context, cause error, b destination.Batch) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	offset := b.Next.Offset
	if len(b.Records) > 0 {
		offset = b.Records[0].Offset
	}
	pause := p.noteFailure(cause, offset)
	if errors.Is(cause, destination.ErrMoved) {
		return cause
	}
	return sleep.For(ctx, pause)
}

// noteFailure records for the status why a write from offset on has failed, and returns the pause
// before the retry. destination.ErrWaiting and destination.ErrMoved are no failures, and make an
// earlier problem out of date.
func (p *partition) noteFailure(cause error, offset int64) time.Duration {
	if errors.Is(cause, destination.ErrMoved) || errors.Is(cause, destination.ErrWaiting) {
		p.unblock()
		return waitingPoll
	}
	r, refused := p.reader, ""
	failed, ok := errors.AsType[*destination.Error](cause)
	if !ok {
		failed = &destination.Error{Cause: cause}
	}
	if failed.Refused {
		refused = p.recordID(offset)
	}
	p.block(failed.Cause, refused)
	if failed.AtOnce {
		return 0
	}
	r.failing.Warn(r.logger, "a "+r.Key+" call failed; retrying",
		"topic", r.sink.Topic, "partition", p.number, "offset", offset, "error", failed.Cause)
	return max(p.delay.Next(), failed.RetryAfter)
}

// advance records a successful write. next is the position after the taken records. It clears the
// partition's problem, unless the destination keeps refusing a parked record.
func (p *partition) advance(done destination.Progress, next record.Position) {
	var lasting *problem
	if c, r := done.Conflict, p.reader; c != nil {
		lasting = &problem{cause: c.Cause, refused: p.recordID(c.Offset), since: c.Since}
		r.failing.Warn(r.logger, r.Key+" keeps refusing a record; retrying",
			"topic", r.sink.Topic, "partition", p.number, "offset", c.Offset, "error", c.Cause)
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	p.mu.cursor, p.mu.buffered = done.Cursor, max(0, next.Offset-done.Cursor.Offset)
	p.mu.records += int64(done.Taken - done.Rejected - done.LeftAlone - done.Deferred)
	p.mu.leftAlone += int64(done.LeftAlone)
	p.mu.rejected += int64(done.Rejected)
	p.mu.parks, p.mu.problem = done.Parks, lasting
}

func (p *partition) recordID(offset int64) string {
	return fmt.Sprintf("%s/%d/%d", p.reader.sink.Topic, p.number, offset)
}

// moveTo sets the cursor. A problem stays until a write succeeds.
func (p *partition) moveTo(cursor record.Position) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mu.cursor, p.mu.buffered = cursor, 0
}

func (p *partition) unblock() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mu.problem = nil
}

// block records why the cursor does not advance. refused is the ID of the record at fault, or "".
func (p *partition) block(cause error, refused string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mu.problem = p.mu.problem.followedBy(cause, refused)
}

func (p *partition) noteHeld() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mu.isHeld = true
}

// noteNetted counts records as written that a later record of their key has replaced.
func (p *partition) noteNetted(records int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mu.records += int64(records)
}

func (p *partition) noteEnd(offset int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mu.end = max(p.mu.end, offset)
}

// progress returns the current progress. If the partition has no problem of its own, it reports that
// of its reader, which blocks all the reader's partitions.
func (p *partition) progress() progress {
	p.mu.Lock()
	now := p.mu.progress
	p.mu.Unlock()
	if now.problem == nil {
		now.problem = p.reader.problem.Load()
	}
	return now
}
