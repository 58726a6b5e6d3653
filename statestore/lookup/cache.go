package lookup

import (
	"context"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/lsm"
)

// Files reads the files of checkpoints. It has the contract of statestore.Files.
type Files interface {
	Open(ctx context.Context, blob record.Blob) (io.ReadCloser, error)
	OpenAt(ctx context.Context, blob record.Blob) (File, error)
}

// File is a file for random reads.
type File = interface {
	io.ReaderAt
	io.Closer
}

// Cache holds what the States of one job share. Any goroutine may use it.
type Cache struct {
	ctx    context.Context //nolint:containedctx // a database outlives the read that opens it
	files  Files
	log    *slog.Logger
	ranges *rangeCache
	pebble *lsm.Shared
	// snapshots and databases hold what the open States use. Their keys are made of file names.
	snapshots shared[*snapshotFile]
	databases shared[*database]
	// inUse counts the users of each file in ranges.
	inUse shared[*fileUse]
}

// leastBlocks is the least size of Pebble's block cache.
const leastBlocks = 4 << 20

// NewCache returns an empty cache that grows to the given number of bytes. All reads fail once ctx
// has ended.
func NewCache(ctx context.Context, files Files, bytes int64, log *slog.Logger) *Cache {
	blocks := max(bytes/8, leastBlocks)
	return &Cache{
		ctx: ctx, files: files, log: log, ranges: newRangeCache(max(bytes-blocks, 0)), pebble: lsm.NewShared(blocks, 1),
	}
}

// Bytes returns the memory in use, without that of Pebble.
func (c *Cache) Bytes() int64 { return c.ranges.bytes() }

// Close releases the cache. Every State must be closed first.
func (c *Cache) Close() { c.pebble.Close() }

// fileUse is what the users of a stored file share.
type fileUse struct {
	// prefetched is true once the whole file was read into the cache.
	prefetched atomic.Bool
}

// retain notes a user of a file.
func (c *Cache) retain(name string) *fileUse {
	return c.inUse.acquire(name, func() *fileUse { return new(fileUse) })
}

// release drops the cached ranges of a file when its last user is gone.
func (c *Cache) release(name string) {
	if c.inUse.release(name) {
		c.ranges.drop(name)
	}
}

// shared is a set of reference-counted values. The zero value is empty.
type shared[T any] struct {
	mu     sync.Mutex
	values map[string]*counted[T]
}

type counted[T any] struct {
	value T
	users int
}

// acquire returns the value of key, which create makes for the first user.
func (s *shared[T]) acquire(key string, create func() T) T {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.values[key]
	if c == nil {
		if s.values == nil {
			s.values = map[string]*counted[T]{}
		}
		c = &counted[T]{value: create()}
		s.values[key] = c
	}
	c.users++
	return c.value
}

// release undoes acquire, and reports whether that was the last user.
func (s *shared[T]) release(key string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.values[key]
	c.users--
	if c.users > 0 {
		return false
	}
	delete(s.values, key)
	return true
}
