package storage

import (
	"context"
	"errors"
	"io"
	"io/fs"

	"github.com/weirstream/weir/internal/remote/store/cloudstore/azure"
	"github.com/weirstream/weir/internal/remote/store/contract"
)

// azureBucket writes and reads each file at its location. But if the name of a directory of the
// table ends with a dot, files of the sink may also be stored with that dot escaped. So a file
// that is missing is looked for there.
type azureBucket struct{ bucket }

func escaped(name string) string { return azure.ReplaceEnds(name, ".", azure.EscapedDot) }

func isMissing(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, contract.ErrNotFound)
}

// Open implements bucket.
func (b azureBucket) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	r, err := b.bucket.Open(ctx, name)
	if isMissing(err) && escaped(name) != name {
		return b.bucket.Open(ctx, escaped(name))
	}
	return r, err
}

// ReaderAt implements bucket.
func (b azureBucket) ReaderAt(ctx context.Context, name string, size int64) io.ReaderAt {
	r := b.bucket.ReaderAt(ctx, name, size)
	if escaped(name) == name {
		return r
	}
	return either{r, b.bucket.ReaderAt(ctx, escaped(name), size)}
}

// either reads the second file if the first is missing.
type either struct{ first, second io.ReaderAt }

// ReadAt implements io.ReaderAt.
func (e either) ReadAt(to []byte, at int64) (int, error) {
	if n, err := e.first.ReadAt(to, at); !isMissing(err) {
		return n, err
	}
	return e.second.ReadAt(to, at)
}
