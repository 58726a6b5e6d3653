package diskio

import (
	"bufio"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/weirstream/weir/statestore/internal/layout"
)

// contextWriter fails once ctx is done, so that a long write ends with the attempt.
type contextWriter struct {
	ctx context.Context //nolint:containedctx // for one call
	io.Writer
}

// Write implements io.Writer.
func (u contextWriter) Write(p []byte) (int, error) {
	if err := u.ctx.Err(); err != nil {
		return 0, err
	}
	return u.Writer.Write(p)
}

// WriteFile creates the file at path and fills it through a buffer. It does not sync.
func WriteFile(path string, write func(io.Writer) error) error {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	out := bufio.NewWriterSize(f, 256<<10)
	err = write(out)
	if err == nil {
		err = out.Flush()
	}
	return errors.Join(err, f.Close())
}

// Remove removes the file at path. A missing file is not an error.
func Remove(path string) error {
	if err := os.Remove(path); !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return nil
}

// CopyFile copies a small file.
func CopyFile(from, to string) error {
	content, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	return os.WriteFile(to, content, 0o644)
}

// LinkOrCopy hard-links an immutable checkpoint file and copies any other.
func LinkOrCopy(from, to string) error {
	if layout.Immutable(from) {
		return os.Link(from, to)
	}
	return CopyFile(from, to)
}

// FilesBelow returns the files in dir and its subdirectories, as relative paths with forward
// slashes.
func FilesBelow(dir string) (files []string, err error) {
	err = filepath.WalkDir(dir, func(at string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		file, err := filepath.Rel(dir, at)
		files = append(files, filepath.ToSlash(file))
		return err
	})
	return files, err
}

// WithContext returns a writer that fails once ctx is done.
func WithContext(ctx context.Context, w io.Writer) io.Writer { return contextWriter{ctx, w} }
