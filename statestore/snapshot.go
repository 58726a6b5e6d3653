package statestore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/chain"
	"github.com/weirstream/weir/statestore/internal/lsm"
	"github.com/weirstream/weir/statestore/internal/memtable"
	"github.com/weirstream/weir/statestore/internal/storedir"
)

// ErrOrder means that a snapshot was persisted out of order or twice, which is a bug in the caller.
var ErrOrder = errors.New("snapshots must be persisted one at a time, in the order in which they were frozen")

// Reserve is the free disk space, in bytes, below which a snapshot fails with ErrNoSpace.
const Reserve = lsm.Reserve

// Snapshot is the state of one operator in one subtask as it was at a barrier. Its methods may be
// called by any one goroutine.
type Snapshot struct {
	store  *Store
	n      record.CheckpointID
	frozen *memtable.Frozen
	write  chain.PersistFunc // stores frozen in the way of the backend
	// began is the time of Freeze. window is the dirty limit, in bytes, that Options.Pace had set
	// at that time. Persist reports both to the Pace, which adapts the limit to the speed of
	// uploads.
	began  time.Time
	window int64
}

// Checkpoint returns the number that Freeze was given.
func (s *Snapshot) Checkpoint() record.CheckpointID { return s.n }

// smallChanges is the size in bytes up to which the time of an upload is mostly latency, not
// transfer.
const smallChanges = 1 << 20

// Small reports whether Persist stores only a few changes, and so needs little memory. The subtask
// persists such snapshots of several operators concurrently.
func (s *Snapshot) Small() bool {
	return s.frozen.Scope() == memtable.Changes && s.frozen.Bytes() <= smallChanges
}

// Persist stores the snapshot durably and returns its handle. It runs in the background while
// processing continues. Snapshots must be persisted one at a time, in the order of Freeze. With
// Options.TailBytes, small changes are not uploaded but returned inside the handle. The caller must
// pass it to Journal.Append, and those changes are durable only once the checkpoint's manifest is
// stored.
//
// After an error other than ErrOrder, Persist may be retried if Store.Err is nil. A retry does not
// repeat completed uploads.
func (s *Snapshot) Persist(ctx context.Context, up Uploader) (record.StateHandle, error) {
	begin := time.Now()
	if err := s.store.begin(s); err != nil {
		return record.StateHandle{}, err
	}
	done := false
	defer func() { s.store.end(s, done) }()
	var uploaded atomic.Int64
	handle, err := s.persist(ctx, counting{up, &uploaded})
	if err != nil {
		s.store.options.Pace.observe(s.window, 0, time.Since(s.began))
		return record.StateHandle{}, fmt.Errorf("%s at checkpoint %d: %w", s.store.options, s.n, err)
	}
	done = true
	s.store.options.Pace.observe(s.window, max(s.frozen.Bytes(), uploaded.Load()), time.Since(s.began))
	s.store.figures.persistNanos.Store(int64(time.Since(begin)))
	return handle, nil
}

// persist stores the snapshot unless the store has failed. It completes the handle with the fields
// that are the same for all backends.
func (s *Snapshot) persist(ctx context.Context, up Uploader) (record.StateHandle, error) {
	s.store.checkDir()
	if err := s.store.Err(); err != nil {
		return record.StateHandle{}, err
	}
	handle, err := s.write(ctx, counting{up, &s.store.figures.uploaded})
	o := s.store.options
	// The inline bytes of a Pebble handle are its tail. They reach the checkpoint store through the
	// Journal and not through up, so they are counted here.
	if o.Backend == Pebble {
		s.store.figures.uploaded.Add(int64(len(handle.Inline)))
	}
	handle.Subtask, handle.Operator, handle.Backend = o.Subtask, o.Operator, string(o.Backend)
	handle.KeyGroups = s.frozen.KeyGroups()
	return handle, err
}

// checkDir fails the store if its directory has been removed. Snapshots build on the files there,
// so only a restore helps.
func (s *Store) checkDir() {
	if s.options.Backend == Memory {
		return
	}
	if err := storedir.CheckClaim(s.options.Dir); err != nil {
		s.fail(fmt.Errorf("%w: %w", ErrBroken, err))
	}
}

// begin marks snap as being persisted. It fails with ErrOrder unless snap is next and no other
// Persist is running.
func (s *Store) begin(snap *Snapshot) error {
	s.queue.Lock()
	defer s.queue.Unlock()
	if s.queue.busy || len(s.queue.pending) == 0 || s.queue.pending[0] != snap {
		return fmt.Errorf("checkpoint %d: %w", snap.n, ErrOrder)
	}
	s.queue.busy = true
	return nil
}

// end finishes a Persist. On success it releases the snapshot, which allows the owner to change its
// entries in place. All reads of those entries happen before that release.
func (s *Store) end(snap *Snapshot, done bool) {
	s.queue.Lock()
	defer s.queue.Unlock()
	s.queue.busy = false
	if !done {
		return
	}
	snap.frozen.Release()
	s.queue.pending = slices.Delete(s.queue.pending, 0, 1)
}

// LocalCopies returns the local files that may have the content of a path in a recent handle. The
// caller must compare the digest. Any goroutine may call it.
func (s *Store) LocalCopies(path string) []string { return storedir.CopiesOf(s.options.Dir, path) }
