package serve

import (
	"context"
	"time"
)

// The limits of one request.
const (
	defaultRows, maxRows       = 100, 1000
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
	// Streams and waits leave some of the server's connections to other reads.
	maxStreams, maxWaits = 64, 96
	// maxReplies bounds the memory of replies with several rows. Another one waits for replyWait.
	maxReplies = 16
	replyWait  = 5 * time.Second
	// maxScans is the number of cores that the first rows of streams may take from the job.
	maxScans = 1
)

// slots is a semaphore.
type slots chan struct{}

func (s slots) tryTake() bool {
	select {
	case s <- struct{}{}:
		return true
	default:
		return false
	}
}

func (s slots) take(ctx context.Context) error {
	select {
	case s <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (s slots) free() { <-s }

func (s *Server) takeReplySlot(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, replyWait)
	defer cancel()
	if s.replies.take(ctx) != nil {
		return refuse(busy, "%d replies with several rows are under way, which is the limit; retry the request", maxReplies)
	}
	return nil
}
