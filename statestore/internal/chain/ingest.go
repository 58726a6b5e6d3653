package chain

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"slices"

	"github.com/weirstream/weir/statestore/internal/layout"
)

// This file stores a snapshot as SSTables while its checkpoint waits. The same files are uploaded
// and given to Pebble. flush.go does this work in the background.

// persistIngested stores all unflushed entries as SSTables, which replace the deltas, and makes the
// databases ingest them. A restore has Pebble ingest the same files, and so need not load their
// entries into memory. If the call fails and is retried, s.written and s.flushed skip the steps
// that are done.
func (b *Backend) persistIngested(ctx context.Context, s *snapshot, up Uploader) error {
	if !s.written {
		if err := b.writeSSTables(ctx, s); err != nil {
			return fmt.Errorf("writing state changes: %w", err)
		}
		s.written = true
	}
	if !s.flushed {
		if err := b.flusher.Ingest(ctx, s.batch); err != nil {
			return err
		}
		s.flushed = true
	}
	next, err := b.uploadBatch(ctx, s, up)
	if err != nil {
		return err
	}
	b.advance(next, len(s.below.files))
	b.tail = tail{}
	b.complete.Store(true)
	if err := b.considerNextBase(ctx, s, up); err != nil {
		// The checkpoint is already stored, so only warn. Returning the error would cause a retry,
		// which would add the SSTables to the chain a second time.
		b.warnNoBase(s.n, err)
	}
	return nil
}

// writeSSTables writes the SSTables of a snapshot, and sets s.below to the files of the chain that
// stay. The deltas are dropped from the chain, because the SSTables replace them. So are the blob
// files that garbage collection has deleted at earlier checkpoints. If any file is dropped, the
// others are linked into a new directory, and the SSTables are written there.
func (b *Backend) writeSSTables(ctx context.Context, s *snapshot) (err error) {
	s.below = b.chain
	blobs := b.dbs.BlobFiles()
	obsolete := func(file string) bool { return layout.IsDelta(file) || layout.IsBlob(file) && !blobs[file] }
	if slices.ContainsFunc(s.below.files, obsolete) {
		s.below = s.below.without(obsolete, b.localCopy(s.n))
	}
	if err := b.prepareDir(s.below); err != nil {
		return err
	}
	s.batch, err = b.flusher.Write(ctx, s.frozen, s.n, s.below.dir)
	return err
}

// uploadBatch uploads the SSTables of a snapshot and the new blob files, and returns the new chain.
func (b *Backend) uploadBatch(ctx context.Context, s *snapshot, up Uploader) (chain, error) {
	next := s.below
	next.files, next.blobs = slices.Clip(next.files), slices.Clip(next.blobs)
	for _, t := range s.batch.SSTables() {
		stored, err := up.Upload(ctx, b.config.Prefix+t.File, filepath.Join(next.dir, t.File))
		if err != nil {
			return chain{}, err
		}
		if t.PebbleFile != "" { // Pebble has ingested it, and a base need not upload it again
			b.uploads.learn(t.PebbleFile, stored)
		}
		next.add(t.File, stored)
	}
	blobs := b.dbs.BlobFiles()
	for _, file := range next.files {
		delete(blobs, file)
	}
	for _, file := range slices.Sorted(maps.Keys(blobs)) {
		stored, err := b.uploads.upload(ctx, up, s.n, next.dir, file)
		if err != nil {
			return chain{}, err
		}
		next.add(file, stored)
	}
	return next, nil
}
