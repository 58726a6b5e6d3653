package kafkastore

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/internal/base/progress"
	"github.com/weirstream/weir/record"
)

// Which files the store has follows from the records in an entry partition. Each process reads that
// partition into an index in memory. This file decides when the index is recent enough for a call,
// and reads the records that it lacks.
//
// A broker that has lost its leadership may answer with an old end of the partition. To prove where
// the end is, a view writes a sync record and reads up to it.
// docs/internals/decisions/025-checkpoints-in-kafka.md has the numbered rules.

// freshness says which changes a view must include.
type freshness int

const (
	// ownWrites includes the writes of this process, and all others that are older than maxLag.
	ownWrites freshness = iota
	// current includes all writes that were acknowledged before the call.
	current
)

// maxLag is the age at which a view is refreshed, whatever freshness the caller needs.
const maxLag = 20 * time.Second

// view keeps the index of one entry partition up to date. Any goroutine may use it.
type view struct {
	log       topicLog
	appender  *appender
	partition int32
	topic     *atomic.Pointer[topicInfo]

	// end is an offset that the partition is known to have reached.
	end atomic.Int64
	// refreshes counts the refreshes that have begun.
	refreshes atomic.Int64
	// liveBytes and changed are copies of index.bytes and index.changed, which can be read without
	// the lock. addedBytes is the size of all files ever read.
	liveBytes, changed, addedBytes atomic.Int64
	// damage is set once the partition has lost records. The error is kept, because later writes
	// move the end of the log past the lost offsets, and the loss could then not be detected again.
	damage atomic.Pointer[error]
	// sent has the entries of this process whose writer waits to learn whether they count.
	sent sentEntries

	// turn is a lock that a context can interrupt. It guards the fields below. It is held during
	// requests too, so that the callers that wait for it can share one refresh.
	turn  chan struct{}
	index *index
	// proven is the number of the last refresh that wrote a sync record and read past it.
	proven int64
	// refreshed is when the last complete refresh began.
	refreshed time.Time
	// complete is when the last complete refresh, or the last read from offset 0, began. The index
	// can lack only tombstones that were written later. Kafka deletes tombstones after a while, so
	// an index for which this time is too old is read again from the start (rule 6).
	complete time.Time
	// counted is the offset up to which addedBytes has counted. It keeps a file from being counted
	// twice if the partition is read again from the start.
	counted int64
}

func newView(log topicLog, partition int32, topic *atomic.Pointer[topicInfo]) *view {
	return &view{
		log: log, appender: newAppender(log, partition), partition: partition, topic: topic,
		turn: make(chan struct{}, 1), index: newIndex(partition),
	}
}

// age returns the time since t. It takes the greater of the monotonic and the wall-clock
// difference, because the monotonic clock pauses while a machine is suspended.
func age(t time.Time) time.Duration { return max(time.Since(t), time.Since(t.Round(0))) }

// use updates the index and calls f with it. If prove is false it writes nothing, and so has to
// believe the broker that answers.
func (v *view) use(ctx context.Context, need freshness, prove bool, f func(*index) error) error {
	before := v.refreshes.Load()
	select {
	case v.turn <- struct{}{}:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	defer func() { <-v.turn }()

	if err := v.damage.Load(); err != nil {
		return *err
	}

	var err error
	// A refresh that began after this call and wrote a sync record has already made the index
	// current. Any other caller that needs a current index refreshes it itself.
	if need == current && v.proven <= before || age(v.refreshed) > maxLag {
		err = v.refresh(ctx, prove)
	} else {
		err = v.catchUp(ctx)
	}
	if err == nil {
		err = v.index.check()
	}
	if err != nil {
		return err
	}
	return f(v.index)
}

// refresh finds the end of the partition and reads up to it (rule 5).
func (v *view) refresh(ctx context.Context, prove bool) (err error) {
	number := v.refreshes.Add(1)
	began := time.Now()
	if prove {
		_, err = v.append(ctx, marker(syncKey))
	} else {
		_, err = v.fetchOnce(ctx, 0)
	}
	if err == nil {
		err = v.catchUp(ctx)
	}
	if err != nil {
		return err
	}

	v.refreshed = began
	v.complete = began
	if prove {
		v.proven = number
	}
	return nil
}

// marker returns a sync record, or a swept record, which tells when unused chunks were last deleted
// (rule 8). Its value repeats its key.
func marker(key string) record.Record { return record.Record{Key: []byte(key), Value: []byte(key)} }

// catchUp reads the partition up to v.end, and on to the highest high watermark that any response
// reports (rule 5). Stopping at v.end could miss the removal of a file: if the removal was written
// twice, compaction may have kept only the later copy, which lies beyond v.end.
func (v *view) catchUp(ctx context.Context) error {
	for end := v.end.Load(); v.index.next < end; {
		p, err := v.fetchOnce(ctx, end)
		if err != nil {
			return err
		}
		end = max(end, p.end)
	}
	return nil
}

// fetchOnce applies one page. It fails if the broker has nothing new although the index is before end.
func (v *view) fetchOnce(ctx context.Context, end int64) (page, error) {
	from := v.index.next
	if from == 0 {
		v.complete = time.Now()
	}
	p, err := v.log.fetch(ctx, v.partition, from, manyBatches)
	if err != nil {
		return p, err
	}
	v.reached(p.end)

	topic := v.topic.Load()
	switch {
	case p.outOfRange && from == 0:
		return p, lostStart(topic.name, v.partition)
	// The log does not have the index's next offset, or Kafka may have deleted tombstones that the
	// index has not read. The index is dropped, and the retry reads the partition again.
	case p.outOfRange, age(v.complete) > max(topic.retention(), leastRetention)/2: // rule 6
		v.index = newIndex(v.partition)
		return p, temporaryf("partition %d of topic %s must be read again from its start", v.partition, topic.name)
	case p.next == from && from < end:
		return p, behind(topic.name, v.partition, end-1)
	}

	for i := range p.records {
		v.apply(&p.records[i], topic)
	}
	// Restart the caller's timeouts if the page has new records and more follow. The last page does
	// not count, because each retry writes a new sync record, and a call that keeps failing would
	// never time out.
	if v.counted < p.next && p.next < p.end {
		progress.Note(ctx)
	}
	v.index.next = p.next
	v.counted = max(v.counted, p.next)
	v.liveBytes.Store(v.index.bytes)
	v.changed.Store(v.index.changed)
	return p, nil
}

func lostStart(topic string, partition int32) error {
	return lost(topic, partition, "no longer starts at offset 0, so Kafka has deleted entries")
}

func behind(topic string, partition int32, offset int64) error {
	return temporaryf("the leader of partition %d of topic %s does not serve offset %d yet", partition, topic, offset)
}

func (v *view) apply(r *record.Record, topic *topicInfo) {
	e := v.index.apply(r, topic)
	if e != nil && r.Offset >= v.counted {
		v.addedBytes.Add(e.Size)
	}

	// Tell a waiting writer that its entry counts. A removal record proves that too, even if
	// compaction has deleted the entry: only an entry that counted is ever removed, and in
	// partition 0 the removal record never expires.
	if e != nil || string(r.Value) == removedValue {
		v.sent.markCounted(r.Key)
	}
}

// append writes records, which the next use of the view includes. It does not need the turn.
func (v *view) append(ctx context.Context, records ...record.Record) (int64, error) {
	known := v.end.Load()
	offset, err := v.appender.append(ctx, records)
	if err != nil {
		return 0, err
	}
	// A log only grows, so a write below its known end proves that records were lost.
	if offset < known {
		err := lost(v.topic.Load().name, v.partition,
			fmt.Sprintf("ends at offset %d and had reached %d, so it was truncated or recreated", offset, known))
		v.damage.Store(&err)
		return 0, err
	}

	v.reached(offset + int64(len(records)))
	return offset, nil
}

// reached raises v.end to end.
func (v *view) reached(end int64) {
	for {
		known := v.end.Load()
		if known >= end || v.end.CompareAndSwap(known, end) {
			return
		}
	}
}
