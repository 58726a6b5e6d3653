package checkpoint

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/formats/digest"
)

// CopyTo copies the savepoint to the store of other, with the same job, name and digest. It fails
// with ErrExists if another savepoint has that name there. scratch is an empty directory with room
// for the largest file. An interrupted copy may be repeated.
func (s *Saved) CopyTo(ctx context.Context, other *Catalog, scratch string) (err error) {
	target, err := other.Of(s.Job)
	if err != nil {
		return err
	}
	switch there, err := target.ownSavepoint(ctx, s.Name); {
	case err == nil && there.Digest == s.Digest:
		return there.Verify(ctx)
	case err == nil:
		return fmt.Errorf("savepoint %s: %w", s.Name, ErrExists)
	case !errors.Is(err, ErrNotFound):
		return err
	}

	content, err := readAll(ctx, s.store, s.Folder+"/"+savepointFile)
	if err != nil {
		return err
	}
	if digest.Of(content) != s.Digest {
		return fmt.Errorf("savepoint %s was replaced during the copy; try again", s.Name)
	}

	// Until savepointFile is written, the copied files look like the remains of a dead writer, and a
	// sweep of the target store would remove them. A pin with the token in their names prevents that.
	pin := &Pin{store: target.store, folder: path.Join(s.Job, pinFolder, "copy"), token: s.token()}
	if err := pin.extend(ctx, time.Now()); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, pin.Release(ctx)) }()

	folder := target.savepointsFolder() + "/" + s.Name
	if err := s.copyFiles(ctx, pin, folder, filepath.Join(scratch, "file")); err != nil {
		return err
	}
	// Renew fails if the pin has expired, in which case a sweep may have removed some of the files.
	if err := pin.Renew(ctx, time.Now()); err != nil {
		return err
	}
	_, err = target.store.Create(ctx, folder+"/"+savepointFile, content)
	return err
}

// token returns the token of the pin under which the files of the savepoint were written. It is the
// first element of their names. A savepoint without files gets a placeholder.
func (s *Saved) token() string {
	files := s.files()
	if len(files) == 0 {
		return "empty"
	}
	token, _, _ := strings.Cut(files[0].Name, "/")
	return token
}

// copyFiles copies the files to a directory in the store of pin, and renews the pin meanwhile. Each
// file is first downloaded to the scratch file whose path is in local.
func (s *Saved) copyFiles(ctx context.Context, pin *Pin, folder, local string) error {
	ctx, stop := pin.Keep(ctx)
	defer stop()

	for _, file := range s.files() {
		if err := s.Download(ctx, file, local); err != nil {
			return err
		}
		_, err := pin.store.CreateFrom(ctx, folder+"/"+file.Name, local)
		if err := errors.Join(err, os.Remove(local)); err != nil {
			return err
		}
	}
	return nil
}
