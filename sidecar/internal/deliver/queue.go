package deliver

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/weirstream/weir/consumer"
	"github.com/weirstream/weir/internal/base/backoff"
	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/record"
)

// The partitions of a table read and decode their records while the writer is busy with earlier ones.
// This file has their queues, and divides the memory among them.

const (
	// maxQueuedBytes limits the queues of a table together. A partition with an empty queue may add one
	// polled batch beyond it.
	maxQueuedBytes = 32 << 20
	// blockedPoll is the time between two checks whether an open transaction keeps a partition waiting.
	blockedPoll = time.Second
)

// queue has the records of one partition that are read and not yet taken. joint.mu guards its fields.
// The partition's goroutine only appends, so the writer uses the first records without the lock.
type queue struct {
	*partition
	records []record.Record
	// undecodable is for destination.Batch.Undecodable, and bytes is the memory of records.
	undecodable map[int64]error
	bytes       int
	// at is the position after the taken records, and next that after the queued ones.
	at, next record.Position
	// released is the offset before which records may be written.
	released int64
	// foreign is for the records of other producers; see joint.releaseForeign.
	foreign foreignMark
	// retryAt is zero unless the writer has refused to go on in this partition. The partition is then
	// stuck, and no other one waits for it.
	retryAt time.Time
	// polled is when the partition last got a batch, or had no room for one. isAbsent is true if the
	// others have stopped waiting for it since its last batch.
	polled   time.Time
	isAbsent bool
	// blocked is the result of consumer.Lane.Blocked. It is zero unless an open transaction hides the next
	// records. isDecoding is true while those wait for the schema registry.
	blocked    time.Time
	isDecoding bool
}

func (q *queue) isStuck() bool { return !q.retryAt.IsZero() }

// before returns the queued records before an offset.
func (q *queue) before(offset int64) []record.Record {
	n, _ := slices.BinarySearchFunc(q.records, offset, func(r record.Record, offset int64) int {
		return cmp.Compare(r.Offset, offset)
	})
	return q.records[:n:n]
}

// holdsBack reports whether q has records that are not released.
func (q *queue) holdsBack() bool {
	return len(q.records) > 0 && q.records[len(q.records)-1].Offset >= q.released
}

// batch returns the released records. With passesMarkers, it extends to the next queued record.
func (q *queue) batch(passesMarkers bool) destination.Batch {
	b := destination.Batch{Records: q.before(q.released), Next: q.next, Undecodable: maps.Clone(q.undecodable)}
	if len(b.Records) < len(q.records) {
		b.Next.Offset = q.records[len(b.Records)].Offset
	}
	if !passesMarkers {
		b.Next.Offset = min(b.Next.Offset, max(q.released, q.at.Offset))
	}
	if b.Next.Offset == q.at.Offset {
		b.Next = q.at
	}
	return b
}

// apply records what has become of the batch b, and returns the number of taken records.
func (q *queue) apply(b destination.Batch, outcome destination.Outcome) (taken int) {
	if done := outcome.Progress; done != nil {
		taken = done.Taken
		if taken > 0 || len(b.Records) == 0 {
			q.at = b.After(taken)
		}
		// A partition that is refused again keeps the age of its problem, and its growing pause.
		if taken > 0 || outcome.Err == nil {
			q.advance(*done, q.at)
			q.delay.Reset()
			q.retryAt = time.Time{}
		}
	}
	if outcome.Err != nil {
		offset := b.Next.Offset
		if taken < len(b.Records) {
			offset = b.Records[taken].Offset
		}
		q.retryAt = time.Now().Add(q.noteFailure(outcome.Err, offset))
	}
	q.drop(taken)
	return taken
}

// drop removes the first n records. It keeps their array for the next ones, unless the queue is idle.
func (q *queue) drop(n int) {
	if len(q.records) == 0 {
		q.records = nil
		return
	}
	for i := 0; i < n && len(q.undecodable) > 0; i++ {
		delete(q.undecodable, q.records[i].Offset)
	}
	q.bytes -= sizeOf(q.records[:n])
	q.records = slices.Delete(q.records, 0, n)
}

// add appends copies of the records of b.
func (q *queue) add(b destination.Batch) {
	// The batch is never reset. The garbage collector frees its memory once the records are dropped.
	own := record.Batch{Records: q.records}
	own.KeepAll(b.Records)
	q.records, q.next = own.Records, b.Next
	q.bytes += sizeOf(b.Records)
	if q.undecodable == nil && len(b.Undecodable) > 0 {
		q.undecodable = map[int64]error{}
	}
	maps.Copy(q.undecodable, b.Undecodable)
	q.polled, q.isAbsent, q.blocked, q.isDecoding = time.Now(), false, time.Time{}, false
}

func sizeOf(records []record.Record) (bytes int) {
	for i := range records {
		r := &records[i]
		bytes += record.Overhead(1, len(r.Headers)) + len(r.Key) + len(r.Value)
		for _, h := range r.Headers {
			bytes += len(h.Key) + len(h.Value)
		}
	}
	return bytes
}

// read fills q from its lane until ctx ends.
func (j *joint) read(ctx context.Context, q *queue, lane *consumer.Lane) error {
	at := record.SourcePartition{Partition: q.number}
	tick := time.NewTicker(blockedPoll)
	defer tick.Stop()
	for ctx.Err() == nil {
		var polled *record.Batch
		if j.mayRead(q) {
			polled = lane.Poll()
		}
		if polled != nil {
			j.enqueue(ctx, q, polled)
			lane.Release(polled)
			continue
		}

		blocked := lane.Blocked(at)
		j.mu.Lock()
		q.blocked = blocked
		j.mu.Unlock()
		select {
		case <-q.fetched:
		case <-tick.C:
		case <-ctx.Done():
		}
	}
	return ctx.Err()
}

// enqueue decodes a polled batch into q. It retries until ctx ends.
func (j *joint) enqueue(ctx context.Context, q *queue, polled *record.Batch) {
	q.noteEnd(polled.Next)
	q.checkMovedKeys(polled.Records)
	rest := destination.Batch{Records: polled.Records, Next: q.next} // only this goroutine changes q.next
	rest.Next.Offset, rest.Next.LeaderEpoch = polled.Next, polled.LeaderEpoch

	delay := backoff.Delay{Min: minRetry, Max: maxRetry, Jitter: true}
	for {
		decoded, err := q.decoder.Decode(ctx, rest)
		if ctx.Err() != nil {
			return
		}
		if err != nil {
			j.noteUndecoded(q, err)
			_ = delay.Sleep(ctx) // the next round notices the end of ctx
			continue
		}

		j.mu.Lock()
		q.add(decoded)
		j.mu.Unlock()
		signal(j.wake)
		rest.Records = rest.Records[len(decoded.Records):]
		if len(rest.Records) == 0 {
			return
		}
	}
}

func (j *joint) noteUndecoded(q *queue, cause error) {
	j.mu.Lock()
	q.isDecoding = true
	j.mu.Unlock()
	q.block(cause, "")
	r := j.reader
	r.failing.Warn(r.logger, r.Key+" cannot decode a record; retrying",
		"topic", r.sink.Topic, "partition", q.number, "error", cause)
}

// mayRead reports whether q has room for a further batch. The records of the next checkpoint may take
// all memory, and those beyond it a quarter.
func (j *joint) mayRead(q *queue) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	if len(q.records) == 0 {
		return true
	}
	if q.isStuck() || j.announced.Load() == nil {
		return false
	}
	if cuts := j.pending(); cuts != nil && q.next.Offset >= endIn(cuts[0], q.number) {
		return j.usedBytes() < j.maxBytes/4
	}
	return j.usedBytes() < j.maxBytes
}

// usedBytes returns the memory of the queues. Stuck partitions may keep theirs indefinitely, so it counts
// half. The others then always have room, and all together never exceed twice the limit. The caller holds
// the lock.
func (j *joint) usedBytes() (bytes int) {
	for _, q := range j.queues {
		if q.isStuck() {
			bytes += q.bytes / 2
		} else {
			bytes += q.bytes
		}
	}
	return bytes
}
