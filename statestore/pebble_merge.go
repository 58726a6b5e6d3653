package statestore

import (
	"bufio"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/durable"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/diskio"
	"github.com/weirstream/weir/statestore/internal/layout"
	"github.com/weirstream/weir/statestore/internal/snapfile"
	"github.com/weirstream/weir/statestore/internal/statedir"
)

// A fold writes all that memory has and the database has not, and its checkpoint waits for that. So while the deltas have less than it would write, they are
// merged instead: what they have is copied into one file, behind the stream. Its entries are in the order of their changes, as they were.

// merge is the file that takes the place of several deltas.
type merge struct {
	path   string
	deltas []string
	behind
}

// single says whether a file is the delta of one checkpoint.
func single(file string) bool {
	return layout.IsDelta(file) && !strings.HasSuffix(file, layout.MergedSuffix)
}

// singles are the deltas of single checkpoints alone.
func (c chain) singles() chain {
	return c.without(func(file string) bool { return !single(file) }, c.dir)
}

// beginMerge begins to merge the deltas of single checkpoints, if they are many. The uploader is that of the snapshot, as for a successor.
// With one delta less the next snapshot may still be a fold, and where a merge fails there is time before the next try.
func (t *tier) beginMerge(s *Snapshot, up Uploader) {
	deltas := t.chain.singles()
	if n := len(deltas.files); t.merge != nil || n <= maxDeltas || n%maxDeltas != 1 {
		return
	}
	file := layout.MergedFile(s.n)
	m := &merge{path: filepath.Join(t.chain.dir, file), deltas: deltas.files}
	t.merge = m
	m.begin(func(ctx context.Context) (chain, error) {
		if err := t.mergeInto(m.path, s.store, deltas); err != nil {
			return chain{}, err
		}
		blob, err := up.Upload(ctx, t.prefix+file, m.path)
		return chain{dir: deltas.dir, files: []string{file}, blobs: []record.Blob{blob}}, err
	})
}

func (t *tier) mergeInto(path string, s *Store, deltas chain) error {
	if err := t.room(); err != nil {
		return err
	}
	f, err := t.create(s, path)
	if err != nil {
		return err
	}
	out := bufio.NewWriterSize(f, 64<<10)
	var merged snapfile.Writer
	err = merged.Start(out, t.options.Groups)
	for _, file := range deltas.files {
		if err == nil {
			err = copyDump(&merged, filepath.Join(deltas.dir, file), t.options.Groups)
		}
	}
	if err == nil {
		err = merged.Finish()
	}
	if err == nil {
		err = out.Flush()
	}
	return errors.Join(err, f.Close())
}

func copyDump(to *snapfile.Writer, path string, groups int) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(to.CopyBlocks(f, groups), f.Close())
}

// takeMerged puts a merged file in the place of its deltas, once it is stored. A snapshot that has another use for them ends the merge, and one that is tried
// again has written into the folder of the chain.
func (t *tier) takeMerged(ctx context.Context, s *Snapshot) error {
	m := t.merge
	if m == nil || s.written {
		return nil
	}
	if s.extent != changes || t.chain.dir != filepath.Dir(m.path) {
		return t.giveUpMerge()
	}
	ready, err := m.ready(ctx, len(t.chain.singles().files) >= len(m.deltas)+4*maxDeltas)
	if err != nil {
		return errors.Join(err, t.giveUpMerge()) // what hangs once must not hold up every checkpoint
	}
	if !ready {
		return nil
	}
	if errors.Is(m.err, durable.ErrSync) {
		return m.err
	}
	if m.err != nil {
		t.options.Log.Warn("deltas could not be merged; it is tried again later", "operator", t.options.Operator, "subtask", t.options.Subtask, "error", m.err)
		if errors.Is(m.err, layout.ErrCorrupt) || errors.Is(m.err, os.ErrNotExist) {
			s.store.complete.Store(false) // the next snapshot is a fold, which reads none of them
		}
		return t.giveUpMerge()
	}
	return t.replace(m, statedir.LocalCopy(t.options.Dir, s.n))
}

// replace goes on with a merged file, in another folder: that with the deltas is a local copy until a checkpoint without them is committed.
func (t *tier) replace(m *merge, dir string) error {
	next := t.chain.without(func(file string) bool { return slices.Contains(m.deltas, file) }, dir)
	if err := t.beginFolder(next); err != nil {
		return err
	}
	file := m.chain.files[0]
	if err := os.Link(m.path, filepath.Join(dir, file)); err != nil {
		return err
	}
	at := slices.Index(t.chain.files, m.deltas[0])
	next.files, next.blobs = slices.Insert(next.files, at, file), slices.Insert(next.blobs, at, m.chain.blobs[0])
	t.goOn(next, 0)
	t.merge = nil
	return nil
}

// giveUpMerge leaves the deltas as they are.
func (t *tier) giveUpMerge() error {
	m := t.merge
	if m == nil {
		return nil
	}
	m.giveUp()
	t.merge = nil
	if m.err == nil {
		t.mu.Lock()
		t.mu.discarded = append(t.mu.discarded, m.chain.blobs...)
		t.mu.Unlock()
	}
	return diskio.Remove(m.path)
}
