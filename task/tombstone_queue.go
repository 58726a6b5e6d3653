package task

import (
	"bytes"
	"container/list"
	"slices"

	"github.com/weirstream/weir/record"
)

// queuedBytes is the memory of a queued tombstone besides its record.
const queuedBytes = 112

// rowPlace identifies a row in a topic. The key group decides its partition.
type rowPlace struct {
	group record.KeyGroup
	key   string
}

// tombstoneQueue holds the tombstones that an output delays because their rows may come back; see
// tombstones.go. It has at most one for each row, oldest first. Record.Group must be set in each
// record, since it is part of the row's identity. The bytes of a queued record are never reused,
// because a checkpoint may still refer to them.
type tombstoneQueue struct {
	order list.List
	byRow map[rowPlace]*list.Element
	bytes int
}

// queuedSize estimates the memory of a queued tombstone. The key counts twice, because byRow has a
// copy.
func queuedSize(r *record.Record) int {
	size := queuedBytes + record.Overhead(1, len(r.Headers)) + 2*len(r.Key)
	for _, h := range r.Headers {
		size += len(h.Key) + len(h.Value)
	}
	return size
}

// push adds a copy of the tombstone r. The queue must not already have one for the same row.
func (q *tombstoneQueue) push(r *record.Record) {
	own := *r
	own.Key = bytes.Clone(r.Key)
	own.Stamp = nil // it is only for sorting by due time, which no output does
	own.Headers = slices.Clone(r.Headers)
	for i, h := range own.Headers {
		own.Headers[i] = record.Header{Key: bytes.Clone(h.Key), Value: bytes.Clone(h.Value)}
	}

	if q.byRow == nil {
		q.byRow = map[rowPlace]*list.Element{}
	}
	q.byRow[rowPlace{r.Group, string(r.Key)}] = q.order.PushBack(&own)
	q.bytes += queuedSize(&own)
}

// cancel removes the tombstone for the row of r, if there is one.
func (q *tombstoneQueue) cancel(r *record.Record) {
	if e := q.byRow[rowPlace{r.Group, string(r.Key)}]; e != nil {
		q.remove(e)
	}
}

func (q *tombstoneQueue) remove(e *list.Element) *record.Record {
	r := q.order.Remove(e).(*record.Record)
	delete(q.byRow, rowPlace{r.Group, string(r.Key)})
	q.bytes -= queuedSize(r)
	return r
}

// take removes the oldest tombstones, until it has freed size bytes or the queue is empty.
func (q *tombstoneQueue) take(size int) (oldest []record.Record) {
	for rest := max(q.bytes-size, 0); q.bytes > rest; {
		oldest = append(oldest, *q.remove(q.order.Front()))
	}
	return oldest
}

func (q *tombstoneQueue) takeAll() []record.Record {
	all := q.all()
	*q = tombstoneQueue{}
	return all
}

func (q *tombstoneQueue) all() []record.Record {
	all := make([]record.Record, 0, q.order.Len())
	for e := q.order.Front(); e != nil; e = e.Next() {
		all = append(all, *e.Value.(*record.Record))
	}
	return all
}
