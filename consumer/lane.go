package consumer

import (
	"sync"
	"sync/atomic"

	"github.com/weirstream/weir/internal/base/fifo"
	"github.com/weirstream/weir/internal/base/reuse"
	"github.com/weirstream/weir/record"
)

// Lane is the queue of what was fetched for one subtask.
type Lane struct {
	consumer *Consumer
	subtask  int
	// limit is Options.Prefetch, in bytes.
	limit int64
	// bytes is the memory of the fetches that are queued or not yet released.
	bytes atomic.Int64
	// size is the length of the queue.
	size atomic.Int64
	// added counts the partitions of the lane. The subtask compares it with len(listed) to notice a
	// new partition without taking a lock.
	added atomic.Int64
	// The subtask's goroutine owns the following fields. reading is the fetch that Poll is
	// decoding. out is the batch that Poll has returned and Release has not got back. spare is a
	// released batch, kept for reuse. damaged stops all reading after a decoding error, because a
	// later batch would skip records.
	reading *fetched
	out     outstanding
	spare   *record.Batch
	damaged bool
	// most limits the records of a batch, unless it is 0.
	most int
	// known is the subtask's own index of the partitions, and listed has them in the order of their discovery.
	known  map[record.SourcePartition]*partition
	listed []*partition
	// hold keeps back the fetches of streams that wait for the tables of lookups; see hold.go.
	hold hold
	// resumed holds the fetches that were set aside during a pause of their partition, once the
	// pause is over. They come before the queue. asideBytes is the size of the fetches that are
	// still set aside, which bytes does not include. See pause.go.
	resumed    fifo.Queue[*fetched]
	asideBytes int64
	mu         struct {
		sync.Mutex
		queue fifo.Queue[*fetched]
	}
}

// outstanding remembers a polled batch and its original length. Operators may shorten the batch,
// and Release must still clear all the records that it had.
type outstanding struct {
	batch   *record.Batch
	records int
	// ends is the fetch whose last records are in the batch, or nil. Release frees its memory.
	ends *fetched
}

// Poll returns the next batch, or nil where none is ready. It belongs to the goroutine of the lane's subtask.
//
// A record that cannot be decoded makes Consumer.Run fail. Poll still returns the records before
// the damage, and nothing afterward.
func (l *Lane) Poll() *record.Batch {
	if l.reading == nil && !l.next() || l.damaged {
		return nil
	}
	f, b := l.reading, l.spare
	l.spare = nil
	if b == nil {
		b = new(record.Batch)
	}
	more, err := f.read(b)
	if err != nil {
		l.damaged = true
		l.consumer.errors.add("damaged")
		l.consumer.fail(f.partition.unreadable(f.from, err))
		if len(b.Records) == 0 {
			return nil
		}
	}
	o := outstanding{batch: b, records: len(b.Records)}
	if !more {
		o.ends, l.reading = f, nil
		f.partition.progress.unpolled.Add(-1)
	}
	l.out = o
	return b
}

// Limit sets the maximum number of records in each batch that Poll returns from now on. It belongs
// to the goroutine of the subtask.
func (l *Lane) Limit(records int) { l.most = records }

func (l *Lane) batchLimit() int {
	if l.most <= 0 {
		return batchRecords
	}
	return min(l.most, batchRecords)
}

// next sets reading to the next fetch, and reports whether there is one.
func (l *Lane) next() bool {
	l.reading, _ = l.resumed.Pop()
	for l.reading == nil {
		f := l.nextUnheld()
		if f == nil {
			return false
		}
		if l.admit(f) {
			l.reading = f
		}
	}
	return true
}

// pop removes the first fetch from the queue, which must not be empty.
func (l *Lane) pop() *fetched {
	l.mu.Lock()
	defer l.mu.Unlock()
	f, _ := l.mu.queue.Pop()
	l.size.Add(-1)
	return f
}

// Release gives a batch back that came from Poll. Its records must not be used any more, nor the
// bytes that they refer to. Any batch but the one from the last Poll is ignored. Release is called
// before the next Poll, and belongs to the goroutine of the lane's subtask.
func (l *Lane) Release(b *record.Batch) {
	o := l.out
	if o.batch != b {
		return
	}
	l.out = outstanding{}
	// Also clear the records that an operator has removed, so that the spare batch does not retain
	// a response. An operator may have replaced the slice by a smaller one, so the new length must
	// not exceed cap.
	b.Records = b.Records[:min(max(o.records, len(b.Records)), cap(b.Records))]
	b.Reset()
	l.spare = b
	if o.ends != nil {
		l.free(o.ends)
	}
}

// free recycles the memory of a fetch whose records are no longer in use.
func (l *Lane) free(f *fetched) {
	for _, b := range f.memory {
		reuse.GiveBack(b)
	}
	l.vacate(f.bytes)
}

// vacate gives room back, and wakes the fetchers if the lane is no longer full.
func (l *Lane) vacate(bytes int64) {
	if left := l.bytes.Add(-bytes); !l.full(left) && l.full(left+bytes) {
		l.consumer.kickAll()
	}
}

// Position returns the position at which this consumer started to read a partition of the lane. It
// does not advance.
func (l *Lane) Position(at record.SourcePartition) record.Position { return l.consumer.position(at) }

// Bytes returns the memory of the lane's fetches, and the limit of that memory. Any goroutine may
// call it.
func (l *Lane) Bytes() (held, limit int64) { return l.bytes.Load(), l.limit }

// Unpolled returns the number of offsets that are fetched and that the subtask has not taken. Any
// goroutine may call it.
func (l *Lane) Unpolled() (offsets int64) {
	l.consumer.mu.Lock()
	defer l.consumer.mu.Unlock()
	for _, p := range l.consumer.mu.parts {
		if p.lane == l {
			offsets += max(0, p.stats.fetched.Load()-p.stats.polled.Load())
		}
	}
	return offsets
}

// Full reports whether fetching for the lane is paused by backpressure. Any goroutine may call it.
func (l *Lane) Full() bool { return l.full(l.bytes.Load()) }

// full reports whether fetching pauses at the given number of held bytes. A fetch requests the free
// capacity, and is worth its cost only if that is at least half of the limit.
func (l *Lane) full(held int64) bool { return held > l.limit/2 }

// push appends what was fetched and wakes the subtask.
func (l *Lane) push(f *fetched) {
	l.bytes.Add(f.bytes)
	l.mu.Lock()
	l.mu.queue.Push(f)
	l.mu.Unlock()
	l.size.Add(1)
	l.consumer.opts.Wake(l.subtask)
}
