package checkpoint

import (
	"context"
	"log/slog"
	"strings"

	"github.com/weirstream/weir/internal/remote/store/cloud"
	"github.com/weirstream/weir/internal/remote/store/cloudstore"
	"github.com/weirstream/weir/internal/remote/store/kafkastore"
	"github.com/weirstream/weir/internal/remote/store/s3store"
)

// Location says where a store is and how it is reached: in a directory, a bucket or a topic.
type Location struct {
	// Dir is the absolute path of a store on a file system.
	Dir string
	// S3 is the store on an S3 server, or nil.
	S3 *s3store.S3Options
	// Kafka is the store in a topic, or nil.
	Kafka *kafkastore.Options
	// Cloud is the store on Google Cloud Storage or in Azure's storage, or nil.
	Cloud *cloud.Location
	// OfJob returns the store of another job. It is nil if other jobs have this store too.
	OfJob func(job string) Location
}

// Of returns the store in which the savepoints of another job are looked up.
func (l Location) Of(job string) Location {
	if l.OfJob == nil {
		return l
	}
	return l.OfJob(job)
}

// IsDir reports whether the store is on a file system.
func (l Location) IsDir() bool { return l.S3 == nil && l.Kafka == nil && l.Cloud == nil }

// String returns the directory, or the URL of the bucket or the topic.
func (l Location) String() string {
	if l.Kafka != nil {
		return "kafka://" + l.Kafka.Topic
	}
	if l.Cloud != nil {
		return strings.TrimSuffix(l.Cloud.URL, "/")
	}
	if l.S3 == nil {
		return l.Dir
	}
	return l.S3.URL()
}

// Open opens a store for a job that writes to it. It creates a missing directory. For S3, it checks
// that the server accepts writes, and retries an unresponsive server until ctx ends. If the server
// refuses, the error is an *S3Error with Refused set, which says what to change in the configuration
// or the permissions. The other buckets are checked likewise. A topic is created if it is missing,
// and checked.
func Open(ctx context.Context, l Location, logger *slog.Logger) (Store, error) {
	if l.Kafka != nil {
		return openKafka(ctx, *l.Kafka, logger)
	}
	if l.Cloud != nil {
		return openCloud(ctx, *l.Cloud, logger)
	}
	if l.S3 == nil {
		return NewDir(l.Dir)
	}
	s, err := s3store.NewS3(*l.S3)
	if err != nil {
		return nil, err
	}
	return s, s3store.Prepare(ctx, s, logger)
}

func openCloud(ctx context.Context, l cloud.Location, logger *slog.Logger) (Store, error) {
	s, err := cloudstore.New(l)
	if err != nil {
		return nil, err
	}
	if err := s.Prepare(ctx, logger); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// OpenToRead opens a store for inspection, and creates and writes nothing. A missing directory is
// an error at once, and a missing bucket or topic at the first read.
func OpenToRead(l Location) (Store, error) { return openExisting(l, kafkastore.Inspecting) }

// OpenToChange opens an existing store for a caller that decides from its reads which files to write
// or remove. Like OpenToRead, it creates nothing. The two differ only for a store in a Kafka topic,
// where OpenToChange ensures that no read misses the latest changes; see kafkastore.Deciding.
func OpenToChange(l Location) (Store, error) { return openExisting(l, kafkastore.Deciding) }

func openExisting(l Location, mode kafkastore.Mode) (Store, error) {
	if l.Kafka != nil {
		return kafkastore.New(*l.Kafka, mode)
	}
	if l.Cloud != nil {
		return cloudstore.New(*l.Cloud)
	}
	if l.S3 == nil {
		return OpenDir(l.Dir)
	}
	return s3store.NewS3(*l.S3)
}
