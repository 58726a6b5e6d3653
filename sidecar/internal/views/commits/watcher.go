package commits

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/base/backoff"
)

const (
	// The pauses between two calls of Job.Reported and of Job.Ledger.
	reportedPoll = 500 * time.Millisecond
	ledgerPoll   = time.Second
	// detachedPoll replaces ledgerPoll if the job announces nothing to the instance.
	detachedPoll = 100 * time.Millisecond
	// staleAfter is the Commit.Age from which the instance suspects that it has lost its coordinator,
	// and so also polls the ledger.
	staleAfter     = 2 * time.Second
	minRetry       = 20 * time.Millisecond
	maxRetry       = 2 * time.Second
	requestTimeout = 10 * time.Second
)

// ErrNone means that no checkpoint is known yet.
var ErrNone = errors.New("this instance knows no committed checkpoint yet")

// Job tells which checkpoints are committed. A stored manifest does not prove that. The methods
// return the zero Ref if they know no commit, and one goroutine calls them.
type Job interface {
	// NextCommit returns a channel that is closed when the result of Notified changes. It returns nil
	// once the instance has left the job.
	NextCommit() <-chan struct{}
	// Notified returns the last commit that the coordinator has announced. It is cheap.
	Notified() checkpoint.Ref
	// Reported returns the commit in the job's status, and when the job last had nothing newer.
	Reported() (checkpoint.Ref, time.Time)
	// Ledger reads the last commit from the ledger topic in Kafka. Notified and Reported are called
	// only after it has succeeded once.
	Ledger(context.Context) (checkpoint.Ref, error)
	Manifest(context.Context, checkpoint.Ref) (*checkpoint.Manifest, error)
}

// State is what a Watcher knows at one moment.
type State struct {
	// Commit is nil before the first one. Err tells why there is no later one, or is nil.
	Commit *Commit
	Err    error
	// Outdated is closed when there is another State.
	Outdated chan struct{}
}

// Watcher follows the commits of a job. It skips those that are replaced before it sees them.
type Watcher struct {
	job    Job
	ledger string
	state  atomic.Pointer[State]
	// These are the times of the last successful calls of Job.Ledger and Job.Reported. Only the
	// goroutine of Run uses them.
	ledgerAt, reportedAt time.Time
}

// NewWatcher takes the name of the ledger topic. It does no I/O.
func NewWatcher(job Job, ledger string) *Watcher {
	w := &Watcher{job: job, ledger: ledger}
	w.state.Store(&State{Err: ErrNone, Outdated: make(chan struct{})})
	return w
}

// State returns the current state. Any goroutine may call it.
func (w *Watcher) State() *State { return w.state.Load() }

// Run follows the commits that the coordinator announces, until ctx ends. If none comes, the job may
// be idle, or the instance may be cut off from the coordinator. Run polls the job's status to learn
// of the former, and the ledger to find the commits that it misses in the latter case.
func (w *Watcher) Run(ctx context.Context) {
	retry := backoff.Delay{Min: minRetry, Max: maxRetry}
	for ctx.Err() == nil {
		announced, pause := w.job.NextCommit(), reportedPoll
		if announced == nil {
			pause = detachedPoll
		}
		if err := w.refresh(ctx, announced == nil); err != nil {
			w.publish(w.State().Commit, err)
			pause = retry.Next()
		} else {
			retry.Reset()
		}

		select {
		case <-announced:
		case <-time.After(pause):
		case <-ctx.Done():
		}
	}
}

func (w *Watcher) publish(c *Commit, err error) {
	close(w.state.Swap(&State{Commit: c, Err: err, Outdated: make(chan struct{})}).Outdated)
}

// refresh looks for a later commit. The first call asks the ledger, so that a restarted instance
// never serves an earlier checkpoint. So does every call while the instance is detached, which
// means that it has left the job. Other calls use the announcements and the status, and fall back
// on the ledger if those fail or the known commit is stale.
func (w *Watcher) refresh(ctx context.Context, detached bool) error {
	if detached || w.ledgerAt.IsZero() {
		return w.pollLedger(ctx)
	}

	err := w.advance(ctx, w.job.Notified())
	if time.Since(w.reportedAt) >= reportedPoll {
		err = errors.Join(err, w.pollStatus(ctx))
	}
	since, c := time.Since(w.ledgerAt), w.State().Commit
	stale := c == nil || c.Age() > staleAfter
	// A stale commit may mean that the instance is cut off from its coordinator. The ledger is then
	// asked at most once per ledgerPoll. After an error it is asked at once.
	if stale && since >= ledgerPoll || err != nil {
		return w.pollLedger(ctx)
	}
	return nil
}

// pollStatus advances to the commit in the job's status. If that is the current commit, the status
// also tells until when the job had nothing newer, so that the commit of an idle job does not grow
// stale.
func (w *Watcher) pollStatus(ctx context.Context) error {
	w.reportedAt = time.Now()
	ref, currentAt := w.job.Reported()
	err := w.advance(ctx, ref)
	if c := w.State().Commit; c != nil && c.Checkpoint == ref.Checkpoint {
		c.confirm(currentAt)
	}
	return err
}

// pollLedger advances to the last commit in the ledger. Success also clears the error of the State,
// even if there is no later commit.
func (w *Watcher) pollLedger(ctx context.Context) error {
	limited, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	ref, err := w.job.Ledger(limited)
	if err != nil {
		return err
	}
	if err := w.advance(ctx, ref); err != nil {
		return err
	}
	w.ledgerAt = time.Now()
	if s := w.State(); s.Commit != nil && s.Err != nil {
		w.publish(s.Commit, nil)
	}
	return nil
}

// advance reads and publishes the commit that ref names, unless ref is zero or not later than the
// current commit. It marks the current commit as superseded first, so that the mark is set even if
// the manifest cannot be read.
func (w *Watcher) advance(ctx context.Context, ref checkpoint.Ref) error {
	current := w.State().Commit
	if ref.Location == "" || current != nil && ref.Checkpoint <= current.Checkpoint {
		return nil
	}
	if current != nil {
		current.superseded.CompareAndSwap(nil, new(time.Now()))
	}

	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	m, err := w.job.Manifest(ctx, ref)
	if err != nil {
		return err
	}
	// An attempt announces the last commit with the location of the manifest that it restores. In a
	// rebuild, that manifest belongs to another checkpoint. After the error, refresh asks the ledger.
	if m.Checkpoint != ref.Checkpoint {
		return fmt.Errorf("the manifest of checkpoint %d is not known yet", ref.Checkpoint)
	}
	next, err := newCommit(m, w.ledger, current)
	if err == nil {
		w.publish(next, nil)
	}
	return err
}
