package reads

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/view"
	"github.com/weirstream/weir/statestore/lookup"
)

const (
	// recheckInterval is how often the follower looks for a new commit if nextCommit signals none.
	// It must poll, because an instance that has handed the job over to another one gets no such
	// signals. retryInterval is the pause after a failure of the checkpoint store.
	recheckInterval, retryInterval = 250 * time.Millisecond, 500 * time.Millisecond
	// idleAfter is the time without lookups after which the follower ends.
	idleAfter = 5 * time.Minute
	// preloadTimeout limits how long lookups stay with a checkpoint while a later one is preloaded.
	preloadTimeout = 30 * time.Second
	// defaultCacheBytes applies if the settings have no ReadCache.
	defaultCacheBytes = 64 << 20
	// memoryShare limits the cache to one eighth of the instance's memory limit.
	memoryShare = 8
)

// CacheBytes returns state.read_cache within the memory limit.
func CacheBytes(s *settings.Settings) int64 {
	bytes := cmp.Or(s.State.ReadCache, defaultCacheBytes)
	if s.Memory > 0 {
		return min(bytes, s.Memory/memoryShare)
	}
	return bytes
}

// follower keeps the current checkpoint of a Reader up to date. One goroutine owns it.
type follower struct {
	*Reader
	cache   *lookup.Cache
	current *opened
	// preloaded is the number of operators that were preloaded in current.
	preloaded int
	// closing are the goroutines that close replaced checkpoints.
	closing sync.WaitGroup
}

// follow opens each new commit, until the Reader is closed or idle. It then frees the cache.
func (r *Reader) follow() {
	f := &follower{Reader: r, cache: lookup.NewCache(r.ctx, r.catalog, CacheBytes(r.settings), r.settings.Logger)}
	for !r.retire() {
		announced, pause, began := r.nextCommit(), recheckInterval, time.Now()
		if err := f.advance(); err != nil {
			r.fail(err, began)
			// The store itself is failing. Wait for the whole pause, however often the job commits.
			if failure.OfStoreServer(err) && !errors.Is(err, checkpoint.ErrNotFound) {
				announced, pause = nil, retryInterval
			}
		}
		select {
		case <-announced:
		case <-time.After(pause):
		case <-r.ctx.Done():
		}
	}
	f.replace(nil)
	f.closing.Wait()
	f.cache.Close()
}

// advance makes the last committed checkpoint the current one. It preloads the operators that
// lookups have used in the previous checkpoint.
func (f *follower) advance() error {
	ref, err := f.committed()
	// Lookups never go back to an earlier checkpoint. After a change of the coordinator, the instance
	// may know only of an earlier commit, or of none. The checkpoint that was current last then
	// stays.
	if latest := f.latest(); latest.Location != "" && (err != nil || ref.Checkpoint <= latest.Checkpoint) {
		ref, err = latest, nil
	}
	if err != nil {
		return err
	}
	if c := f.current; c != nil && c.Checkpoint == ref.Checkpoint {
		// There is no new commit, but lookups may have used further operators since the last preload.
		if operators := c.InUse(); len(operators) > f.preloaded {
			f.preload(c, operators)
		}
		// An earlier call may have failed to open a later commit, which committed no longer returns.
		// Publishing c again clears that failure, which would otherwise make the lookups fail.
		f.publish(c, ref)
		return nil
	}
	next, err := f.open(ref)
	if err != nil {
		return err
	}
	if f.current != nil {
		f.preload(next, f.current.InUse())
	}
	f.publish(next, ref)
	f.replace(next)
	return nil
}

func (f *follower) open(ref checkpoint.Ref) (*opened, error) {
	ctx, cancel := context.WithTimeout(f.ctx, maxWait)
	defer cancel()
	m, err := f.catalog.Read(ctx, ref.Location, "")
	if err != nil {
		return nil, err
	}
	v, err := view.OfCachedCheckpoint(m, f.catalog, f.cache, f.settings.Graph)
	if err != nil {
		return nil, err
	}
	return &opened{Cached: v}, nil
}

// preload loads the files of some operators into the cache. It only logs a failure, because a
// lookup that needs the same file reports it, and other keys stay readable.
func (f *follower) preload(c *opened, operators []string) {
	ctx, cancel := context.WithTimeout(f.ctx, preloadTimeout)
	defer cancel()
	if err := c.Preload(ctx, operators); err != nil {
		f.settings.Logger.Debug("cannot preload a checkpoint for state lookups", "checkpoint", c.Checkpoint, "error", err)
	}
	f.preloaded = len(operators)
}

// replace makes next, which may be nil, the follower's checkpoint, and closes the previous one
// after its last lookup. The Reader must have stopped handing the previous one out.
func (f *follower) replace(next *opened) {
	if previous := f.current; previous != nil {
		f.closing.Go(func() {
			previous.lookups.Wait()
			previous.Close()
		})
	}
	f.current = next
}
