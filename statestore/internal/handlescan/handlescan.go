// Package handlescan reads the entries of a stored state handle one by one, whichever backend wrote
// it. A handle (record.StateHandle) describes the state of one store in a checkpoint: it lists the
// files, and may hold some entries itself.
//
// This is the general way to restore, and the only one for the memory and fs backends. The Pebble
// backend (package chain) reuses the databases of a checkpoint where it can, and uses this package
// for all other parts of a handle.
//
// Package layout defines the parts of a handle. A Pebble handle has a base (copies of databases),
// deltas (snapshot files with later changes) and a tail (tail.go).
package handlescan

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/weirstream/weir/internal/testhook/planted"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/layout"
	"github.com/weirstream/weir/statestore/internal/lsm"
	"github.com/weirstream/weir/statestore/internal/snapfile"
	"github.com/weirstream/weir/statestore/internal/storedir"
)

// Reader reads handles for one store.
type Reader struct {
	// Config is used to open stored databases. Temporary directories are created in Config.Dir.
	Config lsm.Config
	Files  *storedir.Downloader
	// Owned reports whether a key group belongs to the store. Entries of others are skipped.
	Owned func(record.KeyGroup) bool

	// journal lists the journal files (see tail.go) that were downloaded into journalDir.
	// journalDir is "" until the first download.
	journal    []record.Blob
	journalDir string
}

// Failed adds the subtask that wrote h to an error.
func Failed(err error, h record.StateHandle) error {
	return fmt.Errorf("restoring the state written by subtask %d: %w", h.Subtask, err)
}

// Read calls visit for the owned entries of a handle. A later entry replaces an earlier one.
func (r *Reader) Read(ctx context.Context, h record.StateHandle, visit snapfile.Visitor) error {
	if err := r.read(ctx, h, visit); err != nil {
		return Failed(err, h)
	}
	return nil
}

// read checks h and reads it in the way of its backend. It reads the parts of a Pebble handle from
// the oldest to the newest: the databases, the deltas and the tail.
func (r *Reader) read(ctx context.Context, h record.StateHandle, visit snapfile.Visitor) error {
	if err := layout.CheckHandle(h); err != nil {
		return err
	}
	switch h.Backend {
	case layout.BackendMemory:
		return snapfile.Read(bytes.NewReader(h.Inline), r.Config.Groups, r.owned(visit))
	case layout.BackendFS:
		if len(h.Blobs) != 1 {
			return fmt.Errorf("state handle of the fs backend has %d files instead of one: %w", len(h.Blobs), layout.ErrCorrupt)
		}
		return r.readTemporary(ctx, h, visit)
	case layout.BackendPebble:
		base, deltas := layout.SplitHandle(h)
		for _, d := range layout.DatabasesOf(base) {
			if err := r.readDatabase(ctx, d, visit); err != nil {
				return err
			}
		}
		if err := r.readTemporary(ctx, deltas, visit); err != nil {
			return err
		}
		_, err := r.ReadTail(ctx, h, visit)
		return err
	}
	return fmt.Errorf("state backend %q: %w", h.Backend, layout.ErrFormat)
}

// owned returns a visitor that passes only owned entries on.
func (r *Reader) owned(visit snapfile.Visitor) snapfile.Visitor {
	return func(e snapfile.Entry) error {
		if !r.Owned(e.Group) {
			return nil
		}
		return visit(e)
	}
}

// readTemporary downloads the snapshot files of h into a temporary directory, and calls visit for
// their owned entries in order.
func (r *Reader) readTemporary(ctx context.Context, h record.StateHandle, visit snapfile.Visitor) (err error) {
	dir, err := os.MkdirTemp(r.Config.Dir, "restore-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	return r.ReadFiles(ctx, h, dir, visit)
}

// ReadFiles downloads the snapshot files of h into dir, where they stay, and calls visit for their
// owned entries in order.
func (r *Reader) ReadFiles(ctx context.Context, h record.StateHandle, dir string, visit snapfile.Visitor) error {
	visit = r.owned(visit)
	if len(h.Paths) > 0 {
		if err := r.Files.Download(ctx, h, dir); err != nil {
			return err
		}
	}
	for _, file := range h.Paths {
		if err := snapfile.ReadFile(filepath.Join(dir, file), r.Config.Groups, visit); err != nil {
			return fmt.Errorf("%s: %w", file, err)
		}
	}
	return r.readLeftovers(h.Paths, visit)
}

// readLeftovers does nothing in a normal build. A test build can plant a bug here, to show that the
// checks find it (package planted): the restore then also reads deltas that a crash has left.
func (r *Reader) readLeftovers(known []string, visit snapfile.Visitor) error {
	if !planted.Is(planted.ReuseLocalStore) {
		return nil
	}
	left, err := filepath.Glob(filepath.Join(r.Config.Dir, "chk-*", "*"+layout.DeltaSuffix))
	for _, path := range left {
		if !slices.Contains(known, filepath.Base(path)) {
			_ = snapfile.ReadFile(path, r.Config.Groups, visit)
		}
	}
	return err
}

// readDatabase visits the owned key groups of a stored database. h is a result of
// layout.DatabasesOf. The database is downloaded into a temporary directory, unless it has no owned
// key group.
func (r *Reader) readDatabase(ctx context.Context, h record.StateHandle, visit snapfile.Visitor) (err error) {
	if !slices.ContainsFunc(h.KeyGroups, r.Owned) {
		return nil
	}
	dir, err := os.MkdirTemp(r.Config.Dir, "restore-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if err := r.Files.Download(ctx, h, dir); err != nil {
		return err
	}
	// A failure of this temporary database is returned as an error, and does not mark the store as
	// unusable.
	var broken error
	config := r.Config
	config.Fail = func(err error) { broken = err }
	db, err := lsm.OpenReadOnly(dir, config)
	if err != nil {
		return layout.AsCorrupt(err)
	}
	defer func() { err = errors.Join(err, db.Close(), broken) }()
	names, err := db.TableNames(config.Groups)
	if err != nil {
		return err
	}
	for id, name := range names {
		for _, group := range h.KeyGroups {
			if !r.Owned(group) {
				continue
			}
			err := db.Scan(uint32(id), group, nil, func(key, value []byte) error { //nolint:gosec // tables are few
				return visit(snapfile.Entry{Table: name, Group: group, Key: key, Value: value})
			})
			if err != nil {
				return err
			}
		}
	}
	return nil
}
