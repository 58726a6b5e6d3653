package filesink

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
)

// dirStore is a store in a file system with hard links.
type dirStore struct{ root string }

// openDir creates the directory root if it is missing. It syncs each new directory, and the nearest
// ancestor that existed before, so that they survive a crash.
func openDir(root string) (dirStore, error) {
	root = filepath.Clean(root)
	existing := root
	for _, err := os.Stat(existing); errors.Is(err, fs.ErrNotExist); _, err = os.Stat(existing) {
		existing = filepath.Dir(existing)
	}
	if err := os.MkdirAll(root, 0o755); err != nil {
		return dirStore{}, err
	}
	return dirStore{root}, syncDirs(root, existing)
}

// syncDirs makes the entries of dir durable, and those of its ancestors up to top.
func syncDirs(dir, top string) error {
	for at := dir; ; at = filepath.Dir(at) {
		f, err := os.Open(at)
		if err != nil {
			return err
		}
		if err := errors.Join(f.Sync(), f.Close()); err != nil || at == top {
			return err
		}
	}
}

func (d dirStore) path(name string) string { return filepath.Join(d.root, name) }

func (d dirStore) makeParent(name string) error { return os.MkdirAll(d.path(path.Dir(name)), 0o755) }

func (d dirStore) syncName(name string) error { return syncDirs(d.path(path.Dir(name)), d.root) }

// Create implements store. It writes a temporary file and then links it to name. Unlike a rename,
// the link fails if name exists, so only one writer can create a file. The temporary name starts
// with name, so commitLog.sweep also finds one that a crash has left among the staged files.
func (d dirStore) Create(_ context.Context, name string, content io.ReaderAt, size int64) error {
	if err := d.makeParent(name); err != nil {
		return err
	}
	f, err := os.OpenFile(d.path(name+"."+rand.Text()), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return err
	}
	defer os.Remove(f.Name())
	_, err = io.CopyN(f, io.NewSectionReader(content, 0, size), size)
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	if err := os.Link(f.Name(), d.path(name)); err != nil {
		return err
	}
	return d.syncName(name)
}

// Open implements store. It syncs the file's directories, because the file's writer may have died
// before it made the name durable.
func (d dirStore) Open(_ context.Context, name string) (io.ReadCloser, error) {
	f, err := os.Open(d.path(name))
	if err != nil {
		return nil, err
	}
	if err := d.syncName(name); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// List implements store. It opens no further directory once it has enough names.
func (d dirStore) List(_ context.Context, dir string, limit int) (names []string, err error) {
	err = fs.WalkDir(os.DirFS(d.root), dir, func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return unlessMissing(err)
		}
		names = append(names, strings.TrimPrefix(name, dir+"/"))
		if len(names) == limit {
			return fs.SkipAll
		}
		return nil
	})
	return names, err
}

// ListAll implements readStore.
func (d dirStore) ListAll(ctx context.Context, limit int) ([]string, error) {
	return d.List(ctx, ".", limit)
}

// Move implements store. Another writer may publish the same commit, so from may be gone before or
// during the rename. The new name is synced in that case too.
func (d dirStore) Move(_ context.Context, from, to string) error {
	if !d.lacks(from) {
		if err := d.makeParent(to); err != nil {
			return err
		}
		if err := os.Rename(d.path(from), d.path(to)); err != nil && !d.lacks(from) {
			return err
		}
	}
	return unlessMissing(d.syncName(to)) // a user may remove published files with their directory
}

func (d dirStore) lacks(name string) bool {
	_, err := os.Lstat(d.path(name))
	return errors.Is(err, fs.ErrNotExist)
}

// Remove implements store.
func (d dirStore) Remove(_ context.Context, name string) error {
	return unlessMissing(os.Remove(d.path(name)))
}

// Close implements store.
func (dirStore) Close() {}

func unlessMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
