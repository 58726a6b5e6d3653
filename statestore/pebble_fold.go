package statestore

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/weirstream/weir/statestore/internal/diskio"
	"github.com/weirstream/weir/statestore/internal/layout"
	"github.com/weirstream/weir/statestore/internal/statedir"
)

// fold stores all that the database does not have as one delta, which takes the place of all deltas before. The chain gets a
// folder of its own with that, so that the folder with those can go. Trying again goes on where it failed.
func (t *tier) fold(ctx context.Context, s *Snapshot, up Uploader) error {
	base := t.chain.without(layout.IsDelta, statedir.LocalCopy(t.options.Dir, s.n))
	file := layout.MergedFile(s.n)
	path := filepath.Join(base.dir, file)
	if !s.written {
		if err := t.beginFolder(base); err != nil {
			return fmt.Errorf("beginning a folder of deltas: %w", err)
		}
		if err := t.writeDelta(path, s, s.frozen.WriteUnflushed); err != nil {
			return errors.Join(fmt.Errorf("writing changes: %w", err), diskio.Remove(path))
		}
	}
	blob, err := up.Upload(ctx, t.prefix+file, path)
	if err != nil {
		return err
	}
	kept := len(base.files)
	base.files, base.blobs = append(base.files, file), append(base.blobs, blob)
	t.goOn(base, kept)
	s.store.complete.Store(true)
	return nil
}

// without is the chain without some of its files, in another folder.
func (c chain) without(needless func(file string) bool, dir string) chain {
	base := chain{dir: dir}
	for i, file := range c.files {
		if !needless(file) {
			base.files, base.blobs = append(base.files, file), append(base.blobs, c.blobs[i])
		}
	}
	return base
}

// prune removes files of a chain from its folder. What cannot be removed goes with the folder.
func (c chain) prune(needless func(file string) bool) {
	for _, file := range c.files {
		if needless(file) {
			_ = os.Remove(filepath.Join(c.dir, file))
		}
	}
}

// beginFolder makes the folder of a chain that so far has the files of the base, if it is another one than before.
func (t *tier) beginFolder(c chain) error {
	if c.dir == t.chain.dir {
		return t.room()
	}
	if err := errors.Join(t.room(), os.RemoveAll(c.dir), os.MkdirAll(c.dir, 0o755)); err != nil {
		return err
	}
	for _, file := range c.files {
		to := filepath.Join(c.dir, file)
		if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
			return err
		}
		if err := os.Link(filepath.Join(t.chain.dir, file), to); err != nil {
			return err
		}
	}
	return nil
}
