package worker

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/base/backoff"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/report/seldom"
	"github.com/weirstream/weir/sidecar/control"
	"github.com/weirstream/weir/sidecar/internal/instance/osprocess"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/instance/statedir"
	"github.com/weirstream/weir/statestore"
)

const (
	// quickRound is the longest that a round may take and still show that the cache has caught up.
	quickRound = 500 * time.Millisecond
	// maxSlowRounds is the number of slow or failed rounds in a row after which a move no longer
	// waits.
	maxSlowRounds = 6
)

// preloadStore is the checkpoint store. *checkpoint.Catalog implements it.
type preloadStore interface {
	statestore.Fetcher
	Read(ctx context.Context, location, digest string) (*checkpoint.Manifest, error)
}

// Preloader keeps a local cache of the committed files of subtasks that may move to this
// instance. Any goroutine may call its methods.
//
// The coordinator names those subtasks in an order (control.Preload). It delays a move, which hands
// subtasks to another instance, until the receiver reports them as ready.
//
// The Preloader works in rounds. Each round reads the newest manifest, removes the files that it no
// longer names, and downloads the new ones. A restore takes from the cache what is there and
// downloads the rest, so no result depends on the cache.
type Preloader struct {
	settings  *settings.Settings
	store     preloadStore
	diskSpace func(dir string) (free, size int64, known bool)
	// wake has a value if a round is due.
	wake chan struct{}
	// cache keeps its files in the directory scratch. Both are nil while nothing is preloaded. Only
	// the goroutine of Run uses scratch.
	cache   atomic.Pointer[statestore.FileCache]
	scratch *statedir.Scratch
	// total is the size in bytes of the files that the present or last round needs. missing is the
	// part that is not in the cache.
	total, missing atomic.Int64
	failing        seldom.Log
	mu             struct {
		sync.Mutex
		order control.Preload
		// paused is true from a restore until the next order.
		paused bool
		// cancel ends the present round. began is its start, or zero between rounds.
		cancel context.CancelFunc
		began  time.Time
		// current has the subtasks whose files a round has loaded. ready has those for which a move
		// need not wait any longer.
		current, ready []int
		// behind counts the slow or failed rounds in a row, and err is the result of the last round.
		behind int
		err    error
	}
}

// newPreloader returns a Preloader with an empty cache.
func newPreloader(s *settings.Settings, store preloadStore) *Preloader {
	l := &Preloader{settings: s, store: store, diskSpace: osprocess.DiskSpace, wake: make(chan struct{}, 1)}
	l.mu.cancel = func() {}
	return l
}

// Follow replaces the order, and schedules a round. It does not block. The subtasks that both
// orders name keep their progress. If there are none, the present round is useless and is canceled.
func (l *Preloader) Follow(order control.Preload) {
	l.mu.Lock()
	defer l.mu.Unlock()

	if !slices.Equal(order.Subtasks, l.mu.order.Subtasks) {
		l.mu.behind, l.mu.err = 0, nil
		l.mu.current = common(l.mu.current, order.Subtasks)
		l.mu.ready = common(l.mu.ready, order.Subtasks)
	}
	if len(common(order.Subtasks, l.mu.order.Subtasks)) == 0 {
		l.mu.cancel()
	}

	l.mu.order, l.mu.paused = order, false
	l.schedule()
}

// common returns the elements of a that b has too.
func common(a, b []int) []int {
	return slices.DeleteFunc(slices.Clone(a), func(n int) bool { return !slices.Contains(b, n) })
}

func (l *Preloader) schedule() {
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// Order returns the coordinator's latest order.
func (l *Preloader) Order() control.Preload {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.order
}

// ForRestore returns a Fetcher that tries the cache before store. Preloading pauses until the next
// order, so that the restore has all the bandwidth.
func (l *Preloader) ForRestore(store statestore.Fetcher) statestore.Fetcher {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.paused = true
	l.mu.cancel()

	if cache := l.cache.Load(); cache != nil {
		return cache.Before(store)
	}
	return store
}

// Report returns what the coordinator needs to know of the files on this disk. onDisk is a result
// of OnDisk. In the report, Current has the subtasks of which the cache has a recent checkpoint, and
// Partial those of which the disk may have some files.
func (l *Preloader) Report(onDisk []int) (report control.Preloaded) {
	l.mu.Lock()
	defer l.mu.Unlock()

	report.Current = l.mu.current
	report.Partial = slices.Concat(onDisk, l.mu.order.Subtasks)
	// A round that is taking long shows that the cache has fallen behind again, so no subtask is
	// ready meanwhile. That does not apply once moves have stopped waiting for the cache.
	if l.mu.began.IsZero() || time.Since(l.mu.began) <= quickRound || l.mu.behind >= maxSlowRounds {
		report.Ready = l.mu.ready
	}
	return report
}

// OnDisk returns the subtasks that have left files in the state directory.
func (l *Preloader) OnDisk() []int { return slices.Sorted(maps.Keys(statedir.Stores(l.settings))) }

// Progress returns the state of the preload for the status, or nil while nothing is to be
// preloaded.
func (l *Preloader) Progress() *jobstatus.Preload {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.mu.order.Subtasks) == 0 {
		return nil
	}

	p := &jobstatus.Preload{Subtasks: l.mu.order.Subtasks, Move: l.mu.order.Move, Bytes: l.total.Load()}
	p.MissingBytes = min(l.missing.Load(), p.Bytes)
	if l.mu.err != nil {
		p.Error = l.mu.err.Error()
	}
	return p
}

// Run follows the orders until ctx ends, and then removes the cache.
func (l *Preloader) Run(ctx context.Context) {
	defer l.drop()
	defer l.Follow(control.Preload{})

	retry := backoff.Delay{Min: 100 * time.Millisecond, Max: 10 * time.Second}
	for {
		select {
		case <-l.wake:
		case <-ctx.Done():
			return
		}

		err := l.round(ctx)
		if err == nil {
			retry.Reset()
			continue
		}

		l.failing.Warn(l.settings.Logger, "could not preload state; a restore downloads what is missing", "error", err)
		if retry.Sleep(ctx) != nil {
			return
		}
	}
}

// round carries out the present order once. An interrupted round is no error.
func (l *Preloader) round(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	l.mu.Lock()
	order, paused := l.mu.order, l.mu.paused
	l.mu.cancel, l.mu.began = cancel, time.Now()
	l.mu.Unlock()

	err := errSuperseded
	if !paused {
		err = l.load(ctx, order)
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	took := time.Since(l.mu.began)
	l.mu.began = time.Time{}
	if ctx.Err() != nil || errors.Is(err, errSuperseded) {
		return nil
	}

	l.noteRound(order, took, err)
	return l.mu.err
}

// noteRound records the result of a round. The caller holds the lock.
//
// Each round downloads the files that are new since the previous one. A quick round therefore shows
// that the cache has caught up, and its subtasks are ready to move. After a slow or failed round,
// another one follows at once. After maxSlowRounds of those in a row, the subtasks count as ready
// anyway, because the cache may never catch up.
func (l *Preloader) noteRound(order control.Preload, took time.Duration, err error) {
	subtasks := common(order.Subtasks, l.mu.order.Subtasks)

	l.mu.err = err
	switch {
	case err == nil:
		l.mu.current = subtasks
	case errors.Is(err, checkpoint.ErrNotFound) && order.Manifest != l.mu.order.Manifest && l.mu.behind < maxSlowRounds:
		// A newer checkpoint has made the file obsolete, and it was deleted. That is no failure.
		l.mu.err = nil
	// The rounds keep failing, or the cache was dropped. It no longer has a recent checkpoint of any
	// subtask.
	case l.mu.behind >= maxSlowRounds || l.cache.Load() == nil:
		l.mu.current = nil
	}

	l.mu.ready = subtasks
	if err == nil && took <= quickRound {
		l.mu.behind = 0
		return
	}

	l.mu.behind++
	if l.mu.behind < maxSlowRounds {
		l.mu.ready = nil
	}
	if l.mu.behind < maxSlowRounds || err != nil {
		l.schedule()
	}
}
