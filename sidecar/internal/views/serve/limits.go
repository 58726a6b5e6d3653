package serve

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/semaphore"
)

// The limits of one request.
const (
	defaultRows, maxRows = 100, 1000
	// maxScanned is the most rows that one page examines, also if the filter rejects them.
	maxScanned                 = 10_000
	maxKeys                    = 1000
	maxOffsets                 = 256
	maxBodyBytes               = 1 << 20
	maxReplyBytes              = 4 << 20
	defaultTimeout, maxTimeout = 10 * time.Second, time.Minute
	// writeTimeout is how long a client may take to receive a reply or an event.
	writeTimeout = 30 * time.Second
)

// The limits of an instance.
const (
	// However little memory it has, an instance allows leastStreams streams and leastWaits reads
	// that wait for a version (wait.go). It never allows more than mostHeld of either.
	leastStreams, leastWaits, mostHeld = 64, 96, 10_000
	// heldBytes is the memory of a stream or a waiting read, with its connection. Each key or offset of
	// the request adds keyOverhead.
	heldBytes, keyOverhead = 80 << 10, 128
	// Streams may use 1/memoryShare of the instance's memory limit, and 1/fileShare of its limit of
	// open files. Waiting reads may take as much again.
	memoryShare, fileShare = 8, 6
	// A server-sent event is large if it exceeds smallEvent bytes. Together, the large events that
	// clients have yet to receive may use 1/eventShare of the memory limit, and at most
	// mostEventBytes.
	smallEvent, eventShare, mostEventBytes = 4 << 10, 32, 256 << 20
	// maxReplies is the number of replies with several rows that may be under way at once, which
	// bounds their memory. A further request waits up to replyWait, and is then refused.
	maxReplies = 16
	replyWait  = 5 * time.Second
	// A new stream first scans the view for its current rows. maxScans is the number of streams
	// that may scan at once, which limits the CPU cores that they take from the job.
	maxScans = 1
)

// limits has the semaphores of a Server.
type limits struct {
	maxStreams, maxWaits, maxEventBytes         int64
	streams, waits, replies, scans, largeEvents *semaphore.Weighted
}

// newLimits derives the limits from the memory limit in bytes and the limit of open files. Either
// is 0 if there is none.
func newLimits(memory int64, files int) limits {
	held, events := int64(mostHeld), int64(mostEventBytes)
	if memory > 0 {
		held = min(held, memory/memoryShare/heldBytes)
		events = min(events, memory/eventShare)
	}
	if files > 0 {
		held = min(held, int64(files/fileShare))
	}

	streams, waits := max(held, leastStreams), max(held, leastWaits)
	return limits{
		maxStreams: streams, streams: semaphore.NewWeighted(streams), maxWaits: waits, waits: semaphore.NewWeighted(waits),
		replies: semaphore.NewWeighted(maxReplies), scans: semaphore.NewWeighted(maxScans),
		maxEventBytes: events, largeEvents: semaphore.NewWeighted(events),
	}
}

// MaxHeld returns the number of connections that streams and waiting reads may hold.
func (s *Server) MaxHeld() int {
	if len(s.views) == 0 {
		return 0
	}
	return int(s.maxStreams + s.maxWaits)
}

// weightOf returns the number of waiting reads that a request counts as, by its memory. The weight
// is capped, so that leastWaits requests of any size can wait.
func (l *limits) weightOf(q *request) int64 {
	return min(1+int64(q.bytes/heldBytes), l.maxWaits/leastWaits)
}

// limitReached describes a limit of streams or of waiting reads, with its remedy.
func limitReached(limit int64, what string) string {
	remedy := "add instances"
	if limit < mostHeld {
		remedy += ", or raise memory.limit and the limit of open files"
	}
	return fmt.Sprintf("the instance has reached its limit of %d %s; %s", limit, what, remedy)
}

// takeReplySlot waits until fewer than maxReplies large replies are under way. After a success, the
// caller releases s.replies.
func (s *Server) takeReplySlot(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, replyWait)
	defer cancel()
	if s.replies.Acquire(ctx, 1) != nil {
		return refuse(busy, "%d replies with several rows are under way, which is the limit; retry the request", maxReplies)
	}
	return nil
}
