package status

import (
	"sync"

	"github.com/weirstream/weir/checkpoint"
)

// Commits announces committed checkpoints to the views, the state reads and the peers of an instance.
// The zero value is ready to use, and any goroutine may use it.
type Commits struct {
	mu   sync.Mutex // guards the other fields
	last checkpoint.Ref
	// later is closed at the next commit. It is nil while nobody waits.
	later chan struct{}
}

// NoteCommit records a committed checkpoint and wakes the waiters, unless that checkpoint or a
// later one is known already. Calls can be out of order, because several components report each
// commit, and a report that waits for the cleanup of the checkpoint store can arrive after the next
// commit.
func (c *Commits) NoteCommit(ref checkpoint.Ref) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if ref.Checkpoint < c.last.Checkpoint || ref == c.last {
		return
	}

	c.last = ref
	if c.later != nil {
		close(c.later)
		c.later = nil
	}
}

// LastCommit returns the latest checkpoint that was passed to NoteCommit.
func (c *Commits) LastCommit() checkpoint.Ref {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.last
}

// NextCommit returns a channel that is closed when the result of LastCommit changes. Call it before
// LastCommit, so that no commit between the two calls is missed.
func (c *Commits) NextCommit() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.later == nil {
		c.later = make(chan struct{})
	}
	return c.later
}
