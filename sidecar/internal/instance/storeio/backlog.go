package storeio

import (
	"fmt"
	"sync"
	"time"

	"github.com/weirstream/weir/record"
)

// maxCleanupLag is how long a commit may wait for its cleanup without a warning.
const maxCleanupLag = time.Minute

// Backlog tracks how far the cleanup is behind the commits. The zero value is ready to use, and any
// goroutine may use it.
type Backlog struct {
	mu sync.Mutex
	// committed is the newest committed checkpoint. collected is the newest one whose cleanup is
	// done.
	committed, collected record.CheckpointID
	// since is about when the checkpoint after collected was committed.
	since time.Time
}

// Committed records the commit of checkpoint n.
func (b *Backlog) Committed(n record.CheckpointID) {
	b.mu.Lock()
	defer b.mu.Unlock()
	// The cleanup had caught up, so a new backlog begins with n.
	if b.collected >= b.committed {
		b.collected = n - 1
		b.since = time.Now()
	}
	b.committed = n
}

// Collected records the end of a cleanup that began when n was the newest checkpoint.
func (b *Backlog) Collected(n record.CheckpointID, began time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.collected = n
	b.since = began
}

// Reset forgets the backlog at the end of an attempt.
func (b *Backlog) Reset() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.collected = b.committed
}

// Warning describes the backlog, or returns "" while the cleanup keeps up.
func (b *Backlog) Warning() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.collected >= b.committed || time.Since(b.since) < maxCleanupLag {
		return ""
	}
	return fmt.Sprintf("the checkpoint store grows, because its cleanup is at checkpoint %d of %d; "+
		"check the latency of the store, or raise checkpoint.interval", b.collected, b.committed)
}
