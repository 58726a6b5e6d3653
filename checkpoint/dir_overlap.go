package checkpoint

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"

	"github.com/weirstream/weir/internal/testhook/failpoint"
	"github.com/weirstream/weir/record"
)

// A checkpoint waits for its fsyncs, and each takes as long as the disk is busy with others' writes.
// The methods here run fsyncs at the same time where their order does not matter. A checkpoint then
// waits for three rounds of fsyncs, one for each line below. ∥ joins the fsyncs of one round, and
// "name" is the fsync of the directory that holds the file:
//
//	state file     content ∥ name
//	manifest       content ∥ its new directory
//	               name
//
// Each method returns only after all of its fsyncs have.

// publisher makes the content of the temporary file f durable under the name of blob. The file is
// at from, which may be a hard link to f.
type publisher func(ctx context.Context, f *os.File, from string, blob record.Blob) error

// together runs two functions at the same time, and waits for both.
func together(a, b func() error) (errA, errB error) {
	done := make(chan error, 1)
	go func() { done <- b() }()
	return a(), <-done
}

// publishManifest is the publisher for a manifest, which gets a new directory of its own. It makes
// that directory durable while it syncs the content. The name comes last, because recovery may commit
// a checkpoint as soon as its manifest is there.
func (d *Dir) publishManifest(ctx context.Context, f *os.File, from string, blob record.Blob) error {
	to := d.path(blob.Name)
	err, folderErr := together(func() error { return d.disk.sync(f) },
		func() error { return d.makeFolder(filepath.Dir(to)) })
	// A concurrent Remove has deleted an empty parent directory. d.name creates it again.
	if err == nil && errors.Is(folderErr, fs.ErrNotExist) {
		return d.name(ctx, from, blob)
	}
	if err := errors.Join(err, folderErr); err != nil {
		d.prune(path.Dir(blob.Name))
		return err
	}
	failpoint.Pass(failpoint.FileUnpublished)
	switch err := d.disk.link(from, to); {
	// The name is taken, or a concurrent Remove has deleted the new directory while it was empty.
	// d.name handles both cases.
	case errors.Is(err, fs.ErrExist), errors.Is(err, fs.ErrNotExist):
		return d.name(ctx, from, blob)
	case err != nil:
		return err
	}
	return d.disk.syncFolder(filepath.Dir(to))
}

// publishUnreferenced syncs content and name at the same time. A power loss before it returns may
// leave the name with partial content. That is harmless for a file of state: it is only ever found
// through a manifest, which is written later, and no other run uses its name.
func (d *Dir) publishUnreferenced(ctx context.Context, f *os.File, from string, blob record.Blob) error {
	to := d.path(blob.Name)
	failpoint.Pass(failpoint.FileUnpublished)
	err := d.link(from, to)
	if errors.Is(err, fs.ErrExist) {
		return d.syncExisting(ctx, blob)
	}
	if err != nil {
		return err
	}
	err, nameErr := together(func() error { return d.disk.sync(f) }, func() error {
		return d.disk.syncFolder(filepath.Dir(to))
	})
	if err != nil {
		// A retry must not find this file: its next fsync may succeed although the content is lost.
		if stays := d.discard(to); stays != nil {
			err = errors.Join(err, fmt.Errorf("%w: cannot remove the incomplete file: %w", ErrSync, stays))
		}
	}
	return errors.Join(err, nameErr)
}

// syncExisting makes the file under the name of blob durable, if it has that content. Its writer
// may have stopped before either fsync.
func (d *Dir) syncExisting(ctx context.Context, blob record.Blob) error {
	if err := d.same(ctx, blob); err != nil {
		return err
	}
	f, err := d.open(blob.Name)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := d.disk.sync(f); err != nil {
		// Unlike in syncError, a full disk counts as ErrSync too, because a retry would find this same
		// file and not write it again.
		return fmt.Errorf("%w: %w", ErrSync, err)
	}
	return d.disk.syncFolder(filepath.Dir(d.path(blob.Name)))
}

// The remaining methods implement backend.

func (d *Dir) createManifest(ctx context.Context, name string, content []byte) (record.Blob, error) {
	return d.store(ctx, name, bytes.NewReader(content), d.publishManifest)
}

func (d *Dir) createUnreferenced(ctx context.Context, name string, content []byte) (record.Blob, error) {
	return d.store(ctx, name, bytes.NewReader(content), d.publishUnreferenced)
}

func (d *Dir) createUnreferencedFrom(ctx context.Context, name, path string) (record.Blob, error) {
	return d.storeFile(ctx, name, path, d.publishUnreferenced)
}

func (d *Dir) openBlob(ctx context.Context, blob record.Blob) (File, error) {
	return d.OpenAt(ctx, blob.Name)
}

func (d *Dir) syncManifest(location string) error {
	if !ValidName(location) {
		return fmt.Errorf("manifest %q: %w", location, ErrName)
	}
	err := d.disk.syncFolder(d.path(path.Dir(location)))
	// A missing directory is no error: the checkpoint was committed and collected in the meantime.
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("syncing manifest %s: %w", location, err)
	}
	return nil
}
