package checkpoint

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/weirstream/weir/internal/base/durable"
	"github.com/weirstream/weir/internal/remote/store/contract"
	"github.com/weirstream/weir/record"
)

// The errors of a store. Each calls for a different reaction from the caller.
var (
	// ErrExists means that a name is taken by other content. Trying again does not help.
	ErrExists = contract.ErrExists
	// ErrNotFound means that a name is not there.
	ErrNotFound = contract.ErrNotFound
	// ErrName means that the name of a job, savepoint or file is invalid.
	ErrName = errors.New("a name has letters, digits, dots, dashes and underscores, and does not begin with a dot")
	// ErrInvalid means that a manifest fails validation. That is a bug in the program, not a
	// failure of the store.
	ErrInvalid = errors.New("the manifest is not valid")
	// ErrSync means that the operating system could not make a file durable. The process must end: the next fsync may
	// succeed although the content is lost.
	ErrSync = fmt.Errorf("%w", durable.ErrSync)
)

// CorruptError means that a file of a checkpoint is missing or is not what was written. Another
// checkpoint must be used.
type CorruptError = contract.CorruptError

// Store keeps immutable files by name. Names are paths with forward slashes, see ValidName. All
// methods may be called by any goroutine, and by several processes on one store. Errors other than
// those above may be transient, and should be retried.
type Store interface {
	// Create makes content durable under a name. If the name already has the same content, Create
	// succeeds. If it has other content, Create fails with ErrExists.
	Create(ctx context.Context, name string, content []byte) (record.Blob, error)
	// CreateFrom is like Create, but takes the content from the local file at path. That file must
	// never change again, because the store may hard-link it instead of copying it.
	CreateFrom(ctx context.Context, name, path string) (record.Blob, error)
	// Open opens a file for reading. It returns ErrNotFound if the file does not exist.
	Open(ctx context.Context, name string) (io.ReadCloser, error)
	// OpenAt opens a file for random access. ctx also applies to the reads, which may be
	// concurrent.
	OpenAt(ctx context.Context, name string) (File, error)
	// Fetch puts a blob at the local path, which must not exist yet. It returns a CorruptError if the
	// size or the digest is wrong. The file may share its storage with the store, and must not be
	// written to.
	Fetch(ctx context.Context, blob record.Blob, path string) error
	// Link creates path as a hard link to the blob, if both are on one file system, and reports
	// whether it did. Unlike Fetch, it checks only the size, so it is for files whose content is
	// checked when it is read.
	Link(ctx context.Context, blob record.Blob, path string) (bool, error)
	// List returns the sorted names below a directory. A missing directory has none.
	List(ctx context.Context, folder string) ([]string, error)
	// Remove durably deletes a file. A missing file is not an error.
	Remove(ctx context.Context, name string) error
	// Sweep removes the temporary data of unfinished writes to folder, if that data dates from
	// earlier than the given time. Writes to other directories are left alone if the store can tell
	// them apart.
	Sweep(ctx context.Context, folder string, before time.Time) error
}

// File is a file of a store that is read in parts. What is read is not compared with a digest.
type File = contract.File

// ValidName reports whether name may be used in a store. A name is a list of elements, separated by
// slashes. An element has letters, digits, dots, dashes and underscores, and no leading dot.
func ValidName(name string) bool { return contract.ValidName(name) }

// exists reports whether a store has a file of that name.
func exists(ctx context.Context, s Store, name string) (bool, error) {
	f, err := s.Open(ctx, name)
	if errors.Is(err, ErrNotFound) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	return true, f.Close()
}
