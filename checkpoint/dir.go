package checkpoint

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/weirstream/weir/internal/base/private"
	"github.com/weirstream/weir/internal/formats/digest"
	"github.com/weirstream/weir/internal/remote/store/contract"
	"github.com/weirstream/weir/internal/testhook/failpoint"
	"github.com/weirstream/weir/record"
)

// Dir is a Store in a directory of a file system with hard links, local or shared.
type Dir struct {
	root string
	disk disk
}

// temporary is where files are written before they get their name.
const temporary = ".tmp"

// NewDir returns the store in the directory root, which it creates if necessary.
func NewDir(root string) (*Dir, error) {
	root, err := filepath.Abs(root)
	if err != nil {
		return nil, err
	}
	return newDir(root, system{})
}

// OpenDir opens the store in an existing directory for reading. It creates nothing, so the
// directory may be read-only. Use NewDir for writing.
func OpenDir(root string) (*Dir, error) {
	root, err := filepath.Abs(root)
	if err != nil {
		return nil, err
	}
	info, err := os.Stat(root)
	if err == nil && !info.IsDir() {
		err = fmt.Errorf("%s is not a directory", root)
	}
	if err != nil {
		return nil, err
	}
	return &Dir{root: root, disk: system{}}, nil
}

func newDir(root string, d disk) (*Dir, error) {
	s := &Dir{root: root, disk: d}
	if err := s.makeFolder(filepath.Join(root, temporary)); err != nil {
		return nil, fmt.Errorf("checkpoint store %s: %w", root, err)
	}
	return s, nil
}

// Create implements Store.
func (d *Dir) Create(ctx context.Context, name string, content []byte) (record.Blob, error) {
	return d.store(ctx, name, bytes.NewReader(content), d.publish)
}

// CreateFrom implements Store. It uses a hard link if the file is on the store's file system.
func (d *Dir) CreateFrom(ctx context.Context, name, path string) (record.Blob, error) {
	return d.storeFile(ctx, name, path, d.publish)
}

// storeFile links the file at path under a temporary name and publishes it, or else stores a copy.
func (d *Dir) storeFile(ctx context.Context, name, path string, publish publisher) (record.Blob, error) {
	if !ValidName(name) {
		return record.Blob{}, fmt.Errorf("%q is no name for a checkpoint file", name)
	}
	f, err := os.Open(path)
	if err != nil {
		return record.Blob{}, err
	}
	defer f.Close()
	sum := digest.New()
	size, err := contract.Copy(ctx, sum, f)
	if err != nil {
		return record.Blob{}, err
	}
	blob := record.Blob{Name: name, Size: size, Digest: digest.Hex(sum)}
	// Link through the temporary directory, which exists only in the real store. If the store's
	// file system is not mounted, this fails instead of creating directories under the mount point.
	from := filepath.Join(d.root, temporary, rand.Text())
	err = d.disk.link(path, from)
	if err == nil {
		return blob, errors.Join(publish(ctx, f, from, blob), d.discard(from))
	}
	if !cannotLink(err) {
		return record.Blob{}, err
	}
	if _, err := f.Seek(0, io.SeekStart); err != nil {
		return record.Blob{}, err
	}
	return d.store(ctx, name, f, publish)
}

// cannotLink reports whether err is an error of link(2) after which a copy may still work.
func cannotLink(err error) bool {
	for _, no := range []error{syscall.EXDEV, syscall.EPERM, syscall.EMLINK} {
		if errors.Is(err, no) {
			return true
		}
	}
	return false
}

// store writes content under a temporary name and publishes it.
func (d *Dir) store(
	ctx context.Context, name string, content io.Reader, publish publisher,
) (blob record.Blob, err error) {
	if !ValidName(name) {
		return record.Blob{}, fmt.Errorf("%q is no name for a checkpoint file", name)
	}
	from := filepath.Join(d.root, temporary, rand.Text())
	f, err := d.disk.create(from)
	if err != nil {
		return record.Blob{}, err
	}
	defer func() { err = errors.Join(err, f.Close(), d.discard(from)) }()
	sum := digest.New()
	size, err := contract.Copy(ctx, io.MultiWriter(f, sum), content)
	if err != nil {
		return record.Blob{}, err
	}
	blob = record.Blob{Name: name, Size: size, Digest: digest.Hex(sum)}
	return blob, publish(ctx, f, from, blob)
}

// publish is the default publisher: it gives the temporary file f, at the path from, its final
// name. It syncs the content first, so that the name never stands for a partial file.
func (d *Dir) publish(ctx context.Context, f *os.File, from string, blob record.Blob) error {
	if err := d.disk.sync(f); err != nil {
		return err
	}
	return d.name(ctx, from, blob)
}

// name links a temporary file to its final name, blob.Name, and makes that link durable. The
// parameter from is the path of the file, whose content must be durable already. If the name is
// taken, the call succeeds only if the content is the same.
func (d *Dir) name(ctx context.Context, from string, blob record.Blob) error {
	to := d.path(blob.Name)
	failpoint.Pass(failpoint.FileUnpublished)
	err := d.link(from, to)
	if errors.Is(err, fs.ErrExist) {
		if err := d.same(ctx, blob); err != nil {
			return err
		}
	} else if err != nil {
		return err
	}
	// Sync even if the name existed, because its writer may have died between link and fsync.
	return d.disk.syncFolder(filepath.Dir(to))
}

// link creates the parent directory of to, and then the link. It retries if a concurrent Remove
// deletes the empty directory.
func (d *Dir) link(from, to string) error {
	const tries = 5
	var err error
	for range tries {
		err = d.makeFolder(filepath.Dir(to))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		} else if err != nil {
			return err
		}
		err = d.disk.link(from, to)
		if !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return err
}

// same checks that the file called blob.Name has the content of blob, and returns ErrExists if it
// differs.
func (d *Dir) same(ctx context.Context, blob record.Blob) error {
	err := d.verify(ctx, blob)
	if corrupt := (*CorruptError)(nil); errors.As(err, &corrupt) {
		return fmt.Errorf("%s: %w", blob.Name, ErrExists)
	}
	return err
}

func (d *Dir) verify(ctx context.Context, blob record.Blob) error {
	f, err := d.Open(ctx, blob.Name)
	if err != nil {
		return err
	}
	defer f.Close()
	return contract.Verify(ctx, blob, f, io.Discard)
}

// Open implements Store.
func (d *Dir) Open(_ context.Context, name string) (io.ReadCloser, error) { return d.open(name) }

// OpenAt implements Store.
func (d *Dir) OpenAt(_ context.Context, name string) (File, error) { return d.open(name) }

func (d *Dir) open(name string) (*os.File, error) {
	if !ValidName(name) {
		return nil, fmt.Errorf("%q is no name for a checkpoint file: %w", name, ErrName)
	}
	f, err := os.Open(d.path(name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s: %w", name, ErrNotFound)
	}
	return f, err
}

// Fetch implements Store. It uses a hard link if path is on the store's file system.
func (d *Dir) Fetch(ctx context.Context, blob record.Blob, path string) error {
	f, err := d.Open(ctx, blob.Name)
	if err != nil {
		return err
	}
	defer f.Close()
	err = os.Link(d.path(blob.Name), path)
	if err == nil {
		err = contract.Verify(ctx, blob, f, io.Discard)
	} else if cannotLink(err) {
		err = fetchCopy(ctx, blob, f, path)
	} else {
		return err
	}
	if err != nil {
		return errors.Join(err, os.Remove(path))
	}
	return nil
}

// Link implements Store.
func (d *Dir) Link(_ context.Context, blob record.Blob, path string) (bool, error) {
	if !ValidName(blob.Name) {
		return false, fmt.Errorf("%q is no name for a checkpoint file", blob.Name)
	}
	err := os.Link(d.path(blob.Name), path)
	if cannotLink(err) {
		return false, nil
	}
	if errors.Is(err, fs.ErrNotExist) {
		return false, fmt.Errorf("%s: %w", blob.Name, ErrNotFound)
	}
	if err != nil {
		return false, err
	}
	info, err := os.Stat(path)
	if err == nil && info.Size() != blob.Size {
		err = &CorruptError{File: blob.Name, Cause: fmt.Errorf("it has %d bytes, %d were written", info.Size(), blob.Size)}
	}
	if err != nil {
		return false, errors.Join(err, os.Remove(path))
	}
	return true, nil
}

func fetchCopy(ctx context.Context, blob record.Blob, from io.Reader, path string) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, private.FileMode)
	if err != nil {
		return err
	}
	return errors.Join(contract.Verify(ctx, blob, from, f), f.Close())
}

// List implements Store.
func (d *Dir) List(ctx context.Context, folder string) ([]string, error) {
	if !ValidName(folder) {
		return nil, fmt.Errorf("%q is not a valid name for a directory of checkpoints", folder)
	}
	var names []string
	err := filepath.WalkDir(d.path(folder), func(at string, e fs.DirEntry, err error) error {
		if err := ctx.Err(); err != nil {
			return err
		}
		if errors.Is(err, fs.ErrNotExist) { // removed while we look, or nothing there
			return nil
		}
		if err != nil || e.IsDir() {
			return err
		}
		name, err := filepath.Rel(d.root, at)
		names = append(names, filepath.ToSlash(name))
		return err
	})
	slices.Sort(names)
	return names, err
}

// Remove implements Store. It also removes directories that become empty. That is not synced, so an
// empty directory may be back after a power cut.
func (d *Dir) Remove(_ context.Context, name string) error {
	if !ValidName(name) {
		return fmt.Errorf("%q is no name for a checkpoint file", name)
	}
	at := d.path(name)
	if err := d.disk.remove(at); errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	folder := filepath.Dir(at)
	err := d.disk.syncFolder(folder)
	for errors.Is(err, fs.ErrNotExist) && folder != d.root {
		// A concurrent Remove has deleted the empty directory. Neither that deletion nor ours is
		// known to be durable, so sync the parent.
		folder = filepath.Dir(folder)
		err = d.disk.syncFolder(folder)
	}
	if err != nil {
		return err
	}
	d.prune(path.Dir(name))
	return nil
}

// prune removes a directory and its parents as long as they are empty. Usually none is.
func (d *Dir) prune(folder string) {
	for folder != "." && d.disk.remove(d.path(folder)) == nil {
		folder = path.Dir(folder)
	}
}

// Sweep implements Store. All writers share one temporary directory, so it sweeps the files of
// every job.
func (d *Dir) Sweep(_ context.Context, _ string, before time.Time) error {
	entries, err := os.ReadDir(filepath.Join(d.root, temporary))
	if err != nil {
		return err
	}
	for _, e := range entries {
		info, err := e.Info()
		if err != nil || !info.ModTime().Before(before) { // an error: its writer has removed it
			continue
		}
		if err := d.discard(filepath.Join(d.root, temporary, e.Name())); err != nil {
			return err
		}
	}
	return nil
}

func (d *Dir) discard(path string) error {
	if err := d.disk.remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

func (d *Dir) path(name string) string { return filepath.Join(d.root, filepath.FromSlash(name)) }

// makeFolder creates a directory and its parents. Each is synced in its parent before anything is
// put into it. An existing empty directory may come from a writer that failed before that fsync, so
// its parent is synced again.
func (d *Dir) makeFolder(path string) error {
	if holdsAnything(path) {
		return nil
	}
	if above := filepath.Dir(path); above != path {
		if err := d.makeFolder(above); err != nil {
			return err
		}
	}
	err := d.disk.mkdir(path)
	there := errors.Is(err, fs.ErrExist)
	if err != nil && !there {
		return err
	}
	err = d.disk.syncFolder(filepath.Dir(path))
	// If the parent is inaccessible or on a read-only file system, no writer can just have created
	// the existing directory in it. The failed sync then does not matter.
	if there && (errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EINVAL)) {
		return nil
	}
	return err
}

func holdsAnything(folder string) bool {
	f, err := os.Open(folder)
	if err != nil {
		return false
	}
	defer f.Close()
	names, _ := f.Readdirnames(1)
	return len(names) > 0
}

func (d *Dir) listManifests(ctx context.Context, job string) ([]string, error) {
	return d.List(ctx, job)
}
