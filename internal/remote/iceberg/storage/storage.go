// Package storage reaches the files of an Iceberg table by their locations, which are URLs.
package storage

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"strings"
	"sync"

	"github.com/weirstream/weir/internal/remote/store/cloud"
	"github.com/weirstream/weir/internal/remote/store/s3store"
)

// wholeBytes is the size up to which Open reads a file with one request.
const wholeBytes = 1 << 20

// bucket is a bucket or the local file system. A call that has failed may still take effect.
type bucket interface {
	// Create makes a durable file, whose name nobody has used before.
	Create(ctx context.Context, name string, content io.ReaderAt, size int64) error
	Open(ctx context.Context, name string) (io.ReadCloser, error)
	ReaderAt(ctx context.Context, name string, size int64) io.ReaderAt
	// ListPrefixed returns the names in dir that begin with prefix, at most limit, without dir.
	ListPrefixed(ctx context.Context, dir, prefix string, limit int) ([]string, error)
	// Remove succeeds if the file does not exist.
	Remove(ctx context.Context, name string) error
	Close()
}

// Access is how the instance reaches buckets where the catalog's options say nothing.
type Access struct {
	S3    s3store.S3Options
	Cloud cloud.Access
}

// Storage holds the connections of one sink. Any goroutine may use it.
type Storage struct {
	access Access
	mu     struct {
		sync.Mutex
		settingsFor func(location string) map[string]string
		// open has the connections by the start of their URLs, such as s3://bucket.
		open map[string]connection
	}
}

type connection struct {
	bucket
	settings map[string]string
}

// New returns a Storage. Configure must precede its other methods, except Close.
func New(a Access) *Storage {
	s := &Storage{access: a}
	s.mu.open = map[string]connection{}
	return s
}

// Configure sets the source of the catalog's options for a location. A connection is replaced when
// its options change, so each load of the table renews vended credentials.
func (s *Storage) Configure(settingsFor func(location string) map[string]string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.settingsFor = settingsFor
}

// Close closes idle connections.
func (s *Storage) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range s.mu.open {
		c.Close()
	}
}

// locate returns the bucket of a location, and the name in it. Iceberg does not escape locations.
func (s *Storage) locate(location string) (_ bucket, name string, err error) {
	if path, ok := localPath(location); ok {
		return local{}, path, nil
	}
	scheme, authority, name := split(location)
	root := scheme + "://" + authority

	s.mu.Lock()
	defer s.mu.Unlock()
	settings := s.mu.settingsFor(location)
	old, isOpen := s.mu.open[root]
	if isOpen && maps.Equal(old.settings, settings) {
		return old.bucket, name, nil
	}
	opened, err := s.access.connect(scheme, authority, settings)
	if err != nil {
		return nil, "", fmt.Errorf("the table's location %s: %w", root, err)
	}
	if isOpen {
		old.Close()
	}
	s.mu.open[root] = connection{opened, settings}
	return opened, name, nil
}

func split(location string) (scheme, authority, name string) {
	scheme, rest, _ := strings.Cut(location, "://")
	authority, name, _ = strings.Cut(rest, "/")
	return scheme, authority, name
}

// Put makes a durable file at a location that nobody has used before.
func (s *Storage) Put(ctx context.Context, location string, content io.ReaderAt, size int64) error {
	b, name, err := s.locate(location)
	if err != nil {
		return err
	}
	return describe("writing", location, b.Create(ctx, name, content, size))
}

// Read calls f with the content of a file.
func (s *Storage) Read(ctx context.Context, location string, f func(io.Reader) error) error {
	b, name, err := s.locate(location)
	if err != nil {
		return err
	}
	content, err := b.Open(ctx, name)
	if err != nil {
		return describe("reading", location, err)
	}
	defer content.Close()
	return describe("reading", location, f(content))
}

// ReadAt calls f with a reader for any parts of a file of known size.
func (s *Storage) ReadAt(ctx context.Context, location string, size int64, f func(io.ReaderAt) error) error {
	if size >= 0 && size <= wholeBytes {
		return s.Read(ctx, location, func(r io.Reader) error {
			content := make([]byte, size)
			if _, err := io.ReadFull(r, content); err != nil {
				return err
			}
			return f(bytes.NewReader(content))
		})
	}
	b, name, err := s.locate(location)
	if err != nil {
		return err
	}
	return describe("reading", location, f(b.ReaderAt(ctx, name, size)))
}

// List returns the names in the directory at a location that begin with prefix, at most limit.
func (s *Storage) List(ctx context.Context, dir, prefix string, limit int) ([]string, error) {
	b, name, err := s.locate(dir + "/")
	if err != nil {
		return nil, err
	}
	names, err := b.ListPrefixed(ctx, strings.TrimSuffix(name, "/"), prefix, limit)
	return names, describe("listing", dir, err)
}

// Remove succeeds if there is no file at the location.
func (s *Storage) Remove(ctx context.Context, location string) error {
	b, name, err := s.locate(location)
	if err != nil {
		return err
	}
	return describe("removing", location, b.Remove(ctx, name))
}

func describe(action, location string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s %s: %w", action, location, err)
}
