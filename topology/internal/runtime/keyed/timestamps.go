package keyed

import (
	"container/heap"

	"github.com/weirstream/weir/record"
)

// An operator tells the steps downstream the earliest Kafka timestamp of the records that it still
// holds, so that they do not remove state which those records need. The queue is sorted by another
// time, so this file tracks the Kafka timestamps in memory.

// maxTimestamps limits the number of entries in the heap. Once it is full, a new record is merged into
// an existing entry; see add.
const maxTimestamps = 1 << 16

// timestamps is a heap that finds the earliest Kafka timestamp of the records that wait.
type timestamps []waitingTimestamp

// waitingTimestamp stands for one or more waiting records. written is their earliest Kafka
// timestamp, and place is their greatest place, so they have all left once the queue is beyond it.
type waitingTimestamp struct{ written, place int64 }

// add notes a waiting record with its Kafka timestamp and its place. The record shares the last
// entry of the heap if that has the same timestamp, or if the heap is full. Sharing can only make
// the result of earliest too early, which is safe.
func (t *timestamps) add(written, place int64) {
	if n := len(*t); n == 0 || n < maxTimestamps && (*t)[n-1].written != written {
		*t = append(*t, waitingTimestamp{written, place})
	}

	last := &(*t)[len(*t)-1]
	*last = waitingTimestamp{min(last.written, written), max(last.place, place)}
	heap.Fix(t, len(*t)-1)
}

// earliest returns the earliest Kafka timestamp of the records that still wait, or record.EndOfTime
// if none does. from is the first place in the queue. The records before it have left, and are
// forgotten.
func (t *timestamps) earliest(from int64) int64 {
	for len(*t) > 0 {
		if first := (*t)[0]; first.place >= from {
			return first.written
		}
		heap.Pop(t)
	}
	return record.EndOfTime
}

// Len implements heap.Interface.
func (t *timestamps) Len() int { return len(*t) }

// Less implements heap.Interface.
func (t *timestamps) Less(i, j int) bool { return (*t)[i].written < (*t)[j].written }

// Swap implements heap.Interface.
func (t *timestamps) Swap(i, j int) { (*t)[i], (*t)[j] = (*t)[j], (*t)[i] }

// Push implements heap.Interface.
func (t *timestamps) Push(entry any) { *t = append(*t, entry.(waitingTimestamp)) }

// Pop implements heap.Interface. It returns nil, which saves an allocation.
func (t *timestamps) Pop() any {
	*t = (*t)[:len(*t)-1]
	return nil
}
