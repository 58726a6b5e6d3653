package reads

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/view"
)

// maxWait is how long a lookup waits for a checkpoint that it can read. It is also how long
// lookups continue with the current checkpoint while a later one cannot be opened.
const maxWait = 5 * time.Second

// Reader answers lookups. Any goroutine may use it.
type Reader struct {
	settings *settings.Settings
	catalog  *checkpoint.Catalog
	// committed returns the last commit that the instance knows of, or failure.ErrNoCheckpoint.
	committed func() (checkpoint.Ref, error)
	// nextCommit returns a channel that is closed at the next commit.
	nextCommit func() <-chan struct{}
	// ctx ends at Close.
	ctx       context.Context //nolint:containedctx // followers outlive the lookups that start them
	cancel    context.CancelFunc
	followers sync.WaitGroup
	mu        struct {
		sync.Mutex
		// current is nil while no follower runs, and until it has opened a checkpoint.
		current *opened
		// following is true while a follower runs.
		following bool
		// latest is the last checkpoint that was current. It outlives a follower, because committed
		// may return an earlier one after a change of the coordinator.
		latest checkpoint.Ref
		// lastRead is the time of the last lookup; see idleAfter.
		lastRead time.Time
		// failure is why the follower cannot open a later checkpoint, since failingSince.
		failure      error
		failingSince time.Time
		// changed is closed and replaced when current or failure is set.
		changed chan struct{}
	}
}

// opened is a committed checkpoint and the lookups that use it.
type opened struct {
	*view.Cached
	lookups sync.WaitGroup
}

// New returns a Reader that uses no memory or goroutine until its first lookup. committed returns
// the last commit that the instance knows of, or failure.ErrNoCheckpoint. nextCommit returns a
// channel that is closed at the next commit.
func New(
	s *settings.Settings, catalog *checkpoint.Catalog,
	committed func() (checkpoint.Ref, error), nextCommit func() <-chan struct{},
) *Reader {
	r := &Reader{settings: s, catalog: catalog, committed: committed, nextCommit: nextCommit}
	r.ctx, r.cancel = context.WithCancel(context.Background())
	r.mu.changed = make(chan struct{})
	return r
}

// Close waits for the lookups in progress and frees the cache. Later lookups fail.
func (r *Reader) Close() {
	r.mu.Lock()
	r.cancel() // under the lock, so that no follower starts after it
	r.mu.Unlock()
	r.followers.Wait()
}

// read calls use with the current checkpoint, and again with a later one if a file was deleted.
func (r *Reader) read(ctx context.Context, use func(*view.View) error) error {
	var collected record.CheckpointID
	var cause error
	for {
		c, err := r.await(ctx, collected)
		if err != nil {
			return errors.Join(err, cause)
		}
		collected, cause = c.Checkpoint, c.use(use)
		if !errors.Is(cause, checkpoint.ErrNotFound) {
			return cause
		}
	}
}

// use calls f, and then ends the lookup that await has begun. It does so even if f panics, as an
// operator's own code for rendering a row may. The checkpoint could otherwise never be closed.
func (c *opened) use(f func(*view.View) error) error {
	defer c.lookups.Done()
	return f(c.View)
}

var (
	errClosed  = errors.New("the instance is shutting down")
	errWaiting = errors.New("no committed checkpoint could be opened in time")
)

// await begins a lookup in the current checkpoint. It waits for up to maxWait until there is one
// whose number is greater than the parameter after. The caller must end the lookup with opened.use.
func (r *Reader) await(ctx context.Context, after record.CheckpointID) (*opened, error) {
	var timeout <-chan time.Time
	for {
		c, changed, err := r.acquire(after)
		if c != nil || err != nil {
			return c, err
		}
		if timeout == nil {
			timeout = time.After(maxWait)
		}
		select {
		case <-changed:
		case <-timeout:
			return nil, errWaiting
		case <-r.ctx.Done():
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

// acquire is one try of await, and starts a follower if none runs. It returns a checkpoint, or an
// error, or else a channel that is closed when another try is worthwhile.
func (r *Reader) acquire(after record.CheckpointID) (*opened, <-chan struct{}, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ctx.Err() != nil {
		return nil, nil, errClosed
	}
	r.mu.lastRead = time.Now()
	if !r.mu.following {
		r.mu.following = true
		r.followers.Go(r.follow)
	}
	c, failure := r.mu.current, r.mu.failure
	switch {
	// The follower has failed for so long that the current checkpoint counts as too old.
	case failure != nil && time.Since(r.mu.failingSince) >= maxWait:
		return nil, nil, failure
	case c != nil && c.Checkpoint > after:
		c.lookups.Add(1)
		return c, nil, nil
	// No checkpoint is usable, and the follower has failed to open one. Report that at once, unless
	// the cause is that the job has deleted that checkpoint. A later commit will then replace it, so
	// the lookup waits.
	case failure != nil && !errors.Is(failure, checkpoint.ErrNotFound):
		return nil, nil, failure
	}
	return nil, r.mu.changed, nil
}

// latest returns the checkpoint that was current last.
func (r *Reader) latest() checkpoint.Ref {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.mu.latest
}

// publish makes a checkpoint the current one.
func (r *Reader) publish(c *opened, ref checkpoint.Ref) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.mu.current, r.mu.latest, r.mu.failure = c, ref, nil
	r.announce()
}

// fail notes that a try to open a later checkpoint, which began at since, has failed.
func (r *Reader) fail(err error, since time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.mu.failure == nil {
		r.mu.failingSince = since
	}
	r.mu.failure = err
	r.announce()
}

// announce wakes the lookups that wait in await. The caller holds r.mu.
func (r *Reader) announce() {
	close(r.mu.changed)
	r.mu.changed = make(chan struct{})
}

// retire reports whether the follower must end. If so, no lookup gets its checkpoint any more.
func (r *Reader) retire() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ctx.Err() == nil && time.Since(r.mu.lastRead) < idleAfter {
		return false
	}
	r.mu.current, r.mu.following, r.mu.failure = nil, false, nil
	return true
}
