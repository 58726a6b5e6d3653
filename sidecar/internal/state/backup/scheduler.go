package backup

import (
	"context"
	"sync"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/base/backoff"
	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/instance/storeio"
)

// maxPause is the longest time between two rounds. Even when no savepoint is due, a round has work:
// it removes the files that a killed process has left, once their pin has expired, and it notices a
// savepoint that was deleted by hand.
const maxPause = 5 * time.Minute

// Scheduler runs the schedule of one instance. Any goroutine may call Fill. The coordinating
// goroutine calls the other methods.
type Scheduler struct {
	settings *settings.Settings
	// lastCommit returns the last committed checkpoint, or failure.ErrNoCheckpoint.
	lastCommit func() (checkpoint.Ref, error)
	// ended is closed when the goroutine of the latest Start has returned.
	ended chan struct{}
	mu    struct {
		sync.Mutex
		// failures counts the failed rounds of all terms. A term is one period in which this
		// instance is the coordinator.
		failures int64
		// term is the schedule of the present term, or nil while this instance does not coordinate.
		term *term
	}
}

// NewScheduler returns a Scheduler. It does nothing if the settings have no schedule.
func NewScheduler(s *settings.Settings, lastCommit func() (checkpoint.Ref, error)) *Scheduler {
	ended := make(chan struct{})
	close(ended)
	return &Scheduler{settings: s, lastCommit: lastCommit, ended: ended}
}

// Start runs rounds until stop is called. stop does not wait for the removal of an unfinished
// savepoint, so a slow store cannot delay a change of coordinator.
func (s *Scheduler) Start(ctx context.Context) (stop func()) {
	if s.settings.Savepoints.Every == 0 {
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	t := newTerm(s.settings, s.lastCommit)
	s.setTerm(t)
	previous, ended := s.ended, make(chan struct{})
	s.ended = ended
	go func() {
		defer close(ended)
		<-previous // two savepoints at once would need twice the memory
		defer t.close()
		s.run(ctx, t)
	}()
	return func() {
		cancel()
		s.setTerm(nil)
	}
}

// Wait waits, after stop, until an unfinished savepoint is removed. It gives up on a store that
// hangs. The next coordinator then removes the files.
func (s *Scheduler) Wait() {
	select {
	case <-s.ended:
	case <-time.After(storeio.CleanupTimeout):
		s.settings.Logger.Warn("the store of scheduled savepoints does not respond; an unfinished savepoint is left behind")
	}
}

func (s *Scheduler) setTerm(t *term) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.term = t
}

// run does rounds until ctx ends. It sleeps until the next savepoint is due, but at most for
// maxPause. After a failed round, it backs off instead.
func (s *Scheduler) run(ctx context.Context, t *term) {
	retry := backoff.Delay{Min: time.Second, Max: min(s.settings.Savepoints.Every, maxPause)}
	for ctx.Err() == nil {
		next, err := t.round(ctx)
		if ctx.Err() != nil {
			return
		}
		pause := min(time.Until(next), maxPause)
		if err == nil {
			retry.Reset()
		} else {
			pause = retry.Next()
			s.mu.Lock()
			s.mu.failures++
			s.mu.Unlock()
			s.settings.Logger.Warn("a scheduled savepoint failed; the job continues", "retry_in", pause, "error", err)
		}
		t.progress.setError(err)
		_ = sleep.For(ctx, pause) // the loop checks ctx
	}
}

// Fill adds the schedule to a status.
func (s *Scheduler) Fill(to *jobstatus.Status) {
	if s.settings.Savepoints.Every == 0 {
		return
	}
	s.mu.Lock()
	t, failures := s.mu.term, s.mu.failures
	s.mu.Unlock()
	to.SavepointSchedule = &jobstatus.SavepointSchedule{
		IntervalSeconds: s.settings.Savepoints.Every.Seconds(), Store: location(s.settings).String(), Failures: failures,
	}
	if t != nil {
		t.progress.fill(to.SavepointSchedule)
	}
}

// location returns the store of scheduled savepoints.
func location(s *settings.Settings) checkpoint.Location {
	if s.Savepoints.Store != nil {
		return *s.Savepoints.Store
	}
	return s.Checkpoint.Store
}
