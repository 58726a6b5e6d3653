package chain

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/weirstream/weir/internal/base/durable"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/layout"
	"github.com/weirstream/weir/statestore/internal/lsm"
	"github.com/weirstream/weir/statestore/internal/storedir"
)

// A base is a Pebble checkpoint of the databases, with which a chain begins. This file stores one
// either as the snapshot itself (persistBase), or in the background to replace a chain that has
// grown long (nextBase).

// ingestedPerBase decides when a new base is worth its upload: the ingested SSTables must be this
// many times as large as what the base would upload. That limits the extra uploads to a third of
// the changes, and the SSTables in the checkpoint store to three times the state. SSTables of
// separated tables do not count: they hold only references to blob files and are ingested late, so
// what they add to a base is not known in advance.
const ingestedPerBase = 3

// nextBase is a base that is uploaded in the background. It may have several GB, and a checkpoint
// that waited for it would outlast its transaction. Checkpoints keep extending the old base until
// the new one is complete. The new base then replaces it, with the files added in the meantime on
// top.
type nextBase struct {
	// after is the checkpoint whose state the base has. dir holds the files of the base.
	after record.CheckpointID
	dir   string
	// known are the uploaded files of the databases at the time when the base began.
	known []string
	job
}

// persistBase flushes the snapshot and stores the databases as the start of a new chain. A retry
// repeats neither the flush nor a complete Pebble checkpoint.
func (b *Backend) persistBase(ctx context.Context, s *snapshot, up Uploader) error {
	if err := b.cancelNextBase(); err != nil { // that base would be older than this one
		return err
	}
	if !s.flushed {
		if err := b.flusher.Flush(ctx, s.frozen); err != nil {
			return err
		}
		s.flushed = true
	}
	dir := b.localCopy(s.n)
	if b.ready != dir {
		if err := errors.Join(b.dbs.CheckSpace(), os.RemoveAll(dir)); err != nil {
			return err
		}
		if err := b.flusher.DeleteExpired(ctx, s.frozen); err != nil {
			return err
		}
		if err := b.dbs.Checkpoint(dir); err != nil {
			return err
		}
		b.ready = dir
	}
	fresh, err := b.uploads.uploadDir(ctx, up, s.n, dir, uploadsAtOnce)
	if err != nil {
		return err
	}
	b.ready, b.chain, b.priced = "", fresh, 0
	storedir.ListDigests(dir, fresh.files, fresh.blobs)
	b.uploads.forget(b.uploads.list(), fresh.files)
	b.tail = tail{}
	b.hasBase.Store(true)
	b.complete.Store(true)
	return nil
}

// considerNextBase begins the next base after a flush, unless one is being uploaded. There are
// three reasons for a base:
//
//   - The ingested SSTables have reached Config.SSTableLimit for each database.
//   - A reclaim has reached its last phase, rebasing. The base ends it, so the phase returns to
//     surveying, in which no reclaim runs.
//   - The ingested SSTables hold ingestedPerBase times what the base would upload. Computing that
//     cost lists the directories of the databases, so it is repeated only after the SSTables have
//     grown by an eighth.
func (b *Backend) considerNextBase(ctx context.Context, s *snapshot, up Uploader) error {
	count, size := b.chain.ingestedAfter(0)
	// Each flush adds one or a few SSTables for each database, so the limit grows with their
	// number.
	due := count >= b.config.SSTableLimit*b.dbs.Len()
	if b.next == nil && b.reclaim.phase == rebasing {
		b.reclaim.phase = surveying
		due = true
	}
	if b.next != nil || !due && (size == 0 || size < b.priced+b.priced/8) {
		return nil
	}
	b.priced = size
	cost, err := b.uploads.missingBytes(b.dbs)
	if err != nil || !due && size < ingestedPerBase*cost {
		return err
	}
	if err := b.flusher.PrepareCheckpoint(ctx, s.frozen); err != nil {
		return err
	}
	return b.beginNextBase(s.n, up)
}

// beginNextBase takes a Pebble checkpoint of the state of checkpoint n and starts its upload. up is
// the snapshot's Uploader, which stays valid as long as the store is open.
func (b *Backend) beginNextBase(n record.CheckpointID, up Uploader) error {
	next := &nextBase{after: n, dir: filepath.Join(b.config.Dir, storedir.NextBaseDir), known: b.uploads.list()}
	if err := errors.Join(b.dbs.CheckSpace(), os.RemoveAll(next.dir)); err != nil {
		return err
	}
	if err := b.dbs.Checkpoint(next.dir); err != nil {
		return errors.Join(err, os.RemoveAll(next.dir))
	}
	b.next = next
	next.start(func(ctx context.Context) (chain, error) {
		return b.uploads.uploadDir(ctx, up, n, next.dir, 1) // one at a time, to leave the CPUs to record processing
	})
	return nil
}

// installNextBase switches to the next base if its upload is complete. It waits for the upload once
// the SSTables that were ingested in the meantime are too many. After a failed upload, checkpoints
// continue on the old base. It does nothing for a snapshot that has already written into the chain
// or moved it (see begun).
func (b *Backend) installNextBase(ctx context.Context, s *snapshot) error {
	next := b.next
	if next == nil || b.begun(s) {
		return nil
	}
	count, _ := b.chain.ingestedAfter(next.after)
	if ended, err := next.ended(ctx, count >= 2*lsm.MaxSSTables*b.dbs.Len()); !ended {
		return err
	}
	if errors.Is(next.err, durable.ErrSync) {
		return next.err // no retry: a second fsync may succeed although the data is lost
	}
	if next.err != nil {
		b.warnNoBase(next.after, next.err)
		return b.cancelNextBase()
	}
	fresh, err := next.extend(b.chain, b.localCopy(s.n))
	if err != nil {
		return err
	}
	b.uploads.forget(next.known, next.result.files)
	b.chain, b.next, b.priced = fresh, nil, 0
	return nil
}

// extend puts the files that current has gained since the base began on top of it, and moves the
// result to dir. After an error it may be called again.
func (next *nextBase) extend(current chain, dir string) (chain, error) {
	// Garbage collection may have deleted blob files of the base while the base was uploaded.
	collected := func(file string) bool { return layout.IsBlob(file) && !slices.Contains(current.files, file) }
	fresh := next.result.without(collected, dir)
	for i, file := range current.files {
		// Skip what the new base covers: the blob files that it has itself, the files of the old
		// base (for which CheckpointOf is 0), and the SSTables and deltas up to its checkpoint.
		if layout.IsBlob(file) && slices.Contains(fresh.files, file) ||
			!layout.IsBlob(file) && layout.CheckpointOf(file) <= next.after {
			continue
		}
		if err := os.Link(filepath.Join(current.dir, file), filepath.Join(next.dir, file)); err != nil &&
			!errors.Is(err, fs.ErrExist) {
			return chain{}, err
		}
		fresh.add(file, current.blobs[i])
	}
	if err := errors.Join(os.RemoveAll(dir), os.Rename(next.dir, dir)); err != nil {
		return chain{}, err
	}
	moved := chain{dir: dir, files: next.result.files}
	moved.prune(collected)
	storedir.ListDigests(dir, fresh.files, fresh.blobs)
	return fresh, nil
}

// warnNoBase logs why there is no base with the state of checkpoint n.
func (b *Backend) warnNoBase(n record.CheckpointID, err error) {
	b.config.Log.Warn("background upload of a base snapshot failed; checkpoints continue on the previous base, "+
		"and the upload will be retried", "checkpoint", n, "error", err)
}

// cancelNextBase stops the upload. A later base may reuse the files that were uploaded.
func (b *Backend) cancelNextBase() error {
	next := b.next
	if next == nil {
		return nil
	}
	next.cancel()
	b.next = nil
	return os.RemoveAll(next.dir)
}
