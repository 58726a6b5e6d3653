package cluster

import (
	"context"
	"errors"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/base/backoff"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
)

// A worker proves that it has the coordinator's checkpoint store when it is deployed. A spare is
// not deployed, so it looks for a checkpoint of the running attempt instead.

var errStoreUnchecked = errors.New("it has not checked its checkpoint.store yet")

// storeCheck holds the result of that search. Any goroutine may use it.
type storeCheck struct {
	mu     sync.Mutex
	passed bool
	err    error
}

// result returns nil if the store is known to be that of the job.
func (s *storeCheck) result() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.passed || s.err != nil {
		return s.err
	}
	return errStoreUnchecked
}

func (s *storeCheck) note(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.passed, s.err = err == nil, err
}

// mismatch returns the result if it says that the store is another one, and nil otherwise.
func (s *storeCheck) mismatch() error {
	if err := s.result(); errors.As(err, new(*failure.OtherStoreError)) {
		return err
	}
	return nil
}

// watchStore checks the store whenever this instance is a spare, until the check has passed or ctx
// ends.
func (f *follower) watchStore(ctx context.Context) {
	c := f.node
	for pause := (backoff.Delay{Min: minCheckPause, Max: maxCheckPause}); c.store.result() != nil; {
		select {
		case <-f.viewed:
		case <-ctx.Done():
			return
		}
		job := f.seen()
		if job == nil || memberOf(c.port.Instance(), job).Role != jobstatus.RoleSpare {
			continue
		}
		// Only a checkpoint that the running attempt has committed itself can prove the store.
		if last := job.Checkpoints.Committed; last == nil || last.Restored {
			continue
		}
		err := c.findCheckpoint(ctx, job.Checkpoints.Committed)
		if ctx.Err() != nil {
			return
		}
		known := c.store.mismatch() != nil
		c.store.note(err)
		if err == nil {
			return
		}
		if !known {
			c.log().Error("this spare could not run subtasks", "error", err)
		}
		_ = pause.Sleep(ctx) // the select above ends the loop
	}
}

// findCheckpoint fails unless the store has a checkpoint of the same run as the checkpoint last. A
// run is the unique name of an attempt, and ends the name of each of its checkpoint directories.
// Any checkpoint of the run will do, because retention may have removed that very one.
func (c *Node) findCheckpoint(ctx context.Context, last *jobstatus.Committed) error {
	refs, err := c.opts.Catalog.List(ctx)
	if err != nil || slices.ContainsFunc(refs, func(r checkpoint.Ref) bool {
		return strings.HasSuffix(path.Dir(last.Manifest), "-"+r.Run)
	}) {
		return err
	}
	return &failure.OtherStoreError{Store: c.opts.Settings.Checkpoint.Store.String()}
}
