package lookup

import (
	"bytes"
	"context"
	"errors"
	"io"
	"strings"
	"time"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/layout"
	"github.com/weirstream/weir/statestore/internal/lsm"
)

// database is a base with the SSTables that were ingested on top of it. Another SSTable makes it
// another database, which finds the ranges of the common files in the cache.
type database struct {
	cache  *Cache
	handle record.StateHandle
	groups int
	stored *lazy[lsm.Stored]
}

func newDatabase(c *Cache, h record.StateHandle, groups int) *database {
	return &database{cache: c, handle: h, groups: groups, stored: newLazy[lsm.Stored]()}
}

// databaseKey identifies the database of a result of layout.DatabasesOf.
func databaseKey(h record.StateHandle) string {
	var key strings.Builder
	for i, b := range h.Blobs {
		key.WriteString(h.Paths[i] + "\x00" + b.Name + "\x00")
	}
	return key.String()
}

func (d *database) load(ctx context.Context) (*lsm.Stored, error) {
	return d.stored.get(ctx, func(context.Context) (*lsm.Stored, error) {
		c := d.cache
		return lsm.OpenStored(c.ctx, d.handle, lsm.Config{Groups: d.groups, Shared: c.pebble, Log: c.log}, cachedFiles{c})
	})
}

// close closes the database. No read may be in progress.
func (d *database) close() {
	if s := d.stored.value.Load(); s != nil {
		if err := s.Close(); err != nil { // nothing was written
			d.cache.log.Debug("cannot close a state database after reading it", "error", err)
		}
	}
}

// rangeTimeout limits one read of a database file. Pebble cannot pass on the context of a lookup.
const rangeTimeout = 10 * time.Second

// cachedFiles gives Pebble the files of a database through the cache of ranges.
type cachedFiles struct{ *Cache }

// Open implements lsm.Files. Pebble's small files are read this way.
func (c cachedFiles) Open(ctx context.Context, blob record.Blob) (io.ReadCloser, error) {
	whole := span{0, blob.Size}
	data := c.ranges.get(blob.Name, whole)
	if data == nil {
		ctx, cancel := context.WithTimeout(ctx, rangeTimeout)
		defer cancel()
		in, err := c.files.Open(ctx, blob)
		if err != nil {
			return nil, err
		}
		data, err = io.ReadAll(io.LimitReader(in, blob.Size))
		if err = errors.Join(layout.AsTruncated(err), in.Close()); err != nil {
			return nil, err
		}
		c.ranges.put(blob.Name, whole, data)
	}
	return io.NopCloser(bytes.NewReader(data)), nil
}

// OpenAt implements lsm.Files.
func (c cachedFiles) OpenAt(_ context.Context, blob record.Blob) (File, error) {
	return cachedFile{c.Cache, blob}, nil
}

type cachedFile struct {
	cache *Cache
	blob  record.Blob
}

// ReadAt implements io.ReaderAt.
func (f cachedFile) ReadAt(p []byte, offset int64) (int, error) {
	s := span{offset, min(int64(len(p)), f.blob.Size-offset)}
	if s.size <= 0 {
		return 0, io.EOF
	}
	data := f.cache.ranges.get(f.blob.Name, s)
	if data == nil {
		ctx, cancel := context.WithTimeout(f.cache.ctx, rangeTimeout)
		defer cancel()
		var err error
		if data, err = readRange(ctx, f.cache.files, f.blob, s); err != nil {
			return 0, err
		}
		f.cache.ranges.put(f.blob.Name, s, data)
	}
	if n := copy(p, data); n < len(p) {
		return n, io.EOF
	}
	return len(p), nil
}

// Close implements io.Closer.
func (cachedFile) Close() error { return nil }
