package query

import (
	"time"

	"github.com/weirstream/weir/internal/broker/sight"
	"github.com/weirstream/weir/record"
)

// lane holds the records of a partition between its reader and the job.
type lane struct {
	queue []record.Record
	// polled is the offset before the queue, next the one after it, and end the last stable offset.
	polled, next, end int64
	// atEnd is the time before the last fetch if that fetch found the end, and otherwise zero.
	atEnd time.Time
	// sight measures the time between such fetches. Only that time counts towards the idleness of
	// the partition, so that an outage does not make it idle.
	sight sight.Meter
	// ended is true if no record follows the queue. paused is true while the job holds the
	// partition back; see feed.Pause.
	ended, paused bool
	// offered is true until the job has taken its chunk of the round.
	offered bool
	// arrived signals the rows of a stream. It is nil for other inputs.
	arrived <-chan struct{}
}

// drained reports whether the job has taken everything that the reader has fetched.
func (l *lane) drained() bool { return l.polled == l.next }

// hungry reports whether the reader must fetch more. That is so until the input has ended, or a
// record is queued beyond the next chunk. Before that, the chunk may still grow, or may turn out to
// be the last.
func (l *lane) hungry() bool { return !l.ended && l.chunk() == len(l.queue) }

// chunk returns how many of the queued records form the next batch.
func (l *lane) chunk() (n int) {
	for size := 0; n < min(len(l.queue), chunkRows) && size < chunkBytes; n++ {
		size += len(l.queue[n].Key) + len(l.queue[n].Value)
	}
	return n
}
