package filesink

import (
	"context"
	"io"
	"path/filepath"
	"time"

	"github.com/weirstream/weir/internal/remote/files"
	"github.com/weirstream/weir/internal/remote/store/cloud"
	"github.com/weirstream/weir/internal/remote/store/cloudstore"
	"github.com/weirstream/weir/internal/remote/store/s3store"
)

// minSilence is the least time to respond for a server that copies files. It may be silent meanwhile.
const minSilence = time.Minute

// store is the directory or the bucket of a sink. Names are relative paths with slashes. Several
// goroutines and processes use it at once. A call that has failed may still take effect.
type store interface {
	// Create makes a whole, durable file. It returns fs.ErrExist if the name has other content. If the
	// name has the same content, it returns either fs.ErrExist or nil.
	Create(ctx context.Context, name string, content io.ReaderAt, size int64) error
	// Open reads a durable file, or returns fs.ErrNotExist.
	Open(ctx context.Context, name string) (io.ReadCloser, error)
	// List returns the first files at any depth below dir, at most limit, sorted and without dir.
	List(ctx context.Context, dir string, limit int) ([]string, error)
	// Move renames a file. The old name is removed only once the whole file exists under the new one.
	// Move succeeds if the old name does not exist, because another writer may have moved the file.
	Move(ctx context.Context, from, to string) error
	// Remove succeeds if the file does not exist.
	Remove(ctx context.Context, name string) error
	Close()
}

// openStore opens the directory or the bucket that t.Path names.
func openStore(ctx context.Context, t *files.Target, server s3store.S3Options, access cloud.Access) (store, error) {
	const marker = logsDir + "/_probe"
	if cloud.ProviderOf(t.Path) != "" {
		l := cloud.Location{URL: t.Path, Access: access}
		l.Google.Silence = max(l.Google.Silence, minSilence)
		return cloudstore.OpenBucket(ctx, l, marker)
	}
	bucket, prefix, ok := t.Bucket()
	if !ok {
		return openDir(t.Dir())
	}
	o := server
	o.Bucket, o.Prefix, o.Silence = bucket, prefix, max(o.Silence, minSilence)
	return s3store.OpenBucket(ctx, o, "files.path", marker)
}

// readStore is a store that is only read.
type readStore interface {
	store
	// ListAll returns any files of the store, at most limit.
	ListAll(ctx context.Context, limit int) ([]string, error)
}

// connectStore is openStore without any write or request.
func connectStore(t *files.Target, server s3store.S3Options, access cloud.Access) (readStore, error) {
	if cloud.ProviderOf(t.Path) != "" {
		return cloudstore.ConnectBucket(cloud.Location{URL: t.Path, Access: access}, "")
	}
	bucket, prefix, ok := t.Bucket()
	if !ok {
		return dirStore{filepath.Clean(t.Dir())}, nil
	}
	server.Bucket, server.Prefix = bucket, prefix
	return s3store.ConnectBucket(server, "", "files.path", s3store.JobSettings)
}
