package chain

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/weirstream/weir/internal/base/durable"
	"github.com/weirstream/weir/statestore/internal/layout"
	"github.com/weirstream/weir/statestore/internal/storedir"
)

// flush is the SSTables of one checkpoint while they are written and uploaded in the background.
// They hold the changes of many checkpoints, so a checkpoint that waited for them would be late.
// That checkpoint and the next ones are stored as deltas. A later one ingests the SSTables, and
// names them in place of the deltas that they cover.
//
// In this file, the job is the background goroutine of the flush; see type job. Until it has ended,
// nothing else may use Backend.flusher.
type flush struct {
	// snapshot has the frozen memory that the flush writes, which is held until the flush ends. Its
	// field "below" has the files of the chain when the flush began, and the directory into which the
	// flush writes.
	snapshot
	// blobs are the blob files that the databases had when the flush began.
	blobs map[string]bool
	// job has as its result the files that the flush adds to the chain.
	job
}

// covers reports whether file is a delta that the SSTables replace.
func (f *flush) covers(file string) bool {
	return layout.IsDelta(file) && slices.Contains(f.below.files, file)
}

// persistAndFlush stores the changes of a snapshot as a delta, and starts to flush all that the
// databases do not have.
func (b *Backend) persistAndFlush(ctx context.Context, s *snapshot, up Uploader) error {
	if s.held == nil {
		s.held = s.frozen.Hold()
	}
	if err := b.persistDelta(ctx, s, up); err != nil {
		return err
	}
	dir := filepath.Join(b.config.Dir, storedir.FlushDir)
	below := chain{dir: dir, files: slices.Clone(b.chain.files), blobs: slices.Clone(b.chain.blobs)}
	f := &flush{snapshot: snapshot{n: s.n, frozen: s.held, below: below}, blobs: b.dbs.BlobFiles()}
	b.flush = f
	f.start(func(ctx context.Context) (chain, error) {
		defer b.flushing.Store(false)
		return b.storeFlush(ctx, f, up)
	})
	return nil
}

// storeFlush writes and uploads the files of a flush, and returns them. A retry does not write them
// again, because an Uploader may have linked a file instead of copying it, so it must not change.
func (b *Backend) storeFlush(ctx context.Context, f *flush, up Uploader) (_ chain, err error) {
	if !f.written {
		if err = errors.Join(b.dbs.CheckSpace(), os.RemoveAll(f.below.dir)); err == nil {
			f.batch, err = b.flusher.Write(ctx, f.frozen, f.n, f.below.dir)
		}
		if err != nil {
			return chain{}, fmt.Errorf("writing state changes: %w", err)
		}
		f.written = true
	}
	all, err := b.uploadBatch(ctx, &f.snapshot, up)
	if err != nil {
		return chain{}, err
	}
	return chain{dir: all.dir, files: all.files[len(f.below.files):], blobs: all.blobs[len(f.below.files):]}, nil
}

// installFlush switches to the SSTables of the background flush once they are uploaded. It waits
// for them if s is of any kind but delta, or if the changes that must stay in memory until the
// flush ends would leave too little room for new ones (FitsHold). It does nothing for a retried
// snapshot that has already written files (begun), because the chain cannot change directory then.
//
// If the job has failed, installFlush retries the job's work itself, so that a lasting failure
// makes the checkpoint fail. A failed fsync is not retried, because the retry would appear to
// succeed.
func (b *Backend) installFlush(ctx context.Context, s *snapshot, up Uploader) error {
	f := b.flush
	if f == nil || b.begun(s) {
		return nil
	}
	if ended, err := f.ended(ctx, s.kind != delta || !s.frozen.FitsHold()); !ended {
		return err
	}
	if f.err != nil && !errors.Is(f.err, durable.ErrSync) {
		f.result, f.err = b.storeFlush(ctx, f, up)
	}
	if f.err != nil {
		return f.err
	}
	if err := b.flusher.Ingest(ctx, f.batch); err != nil {
		return err
	}
	if err := b.replaceWithFlush(f, b.localCopy(s.n)); err != nil {
		return err
	}
	b.flush = nil
	if err := b.considerNextBase(ctx, &f.snapshot, up); err != nil {
		b.warnNoBase(f.n, err)
	}
	f.frozen.EndHold()
	_ = os.RemoveAll(f.below.dir) // the next flush or the next start removes what stays
	return nil
}

// replaceWithFlush continues the chain in dir, with the files of the flush before the later deltas.
// The new chain has three parts in this order: next, the older files that stay; added,
// the files of the flush; and later, the deltas that the flush does not cover. Blob files that
// garbage collection had deleted before the flush began are left out.
func (b *Backend) replaceWithFlush(f *flush, dir string) error {
	next := b.chain.without(func(file string) bool {
		return layout.IsDelta(file) || layout.IsBlob(file) && !f.blobs[file]
	}, dir)
	later := b.chain.without(func(file string) bool { return !layout.IsDelta(file) || f.covers(file) }, dir)
	added := chain{dir: dir, files: f.result.files, blobs: f.result.blobs}
	if err := b.prepareDir(next); err != nil {
		return err
	}
	if err := errors.Join(added.linkFrom(f.result.dir), later.linkFrom(b.chain.dir)); err != nil {
		return err
	}
	for _, t := range f.batch.SSTables() {
		if t.PebbleFile != "" {
			b.uploads.learn(t.PebbleFile, added.blobs[slices.Index(added.files, t.File)])
		}
	}
	next.files, next.blobs =
		slices.Concat(next.files, added.files, later.files), slices.Concat(next.blobs, added.blobs, later.blobs)
	b.advance(next, 0)
	return nil
}

// cancelFlush stops the job when the store is closed. The next attempt deletes its uploads.
func (b *Backend) cancelFlush() error {
	f := b.flush
	if f == nil {
		return nil
	}
	f.cancel()
	b.flush = nil
	return os.RemoveAll(f.below.dir)
}
