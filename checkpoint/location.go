package checkpoint

import (
	"context"
	"log/slog"

	"github.com/weirstream/weir/internal/remote/store/s3store"
)

// Location says where a store is and how it is reached: in a folder, or in a bucket.
type Location struct {
	// Dir is the folder, absolute, of a store on a file system.
	Dir string
	// S3 is the store on an S3 server, nil for a folder.
	S3 *S3Options
}

// String is the folder, or the URL of the bucket.
func (l Location) String() string {
	if l.S3 == nil {
		return l.Dir
	}
	return s3store.URL(l.S3)
}

// Open opens a store for a job that writes to it: it makes a folder that is not there, and finds out whether an S3 server takes
// what is written. While that does not answer it tries again until ctx ends. An *S3Error that is Refused says what to change.
func Open(ctx context.Context, l Location, logger *slog.Logger) (Store, error) {
	if l.S3 == nil {
		return NewDir(l.Dir)
	}
	s, err := NewS3(*l.S3)
	if err != nil {
		return nil, err
	}
	return s, s3store.Prepare(ctx, s, logger)
}

// OpenToRead opens a store for looking at it. Nothing is made or written; a folder must be there, a bucket shows at the first
// reading.
func OpenToRead(l Location) (Store, error) {
	if l.S3 == nil {
		return OpenDir(l.Dir)
	}
	return NewS3(*l.S3)
}
