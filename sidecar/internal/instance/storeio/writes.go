package storeio

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/base/backoff"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/task"
)

// Writes retries writes to the checkpoint store. A checkpoint cannot be skipped, because its
// results are already written to Kafka, in a transaction that can commit only with that checkpoint.
// A write is therefore retried until it succeeds or the attempt ends, which happens shortly before
// the transaction times out. Any goroutine may use it.
type Writes struct {
	path string
	// state is state.dir, where snapshots are written before their upload.
	state  string
	logger *slog.Logger
	// limit is how long a write is retried, or 0 for no limit. It is set only in a cluster without
	// transactions (see Settings.WriteTimeout). No transaction timeout ends the attempt there, and
	// another instance might be able to write.
	limit time.Duration
	mu    struct {
		sync.Mutex
		retries int64
		// failing are the writes under way that failed at least once, oldest first.
		failing []*failingWrite
	}
}

// NewWrites returns the Writes for the checkpoint store of s.
func NewWrites(s *settings.Settings) *Writes {
	w := &Writes{path: s.Checkpoint.Store.String(), state: s.State.Dir, logger: s.Logger}
	if s.Cluster != nil {
		w.limit = s.WriteTimeout()
	}
	return w
}

// failingWrite is a write that failed and is tried again.
type failingWrite struct {
	what  string
	since time.Time
	// tries counts the failed tries, and last is the latest error. The writer changes both under
	// the lock.
	tries int
	last  error
}

// repeatable reports whether a retry of a failed write may succeed. That holds for a full disk, an
// unmounted or read-only store, and any other error that is not known to be permanent.
//
// The errors of StoreError.Final are permanent. So are local state that cannot be trusted any more,
// a name that is taken by other content, corrupt data, and two kinds of bugs: snapshots out of
// order, and an invalid manifest.
func repeatable(err error) bool {
	final := &failure.StoreError{Last: err}
	var corrupt *checkpoint.CorruptError
	return !final.Final() && !errors.Is(err, task.ErrStateLost) && !errors.Is(err, statestore.ErrOrder) &&
		!errors.Is(err, checkpoint.ErrExists) && !errors.Is(err, checkpoint.ErrInvalid) && !errors.As(err, &corrupt)
}

// stateOf returns state.dir if err comes from there, and "" if it comes from the store.
func (s *Writes) stateOf(err error) string {
	var path string
	if at := (*fs.PathError)(nil); errors.As(err, &at) {
		path = at.Path
	} else if link := (*os.LinkError)(nil); errors.As(err, &link) {
		path = link.New
	}
	below := s.state != "" &&
		strings.HasPrefix(path+string(filepath.Separator), filepath.Clean(s.state)+string(filepath.Separator))
	if below || errors.Is(err, statestore.ErrNoSpace) {
		return s.state
	}
	return ""
}

// WrapRestore returns a *failure.StoreError if an error in restoring checkpoint n comes from
// state.dir, so that other instances can continue without this one. Otherwise it returns err.
func (s *Writes) WrapRestore(err error, n record.CheckpointID) error {
	if state := s.stateOf(err); state != "" {
		return &failure.StoreError{
			Path: s.path, What: fmt.Sprintf("the state of checkpoint %d", n), State: state, Tries: 1, Last: err,
		}
	}
	return err
}

// blame names what fails, for the log.
func (s *Writes) blame(err error) (what string, at slog.Attr) {
	if state := s.stateOf(err); state != "" {
		return "state.dir", slog.String("dir", state)
	}
	return "the checkpoint store", slog.String("store", s.path)
}

// Pauses between two tries.
const (
	storePauseMin = 50 * time.Millisecond
	storePauseMax = 5 * time.Second
)

// Write calls try until it succeeds or ctx ends. It gives up with a *failure.StoreError if the
// error is permanent, or if the write has a time limit (Writes.limit) and has reached it. what
// names the data in messages.
func (s *Writes) Write(ctx context.Context, what string, try func(context.Context) error) error {
	w := &failingWrite{what: what, since: time.Now()}
	delay := backoff.Delay{Min: storePauseMin, Max: storePauseMax}
	for {
		err := try(ctx)
		switch {
		case err == nil:
			s.succeeded(w)
			return nil
		case ctx.Err() != nil:
			return context.Cause(ctx)
		}
		if !repeatable(err) || s.limit > 0 && time.Since(w.since) >= s.limit {
			return &failure.StoreError{
				Path: s.path, What: w.what, State: s.stateOf(err), Tries: w.tries + 1, Since: w.since, Last: err,
			}
		}
		s.failed(w, err)
		if err := delay.Sleep(ctx); err != nil {
			return err
		}
	}
}

// failed records a failed try. It logs only if no write was already failing, because an outage of
// the store affects all writers.
func (s *Writes) failed(w *failingWrite, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.mu.failing) == 0 {
		what, at := s.blame(err)
		s.logger.Warn(what+" is failing; retrying", at, "writing", w.what, "error", err)
	}
	if w.tries == 0 {
		s.mu.failing = append(s.mu.failing, w)
	}
	w.last = err
	w.tries++
	s.mu.retries++
}

// succeeded removes w from the failing writes, if it was among them. It logs the end of the outage
// once no write is failing any more.
func (s *Writes) succeeded(w *failingWrite) {
	if w.tries == 0 {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, f := range s.mu.failing {
		if f == w {
			s.mu.failing = append(s.mu.failing[:i], s.mu.failing[i+1:]...)
			break
		}
	}
	if len(s.mu.failing) == 0 {
		what, at := s.blame(w.last)
		s.logger.Info(what+" accepts writes again", at, "after", time.Since(w.since).Round(time.Millisecond),
			"tries", w.tries+1)
	}
}

// Reset forgets the failing writes of the previous attempt.
func (s *Writes) Reset() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.failing = nil
}

// Failure describes the write that has been failing longest. It returns nil if none is failing.
func (s *Writes) Failure() *failure.StoreError {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.mu.failing) == 0 {
		return nil
	}
	w := s.mu.failing[0]
	return &failure.StoreError{
		Path: s.path, What: w.what, State: s.stateOf(w.last), Tries: w.tries, Since: w.since, Last: w.last,
	}
}

// Fill adds the store to a status.
func (s *Writes) Fill(to *jobstatus.Status) {
	to.Store = jobstatus.Store{Path: s.path}
	if f := s.Failure(); f != nil {
		to.Store.FailingSince, to.Store.Error = f.Since, f.Error()
		to.Store.InStateDir = f.State != ""
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	to.Store.Retries = s.mu.retries
}
