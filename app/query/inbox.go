package query

import (
	"slices"
	"time"

	"github.com/weirstream/weir/internal/broker/sight"
	"github.com/weirstream/weir/record"
)

// inbox holds the records of a partition between its reader and the job.
type inbox struct {
	queue []record.Record
	// The job has taken the records below offset polled, and the reader has fetched those below
	// next. The queue holds the ones between. end is the last stable offset of the partition.
	polled, next, end int64
	// atEnd is the time at which the last fetch began, if that fetch reached the end of the
	// partition. Otherwise it is zero.
	atEnd time.Time
	// sight measures the time between such fetches. Only that time counts towards the idleness of
	// the partition, so that an outage does not make it idle.
	sight sight.Meter
	// ended is true if no record follows the queue. paused is true while the job holds the
	// partition back; see feed.Pause.
	ended, paused bool
	// offered is set by feed.beginRound, and cleared when the job takes a chunk. Unless the query is
	// live, that limits each inbox to one chunk between two calls of beginRound.
	offered bool
	// arrived signals the rows of a stream. It is nil for other inputs.
	arrived <-chan struct{}
}

// drained reports whether the job has taken everything that the reader has fetched.
func (box *inbox) drained() bool { return box.polled == box.next }

// hungry reports whether the reader must fetch more. As long as the input has not ended and the
// whole queue fits into one chunk, that chunk may still grow, or may turn out to be the last. Only
// a further fetch can tell.
func (box *inbox) hungry() bool { return !box.ended && box.chunk() == len(box.queue) }

// chunk returns how many of the queued records form the next batch.
func (box *inbox) chunk() (n int) {
	for size := 0; n < min(len(box.queue), chunkRows) && size < chunkBytes; n++ {
		size += len(box.queue[n].Key) + len(box.queue[n].Value)
	}
	return n
}

// drop removes the first n records of the queue. A short rest moves to the front, so that the reader
// can fill the same memory again. A long one stays, because it would move again for each chunk.
func (box *inbox) drop(n int) {
	if len(box.queue) > 4*n {
		box.queue = box.queue[n:]
		return
	}
	box.queue = slices.Delete(box.queue, 0, n)
}
