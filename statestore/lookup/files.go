package lookup

import (
	"bytes"
	"context"
	"io"
	"time"

	"github.com/weirstream/weir/record"
)

const (
	// rangeTimeout limits one read of a database file. Pebble cannot pass on the context of a lookup.
	rangeTimeout = 10 * time.Second
	// prefetchSize is the size of the reads that bring a whole file into the cache.
	prefetchSize = 64 * pageSize
)

// cachedFiles gives Pebble the files of a database through the cache.
type cachedFiles struct{ *Cache }

// Open implements lsm.Files.
func (c cachedFiles) Open(_ context.Context, blob record.Blob) (io.ReadCloser, error) {
	return io.NopCloser(io.NewSectionReader(cachedFile{c.Cache, blob}, 0, blob.Size)), nil
}

// OpenAt implements lsm.Files.
func (c cachedFiles) OpenAt(_ context.Context, blob record.Blob) (File, error) {
	return cachedFile{c.Cache, blob}, nil
}

// cachedFile is a file of a database. Its pages begin at the multiples of pageSize.
type cachedFile struct {
	cache *Cache
	blob  record.Blob
}

// ReadAt implements io.ReaderAt. At the first page that is not cached, it fetches all the remaining
// pages of the range, so it reads the checkpoint store at most once.
func (f cachedFile) ReadAt(p []byte, offset int64) (n int, err error) {
	end := min(offset+int64(len(p)), f.blob.Size)
	for at := offset; at < end; at = offset + int64(n) {
		start := at - at%pageSize
		data := f.cache.ranges.get(f.blob.Name, f.pages(start, start+1))
		if data == nil {
			if data, err = f.fetch(f.cache.ctx, f.pages(start, end)); err != nil {
				return n, err
			}
		}
		n += copy(p[n:], data[at-start:])
	}
	if n < len(p) {
		return n, io.EOF
	}
	return n, nil
}

// Close implements io.Closer.
func (cachedFile) Close() error { return nil }

// pages returns the whole pages from the one at start to the one with the byte before end.
func (f cachedFile) pages(start, end int64) span {
	return span{start, min((end+pageSize-1)/pageSize*pageSize, f.blob.Size) - start}
}

// fetch reads whole pages from the store, and caches a copy of each.
func (f cachedFile) fetch(ctx context.Context, s span) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, rangeTimeout)
	defer cancel()
	data, err := readRange(ctx, f.cache.files, f.blob, s)
	for at := int64(0); at < s.size && err == nil; at += pageSize {
		page := f.pages(s.offset+at, s.offset+at+1)
		f.cache.ranges.put(f.blob.Name, page, bytes.Clone(data[at:at+page.size]))
	}
	return data, err
}

// prefetch reads the whole file into the cache.
func (f cachedFile) prefetch(ctx context.Context) (err error) {
	for at := int64(0); at < f.blob.Size && err == nil; at += prefetchSize {
		_, err = f.fetch(ctx, f.pages(at, at+prefetchSize))
	}
	return err
}
