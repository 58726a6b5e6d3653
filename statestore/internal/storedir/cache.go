package storedir

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"sync"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/diskio"
)

// Cache holds checkpoint files that a later restore may need, under their digests. A worker fills
// it ahead of that restore. Any goroutine may call its methods, but Keep must not overlap with
// Load.
type Cache struct {
	dir      string
	verified identities
}

// identities maps the digest of each verified file to its FileIdentity at that time: a string of its
// inode, size and modification time. While that string stays the same, the file need not be read
// again. The zero value is ready for use, and any goroutine may call its methods.
type identities struct {
	mu       sync.Mutex
	byDigest map[string]string
}

func (i *identities) get(digest string) (identity string, known bool) {
	i.mu.Lock()
	defer i.mu.Unlock()
	identity, known = i.byDigest[digest]
	return identity, known
}

func (i *identities) set(digest, identity string) {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.byDigest == nil {
		i.byDigest = map[string]string{}
	}
	i.byDigest[digest] = identity
}

func (i *identities) remove(digest string) {
	i.mu.Lock()
	defer i.mu.Unlock()
	delete(i.byDigest, digest)
}

// NewCache returns a cache in dir, an empty directory on the disk of the stores.
func NewCache(dir string) *Cache { return &Cache{dir: dir} }

func (c *Cache) path(blob record.Blob) string { return filepath.Join(c.dir, blob.Digest) }

// has reports whether the file is in the cache, and unchanged since its digest was checked.
func (c *Cache) has(blob record.Blob) bool {
	identity, known := c.verified.get(blob.Digest)
	if !known {
		return false
	}

	info, err := os.Stat(c.path(blob))
	return err == nil && identity == FileIdentity(info)
}

// admit records the current identity of a cached file. The caller must know that the file has the
// digest of blob.
func (c *Cache) admit(blob record.Blob) error {
	info, err := os.Stat(c.path(blob))
	if err == nil {
		c.verified.set(blob.Digest, FileIdentity(info))
	}
	return err
}

// Keep removes from the cache all files but those of handles. It returns the files of handles that
// are still missing, each once, for the caller to Load.
//
// stores lists the directories of the stores on this disk. If a local copy in one of them has a
// needed file, Keep links that file into the cache, which saves its download. In a directory that is
// marked as suspect, it reads the file to verify the digest first.
func (c *Cache) Keep(ctx context.Context, handles []record.StateHandle, stores []string) ([]record.Blob, error) {
	var local []localFiles
	for _, dir := range stores {
		local = append(local, localFilesIn(dir, !IsSuspect(dir)))
	}

	var missing []record.Blob
	wanted := map[string]bool{}
	for _, h := range handles {
		for i, blob := range h.Blobs[:min(len(h.Blobs), len(h.Paths))] {
			// A file that is already in wanted was dealt with for an earlier handle or path.
			if !wanted[blob.Digest] && !c.has(blob) && !c.adopt(ctx, local, blob, h.Paths[i]) {
				missing = append(missing, blob)
			}
			wanted[blob.Digest] = true
		}
	}

	entries, err := os.ReadDir(c.dir)
	for _, e := range entries {
		if !wanted[e.Name()] {
			c.verified.remove(e.Name())
			err = errors.Join(err, os.Remove(filepath.Join(c.dir, e.Name())))
		}
	}
	return missing, err
}

// adopt links the file with the given name from a local copy, and reports whether it could.
func (c *Cache) adopt(ctx context.Context, local []localFiles, blob record.Blob, name string) bool {
	for _, files := range local {
		if done, _ := files.link(ctx, blob, name, c.path(blob)); done {
			return c.admit(blob) == nil
		}
	}
	return false
}

// Load downloads a file that Keep has returned.
func (c *Cache) Load(ctx context.Context, fetch Fetcher, blob record.Blob) error {
	c.verified.remove(blob.Digest)
	if err := diskio.Remove(c.path(blob)); err != nil {
		return err
	}

	if err := fetch.Download(ctx, blob, c.path(blob)); err != nil {
		return err
	}
	return c.admit(blob)
}

// Before puts the cache in front of fetch. The returned Fetcher asks fetch only for the files that
// the cache cannot provide.
func (c *Cache) Before(fetch Fetcher) Fetcher { return cachedFetcher{c, fetch} }

// cachedFetcher is a Fetcher that tries the cache first, and then the checkpoint store.
type cachedFetcher struct {
	cache *Cache
	store Fetcher
}

// link makes a cached file appear at path, and reports whether it could. It keeps the link only if
// the function intact returns true. intact must check the file at path and not the one in the cache,
// because the cache may replace its file at any time.
func (f cachedFetcher) link(blob record.Blob, path string, intact func() bool) bool {
	if os.Link(f.cache.path(blob), path) != nil {
		return false
	}
	if intact() {
		return true
	}

	_ = os.Remove(path) // an error will surface when the caller fetches the file to path
	return false
}

// Link implements Fetcher. It uses a cached file without reading it, if the file has not changed
// since its digest was verified.
func (f cachedFetcher) Link(ctx context.Context, blob record.Blob, path string) (bool, error) {
	unchanged := func() bool {
		identity, known := f.cache.verified.get(blob.Digest)
		info, err := os.Stat(path)
		return known && err == nil && identity == FileIdentity(info)
	}
	if f.link(blob, path, unchanged) {
		return true, nil
	}
	return f.store.Link(ctx, blob, path)
}

// Download implements Fetcher. It checks the digest of a cached file again.
func (f cachedFetcher) Download(ctx context.Context, blob record.Blob, path string) error {
	matches := func() bool {
		same, err := hasContent(ctx, path, blob)
		return err == nil && same
	}
	if f.link(blob, path, matches) {
		return nil
	}

	f.cache.verified.remove(blob.Digest)
	return f.store.Download(ctx, blob, path)
}
