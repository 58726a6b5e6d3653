package statestore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"

	"github.com/weirstream/weir/internal/planted"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/diskio"
	"github.com/weirstream/weir/statestore/internal/layout"
	"github.com/weirstream/weir/statestore/internal/snapfile"
	"github.com/weirstream/weir/statestore/internal/statedir"
)

// open makes the back end and fills the tables from the handles.
func (s *Store) open(ctx context.Context, restore []record.StateHandle, fetch Fetcher) error {
	s.options.opening = new(atomic.Bool)
	s.options.opening.Store(true)
	s.options.still = new(atomic.Bool)
	defer s.opened()
	if err := s.openBackend(ctx, restore, fetch); err != nil {
		return err
	}
	if err := s.deleter.DiscardCopies(s.options.Dir); err != nil {
		return err
	}
	if t, ok := s.backend.(*tier); ok {
		if err := t.settle(); err != nil {
			return err
		}
	}
	if s.options.doubt {
		if err := statedir.ClearSuspect(s.options.Dir); err != nil {
			return err
		}
	}
	s.deleter.Start()
	return nil
}

func (s *Store) openBackend(ctx context.Context, restore []record.StateHandle, fetch Fetcher) (err error) {
	if s.options.Backend != Memory {
		if err := statedir.Claim(s.options.Dir, &diskio.GuardedFS{FS: s.options.fs, Fail: s.fail}, &s.deleter); err != nil {
			return err
		}
	}
	files := statedir.NewDownloader(s.options.Dir, fetch, s.options.doubt, s.options.logger())
	defer func() {
		if errors.Is(err, layout.ErrCorrupt) && files.Unverified() {
			err = fmt.Errorf("%w (%w)", err, statedir.ErrUnverified)
		}
	}()
	restore = s.relevant(restore)
	prefix := fmt.Sprintf("%s/%s/%d/", s.options.Run, s.options.Operator, s.options.Subtask)
	switch s.options.Backend {
	case Pebble:
		return s.openTier(ctx, restore, files, prefix)
	case Memory:
		s.backend = inline{s.options.Groups}
	case FS:
		s.backend = &dumps{groups: s.options.Groups, dir: s.options.Dir, prefix: prefix}
	}
	for _, h := range restore {
		if err := s.load(ctx, h, files); err != nil {
			return err
		}
	}
	return s.seal(ctx)
}

// opened has the databases be durable, and compact, from now on.
func (s *Store) opened() {
	s.options.opening.Store(false)
	if t, ok := s.backend.(*tier); ok {
		t.poke()
	}
}

// poke has the databases look for what there is to compact.
func (t *tier) poke() {
	for _, d := range t.databases {
		d.compactions.poke()
	}
}

// ForeignError means that Options.Dir has files that are not known to be Weir's. Open deletes
// nothing in that case. Its field Dir is the directory.
type ForeignError = statedir.ForeignError

// IsFolder reports whether dir is or was the directory of a store.
func IsFolder(dir string) bool { return statedir.IsStore(dir) }

// RemoveFolder removes the directory of a store that is not open. If it is interrupted, the
// directory is still recognized as that of a store.
func RemoveFolder(dir string) error { return statedir.Remove(dir) }

// Pool is a Fetcher for stores that are opened together on one disk. It downloads a file once
// however many stores need it, and not at all if any store has a local copy. Any goroutine may
// call its methods.
type Pool = statedir.Pool

// NewPool creates a pool in dir, an empty directory on the disk of the stores. Call it before any
// store is opened. stores are the directories of the stores and of earlier ones. The caller removes
// dir when all stores are open.
func NewPool(dir string, stores []string, needed []record.StateHandle, fetch Fetcher) *Pool {
	return statedir.NewPool(dir, stores, needed, fetch)
}

// relevant leaves out handles of other operators and those without a key group of ours.
func (s *Store) relevant(restore []record.StateHandle) []record.StateHandle {
	return slices.DeleteFunc(slices.Clone(restore), func(h record.StateHandle) bool {
		return h.Operator != s.options.Operator || !slices.ContainsFunc(h.KeyGroups, s.owned)
	})
}

// load reads the owned key groups of a handle as changes of the first generations.
func (s *Store) load(ctx context.Context, h record.StateHandle, files *statedir.Downloader) error {
	err := read(ctx, h, s.options, files, s.owned, func(e snapfile.Entry) error { return s.take(ctx, e) })
	if err != nil {
		return restoring(err, h)
	}
	return nil
}

// takeOwned is take for entries of our key groups; others are left out.
func (s *Store) takeOwned(ctx context.Context, e snapfile.Entry) error {
	if !s.owned(e.Group) {
		return nil
	}
	return s.take(ctx, e)
}

// take makes a stored entry a change of the current generation.
func (s *Store) take(ctx context.Context, e snapfile.Entry) error {
	err := s.cache.Apply(e)
	// What comes out of a checkpoint is not bounded as changes are, only by memory. Some of that is left for those. Once memory is full it stays so,
	// and what came since the last time is not worth a table yet.
	if err != nil || s.options.Backend != Pebble || s.cache.Bytes() < s.options.CacheBytes/4*3 || s.cache.DirtyBytes() < s.options.CacheBytes/8 {
		return err
	}
	if err := s.seal(ctx); err != nil {
		return err
	}
	return s.Tidy()
}

// seal makes all changes clean, as if they had been persisted: they come from a checkpoint.
func (s *Store) seal(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	s.sealed = true
	snap := s.freeze()
	if err := s.begin(snap); err != nil {
		return err
	}
	err := s.backend.absorb(ctx, snap)
	s.end(snap, err == nil)
	return err
}

// read visits the entries of a handle in the key groups that are wanted.
func read(ctx context.Context, h record.StateHandle, o Options, files *statedir.Downloader, wanted func(record.KeyGroup) bool,
	visit snapfile.Visitor) error {
	filter := func(e snapfile.Entry) error {
		if !wanted(e.Group) {
			return nil
		}
		return visit(e)
	}
	if err := layout.CheckHandle(h); err != nil {
		return err
	}
	switch Backend(h.Backend) {
	case Memory:
		return snapfile.Read(bytes.NewReader(h.Inline), o.Groups, filter)
	case FS:
		return readDumpFile(ctx, h, o, files, filter)
	case Pebble:
		base, deltas := layout.SplitHandle(h)
		if err := readDatabases(ctx, base, o, files, wanted, visit); err != nil {
			return err
		}
		return readDeltas(ctx, deltas, o, files, filter)
	}
	return fmt.Errorf("back end %q: %w", h.Backend, layout.ErrFormat)
}

func readDumpFile(ctx context.Context, h record.StateHandle, o Options, files *statedir.Downloader, visit snapfile.Visitor) error {
	if len(h.Blobs) != 1 {
		return fmt.Errorf("a dump in %d files: %w", len(h.Blobs), layout.ErrCorrupt)
	}
	return readDeltas(ctx, h, o, files, visit)
}

// readDeltas reads dumps one after the other.
func readDeltas(ctx context.Context, h record.StateHandle, o Options, files *statedir.Downloader, visit snapfile.Visitor) (err error) {
	dir, err := os.MkdirTemp(o.Dir, "restore-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	if err := files.Download(ctx, h, dir); err != nil {
		return err
	}
	for _, file := range h.Paths {
		if err := snapfile.ReadFile(filepath.Join(dir, file), o.Groups, visit); err != nil {
			return fmt.Errorf("%s: %w", file, err)
		}
	}
	return readLeftovers(h.Paths, o, visit)
}

// readLeftovers is a planted bug, and does nothing without it: files that a crash has left are taken for the state.
func readLeftovers(known []string, o Options, visit snapfile.Visitor) error {
	if !planted.Is(planted.ReuseLocalStore) {
		return nil
	}
	left, err := filepath.Glob(filepath.Join(o.Dir, "chk-*", "*"+layout.DeltaSuffix))
	for _, path := range left {
		if !slices.Contains(known, filepath.Base(path)) {
			_ = snapfile.ReadFile(path, o.Groups, visit)
		}
	}
	return err
}
