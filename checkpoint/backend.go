package checkpoint

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/weirstream/weir/internal/remote/store/cloudstore"
	"github.com/weirstream/weir/internal/remote/store/kafkastore"
	"github.com/weirstream/weir/internal/remote/store/s3store"
	"github.com/weirstream/weir/record"
)

// backend has the operations of a Catalog that depend on the kind of store.
type backend interface {
	// createManifest stores a manifest durably. It fails with ErrExists if the name has other
	// content.
	createManifest(ctx context.Context, name string, content []byte) (record.Blob, error)
	// syncManifest makes a manifest durable that another process has created.
	syncManifest(location string) error
	// createUnreferenced stores a file that a later manifest will name. It fails with ErrExists if
	// the name has other content.
	createUnreferenced(ctx context.Context, name string, content []byte) (record.Blob, error)
	// createUnreferencedFrom does the same with the local file at path, which must never change
	// again.
	createUnreferencedFrom(ctx context.Context, name, path string) (record.Blob, error)
	// openBlob opens a file of known size for random access.
	openBlob(ctx context.Context, blob record.Blob) (File, error)
	// listManifests lists the directory of a job. It may leave out all names except manifests.
	listManifests(ctx context.Context, job string) ([]string, error)
	// removeAll deletes the named files, in any order. It counts those known to be removed.
	removeAll(ctx context.Context, names []string) (int, error)
	// missing returns those of names that the store lacks. All are below folder.
	missing(ctx context.Context, folder string, names []string) ([]string, error)
}

// backendOf returns the backend of a store. It must not assert s.(backend): a store that embeds
// *Dir would pass, and the catalog would bypass the methods that this store overrides.
func backendOf(s Store) backend {
	switch s := s.(type) {
	case *Dir:
		return s
	case *kafkastore.Store:
		return topicBackend{plainBackend{s}, s}
	case *s3store.S3:
		return bucketBackend{plainBackend{s}, s}
	case *cloudstore.Store:
		return cloudBackend{plainBackend{s}, s}
	}
	return plainBackend{s}
}

// plainBackend uses only the methods of Store.
type plainBackend struct{ Store }

func (b plainBackend) createManifest(ctx context.Context, name string, content []byte) (record.Blob, error) {
	return b.Create(ctx, name, content)
}

// syncManifest does nothing, because an object is durable once it can be read.
func (plainBackend) syncManifest(string) error { return nil }

func (b plainBackend) createUnreferenced(ctx context.Context, name string, content []byte) (record.Blob, error) {
	return b.Create(ctx, name, content)
}

func (b plainBackend) createUnreferencedFrom(ctx context.Context, name, path string) (record.Blob, error) {
	return b.CreateFrom(ctx, name, path)
}

func (b plainBackend) openBlob(ctx context.Context, blob record.Blob) (File, error) {
	return b.OpenAt(ctx, blob.Name)
}

func (b plainBackend) listManifests(ctx context.Context, job string) ([]string, error) {
	return b.List(ctx, job)
}

// removalsAtOnce bounds the parallel removals. Each checkpoint frees files of every subtask, and
// each removal from a remote store takes a round trip.
const removalsAtOnce, bucketRemovalsAtOnce = 8, 32

func (b plainBackend) removeAll(ctx context.Context, names []string) (int, error) {
	return removeEach(ctx, names, removalsAtOnce, b.Remove)
}

// removeEach calls remove for each name, with at most atOnce calls in parallel. It returns the
// number of successful calls and the first error, which cancels the context of the others.
func removeEach(
	ctx context.Context, names []string, atOnce int, remove func(context.Context, string) error,
) (int, error) {
	var removed atomic.Int64
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(atOnce)
	for _, name := range names {
		group.Go(func() error {
			if err := remove(ctx, name); err != nil {
				return fmt.Errorf("removing %s: %w", name, err)
			}
			removed.Add(1)
			return nil
		})
	}

	err := group.Wait()
	return int(removed.Load()), err
}

func (d *Dir) removeAll(ctx context.Context, names []string) (int, error) {
	return plainBackend{d}.removeAll(ctx, names)
}

// missing lists the directory once, and opens only the names that the listing lacks.
func (b plainBackend) missing(ctx context.Context, folder string, names []string) (lost []string, _ error) {
	listed, err := b.List(ctx, folder)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		if _, found := slices.BinarySearch(listed, name); found {
			continue
		}
		found, err := exists(ctx, b.Store, name) // a listing may be stale
		if err != nil {
			return nil, err
		}
		if !found {
			lost = append(lost, name)
		}
	}
	return lost, nil
}

func (d *Dir) missing(ctx context.Context, folder string, names []string) ([]string, error) {
	return plainBackend{d}.missing(ctx, folder, names)
}

// topicBackend is the backend of a store in a Kafka topic. It removes many files in a few requests.
// A file is stored there as several records (chunks), and missing also reports a file that is still
// listed but has lost some of them.
type topicBackend struct {
	plainBackend
	topic *kafkastore.Store
}

func (b topicBackend) removeAll(ctx context.Context, names []string) (int, error) {
	if err := b.topic.RemoveAll(ctx, names); err != nil {
		return 0, fmt.Errorf("removing %d files: %w", len(names), err)
	}
	return len(names), nil
}

func (b topicBackend) missing(ctx context.Context, _ string, names []string) ([]string, error) {
	return b.topic.Missing(ctx, names)
}

// bucketBackend is the backend of an S3 bucket, and avoids needless requests. It opens a blob
// without asking for its size, and lists the manifests without listing the state files.
type bucketBackend struct {
	plainBackend
	bucket *s3store.S3
}

func (b bucketBackend) openBlob(ctx context.Context, blob record.Blob) (File, error) {
	return s3store.OpenBlob(ctx, b.bucket, blob)
}

func (b bucketBackend) listManifests(ctx context.Context, job string) ([]string, error) {
	return s3store.ListPrefixed(ctx, b.bucket, job, checkpointPrefix)
}

func (b bucketBackend) removeAll(ctx context.Context, names []string) (int, error) {
	return removeEach(ctx, names, bucketRemovalsAtOnce, b.Remove)
}

// cloudBackend avoids the same requests on Google Cloud Storage and in Azure's storage.
type cloudBackend struct {
	plainBackend
	bucket *cloudstore.Store
}

func (b cloudBackend) openBlob(ctx context.Context, blob record.Blob) (File, error) {
	return b.bucket.OpenBlob(ctx, blob)
}

func (b cloudBackend) listManifests(ctx context.Context, job string) ([]string, error) {
	return b.bucket.ListPrefixed(ctx, job, checkpointPrefix)
}

func (b cloudBackend) removeAll(ctx context.Context, names []string) (int, error) {
	return removeEach(ctx, names, bucketRemovalsAtOnce, b.Remove)
}

// Versioned reports whether a write has shown that the store is a versioned bucket. Each removal
// leaves a delete marker there. The server has to skip over those in all later listings, which
// slows them down.
func (c *Catalog) Versioned() bool {
	bucket, ok := c.store.(*s3store.S3)
	return ok && bucket.Versioned()
}
