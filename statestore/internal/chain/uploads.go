package chain

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/diskio"
	"github.com/weirstream/weir/statestore/internal/layout"
	"github.com/weirstream/weir/statestore/internal/lsm"
)

// uploadsAtOnce limits the parallel uploads of one snapshot.
const uploadsAtOnce = 4

// Uploader puts files into the checkpoint store. The contract is that of statestore.Uploader.
type Uploader interface {
	Upload(ctx context.Context, name, path string) (record.Blob, error)
}

// uploads remembers which files of the databases the checkpoint store has, so that each is uploaded
// once. Any goroutine may use it.
type uploads struct {
	prefix string
	mu     struct {
		sync.Mutex
		// known are the uploaded immutable files, by Pebble's name. Names are unique within one run
		// of a database, and restored files keep theirs.
		known map[string]record.Blob
		// discarded are uploaded files that no checkpoint will refer to.
		discarded []record.Blob
	}
}

// uploadDir uploads a Pebble checkpoint as the base of checkpoint n, atOnce files at a time.
func (u *uploads) uploadDir(
	ctx context.Context, up Uploader, n record.CheckpointID, dir string, atOnce int,
) (chain, error) {
	files, err := diskio.FilesBelow(dir)
	if err != nil {
		return chain{}, err
	}
	c := chain{dir: dir, files: files, blobs: make([]record.Blob, len(files))}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(atOnce)
	for i, file := range files {
		group.Go(func() (err error) {
			c.blobs[i], err = u.upload(ctx, up, n, dir, file)
			return err
		})
	}
	return c, group.Wait()
}

// upload uploads one file of a database, unless it is immutable and known. The mutable files are
// few and small, and get a new name in each checkpoint.
func (u *uploads) upload(
	ctx context.Context, up Uploader, n record.CheckpointID, dir, file string,
) (record.Blob, error) {
	path := filepath.Join(dir, file)
	if !layout.Immutable(file) {
		return up.Upload(ctx, fmt.Sprintf("%s%08d/%s", u.prefix, n, file), path)
	}
	if stored, ok := u.lookup(file); ok {
		return stored, nil
	}
	stored, err := up.Upload(ctx, u.prefix+file, path)
	if err == nil {
		u.learn(file, stored)
	}
	return stored, err
}

func (u *uploads) lookup(file string) (stored record.Blob, ok bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	stored, ok = u.mu.known[file]
	return stored, ok
}

// learn records that the checkpoint store has the file with the given Pebble name.
func (u *uploads) learn(file string, stored record.Blob) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.mu.known[file] = stored
}

// list returns the known files.
func (u *uploads) list() []string {
	u.mu.Lock()
	defer u.mu.Unlock()
	return slices.Collect(maps.Keys(u.mu.known))
}

// forget is called when a new base is complete. known is the result of list from when that base was
// taken, and have lists the files of the base. A file in known that the base lacks has been deleted
// by its database, which does not reuse the name, so forget drops its entry.
func (u *uploads) forget(known, have []string) {
	keep := map[string]bool{}
	for _, file := range have {
		keep[file] = true
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, file := range known {
		if !keep[file] {
			delete(u.mu.known, file)
		}
	}
}

// missingBytes returns the size of the databases' files that are not known: the cost of a base.
func (u *uploads) missingBytes(dbs *lsm.Set) (size int64, err error) {
	for i := range dbs.Len() {
		files, err := os.ReadDir(dbs.Dir(i))
		if err != nil {
			return 0, err
		}
		for _, f := range files {
			if _, known := u.lookup(path.Join(layout.DatabaseDir(i), f.Name())); known {
				continue
			}
			info, err := f.Info()
			if errors.Is(err, os.ErrNotExist) {
				continue // a compaction has replaced it
			}
			if err != nil {
				return 0, err
			}
			size += info.Size()
		}
	}
	return size, nil
}

// discard notes uploaded files that no checkpoint will refer to, for Backend.Discarded.
func (u *uploads) discard(files []record.Blob) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.mu.discarded = append(u.mu.discarded, files...)
}

func (u *uploads) takeDiscarded() (files []record.Blob) {
	u.mu.Lock()
	defer u.mu.Unlock()
	files, u.mu.discarded = u.mu.discarded, nil
	return files
}
