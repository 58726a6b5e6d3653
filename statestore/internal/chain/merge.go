package chain

import (
	"bufio"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"

	"github.com/weirstream/weir/internal/base/durable"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/diskio"
	"github.com/weirstream/weir/statestore/internal/layout"
	"github.com/weirstream/weir/statestore/internal/memtable"
	"github.com/weirstream/weir/statestore/internal/snapfile"
)

// merge is a file that is being written to replace several deltas. A delta compaction writes all
// unflushed entries, and its checkpoint waits for that. While the deltas together are smaller than
// the file that it would write, they are merged instead: their blocks are copied into one file, in
// order and in the background.
type merge struct {
	path   string   // of the merged file
	deltas []string // the files that it replaces
	// kept are the unmerged deltas before those in deltas. They are too large to be worth a copy, so
	// they are only given the name of a merged file. After a rollback, a binary that keeps no such
	// deltas may restore the chain. It merges all deltas without such a name, wherever they are. It
	// would join the kept deltas with later ones, across the merged file that belongs between them.
	kept []string
	// held is the frozen memory from which a rewrite writes the file (rewrite.go), and nil for a
	// merge that copies. replaced describes the deltas of a rewrite.
	held     *memtable.Frozen
	replaced feedback
	job
}

// largeDelta is the stored size, in bytes, from which copying a delta costs more than listing it in
// the manifests of several hundred checkpoints.
const largeDelta = 128 << 10

// deltasToKeep returns how many of the oldest deltas a merge should leave out, up to limit. Leaving
// a delta out saves copying its bytes, and costs largeDelta for listing it in later manifests. The
// result is the number with the greatest net saving.
func deltasToKeep(deltas []record.Blob, limit int) (count int) {
	var saved, best int64
	for i := range min(len(deltas), limit) {
		saved += deltas[i].Size - largeDelta
		if saved > best {
			best, count = saved, i+1
		}
	}
	return count
}

// mergeDue reports whether a merge should begin when the chain has singles unmerged deltas. It
// waits for one more than maxDeltas, because at that number the next snapshot may be a delta
// compaction. After a failed merge, the next attempt comes maxDeltas checkpoints later.
//
// wasted is true if a flush or a delta compaction is expected to replace the deltas soon. The merge
// then waits for another maxDeltas deltas, but no longer: if the traffic falls, the expected
// replacement may never come.
func mergeDue(singles int, wasted bool) bool {
	least := maxDeltas
	if wasted {
		least = 2 * maxDeltas
	}
	return singles > least && singles%maxDeltas == 1
}

// beginMerge starts a merge after a snapshot, if one is due. The merge leaves out the deltas that a
// running flush will replace. It also leaves out large ones at the start, as long as no more than
// maxDeltas deltas stay uncopied in the chain.
func (b *Backend) beginMerge(s *snapshot, up Uploader) {
	deltas := b.chain.singleDeltas()
	if b.flush != nil {
		deltas = deltas.without(b.flush.covers, deltas.dir)
	}
	if b.merge != nil || !mergeDue(len(deltas.files), s.mergeIsWasted) {
		return
	}
	file := layout.MergedFile(s.n)
	older := b.chain.deltaCount() - len(deltas.files)
	keep := deltasToKeep(deltas.blobs, maxDeltas-older)
	m := &merge{path: filepath.Join(b.chain.dir, file), kept: deltas.files[:keep], deltas: deltas.files[keep:]}
	b.merge = m
	m.start(func(ctx context.Context) (chain, error) {
		for _, kept := range m.kept { // replaceDeltas needs their local copies
			if _, err := os.Stat(filepath.Join(deltas.dir, kept)); err != nil {
				return chain{}, err
			}
		}
		if err := b.concatenate(m.path, chain{dir: deltas.dir, files: m.deltas}); err != nil {
			return chain{}, err
		}
		stored, err := up.Upload(ctx, b.config.Prefix+file, m.path)
		return chain{dir: deltas.dir, files: []string{file}, blobs: []record.Blob{stored}}, err
	})
}

// concatenate writes the entries of deltas into one snapshot file at path.
func (b *Backend) concatenate(path string, deltas chain) error {
	if err := b.dbs.CheckSpace(); err != nil {
		return err
	}
	fill := func(w *snapfile.Writer) error {
		for _, file := range deltas.files {
			if err := copyDelta(w, filepath.Join(deltas.dir, file), b.config.Groups); err != nil {
				return err
			}
		}
		return nil
	}
	return b.writeSnapshotFile(path, new(snapfile.Writer), bufio.NewWriterSize(nil, 64<<10), fill)
}

func copyDelta(to *snapfile.Writer, path string, groups int) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(to.CopyBlocks(f, groups), f.Close())
}

// installMerge replaces the deltas with the merged file once that is uploaded. A snapshot that
// replaces the deltas itself cancels the merge. A retried snapshot that has already written into
// the directory of the chain leaves the merge alone. The snapshot waits for the merge only if about
// 4*maxDeltas further deltas have piled up. A failed merge leaves the deltas as they are.
//
// No snapshot waits for a rewrite, which may be large. It is cancelled instead, also if the changes
// since it began are about to stall the subtask.
func (b *Backend) installMerge(ctx context.Context, s *snapshot) error {
	m := b.merge
	if m == nil || s.written {
		return nil
	}
	if s.kind != delta {
		m.replaced = feedback{} // the planner need not count deltas that this snapshot replaces
	}
	// If the chain has moved to another directory since the merge began, a base or a flush may have
	// replaced the deltas.
	if s.kind != delta || b.chain.dir != filepath.Dir(m.path) {
		return b.cancelMerge()
	}
	overdue := len(b.chain.singleDeltas().files) >= len(m.deltas)+4*maxDeltas
	ended, err := m.ended(ctx, overdue && m.held == nil)
	if err != nil {
		return errors.Join(err, b.cancelMerge()) // one hung upload must not hold up every checkpoint
	}
	if !ended && m.held != nil && (overdue || !s.frozen.FitsHold()) {
		return b.cancelMerge()
	}
	if !ended {
		return nil
	}
	// A failed fsync fails the snapshot, because a retry could appear to succeed with data lost.
	if errors.Is(m.err, durable.ErrSync) {
		return m.err
	}
	if m.err != nil {
		b.config.Log.Warn("background merge of state deltas failed; it will be retried", "error", m.err)
		if errors.Is(m.err, layout.ErrCorrupt) || errors.Is(m.err, os.ErrNotExist) {
			b.complete.Store(false) // the next snapshot is a delta compaction, which reads no deltas
		}
		return b.cancelMerge()
	}
	return b.replaceDeltas(m, b.localCopy(s.n))
}

// replaceDeltas continues the chain with the merged file, in dir. The old directory stays until a
// checkpoint without the deltas is committed.
func (b *Backend) replaceDeltas(m *merge, dir string) error {
	next := b.chain.without(func(file string) bool { return slices.Contains(m.deltas, file) }, dir)
	if err := b.prepareDir(next); err != nil {
		return err
	}
	file := m.result.files[0]
	if err := os.Link(m.path, filepath.Join(dir, file)); err != nil {
		return err
	}
	for _, kept := range m.kept {
		renamed := layout.AsMerged(kept)
		if err := os.Rename(filepath.Join(dir, kept), filepath.Join(dir, renamed)); err != nil {
			return err
		}
		next.files[slices.Index(next.files, kept)] = renamed
	}
	at := slices.Index(b.chain.files, m.deltas[0])
	next.files, next.blobs = slices.Insert(next.files, at, file), slices.Insert(next.blobs, at, m.result.blobs[0])
	b.advance(next, 0)
	b.merge = nil
	b.endRewrite(m, true)
	return nil
}

// cancelMerge stops the merge and leaves the deltas as they are. If the merged file was already
// uploaded, Discarded returns it.
func (b *Backend) cancelMerge() error {
	m := b.merge
	if m == nil {
		return nil
	}
	m.cancel()
	b.merge = nil
	b.endRewrite(m, false)
	if m.err == nil {
		b.uploads.discard(m.result.blobs)
	}
	return diskio.Remove(m.path)
}
