package lookup

import (
	"container/list"
	"context"
	"errors"
	"io"
	"sync"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/layout"
)

// span is a range of bytes in a file.
type span struct{ offset, size int64 }

// cachedRange is an element of the LRU list.
type cachedRange struct {
	file string
	span span
	data []byte
}

// rangeOverhead is about what a cached range costs beside its data.
const rangeOverhead = 192

func (r *cachedRange) bytes() int64 { return int64(cap(r.data)) + rangeOverhead }

// rangeCache is an LRU cache of ranges of files, which shares its memory with the indexes. The data
// of a range never changes, so a reader may keep it after its eviction.
type rangeCache struct {
	limit int64
	mu    struct {
		sync.Mutex
		files map[string]map[span]*list.Element
		// recent has the last used range first.
		recent list.List
		// cached is the bytes of the ranges, and reserved the bytes of the indexes.
		cached, reserved int64
	}
}

func newRangeCache(limit int64) *rangeCache {
	c := &rangeCache{limit: limit}
	c.mu.files = map[string]map[span]*list.Element{}
	return c
}

// get returns nil for a range that is not cached.
func (c *rangeCache) get(file string, s span) []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.mu.files[file][s]
	if e == nil {
		return nil
	}
	c.mu.recent.MoveToFront(e)
	return e.Value.(*cachedRange).data
}

// put caches a range, unless it would take more than a quarter of the memory.
func (c *rangeCache) put(file string, s span, data []byte) {
	r := &cachedRange{file, s, data}
	c.mu.Lock()
	defer c.mu.Unlock()
	if r.bytes() > c.limit/4 || c.mu.files[file][s] != nil {
		return
	}
	if c.mu.files[file] == nil {
		c.mu.files[file] = map[span]*list.Element{}
	}
	c.mu.files[file][s] = c.mu.recent.PushFront(r)
	c.mu.cached += r.bytes()
	c.evict()
}

// drop removes all ranges of a file.
func (c *rangeCache) drop(file string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, e := range c.mu.files[file] {
		c.remove(e)
	}
}

// reserve takes memory for an index, and reports whether there was room. Indexes may take three
// quarters of the limit, and displace cached ranges.
func (c *rangeCache) reserve(bytes int64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.mu.reserved+bytes > c.limit/4*3 {
		return false
	}
	c.mu.reserved += bytes
	c.evict()
	return true
}

// unreserve undoes reserve.
func (c *rangeCache) unreserve(bytes int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.reserved -= bytes
}

func (c *rangeCache) bytes() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.mu.cached + c.mu.reserved
}

// evict removes the least recently used ranges until the cache is within its limit. The caller
// holds c.mu.
func (c *rangeCache) evict() {
	for c.mu.cached+c.mu.reserved > c.limit {
		c.remove(c.mu.recent.Back())
	}
}

// remove requires c.mu.
func (c *rangeCache) remove(e *list.Element) {
	r := c.mu.recent.Remove(e).(*cachedRange)
	c.mu.cached -= r.bytes()
	delete(c.mu.files[r.file], r.span)
	if len(c.mu.files[r.file]) == 0 {
		delete(c.mu.files, r.file)
	}
}

// rangeReader is implemented by Files that can read a range faster than through OpenAt.
type rangeReader interface {
	ReadRange(ctx context.Context, blob record.Blob, p []byte, offset int64) error
}

// readRange reads a range of a stored file. It keeps no file open.
func readRange(ctx context.Context, files Files, blob record.Blob, s span) ([]byte, error) {
	data := make([]byte, s.size)
	if r, ok := files.(rangeReader); ok {
		return data, layout.AsTruncated(r.ReadRange(ctx, blob, data, s.offset))
	}
	f, err := files.OpenAt(ctx, blob)
	if err != nil {
		return nil, err
	}
	_, err = io.ReadFull(io.NewSectionReader(f, s.offset, s.size), data)
	return data, errors.Join(layout.AsTruncated(err), f.Close())
}
