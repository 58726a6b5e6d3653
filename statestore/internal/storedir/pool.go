package storedir

import (
	"context"
	"os"
	"path/filepath"
	"sync"

	"github.com/weirstream/weir/record"
)

// Pool is a Fetcher for stores that are opened together on one disk. After rescaling, new subtasks
// need the files of former ones. A file that several stores need is downloaded once. A file in the
// local copy of any store is not downloaded at all. Any goroutine may call its methods.
type Pool struct {
	fetch Fetcher
	dir   string
	// copies is true for the digest of each file that NewPool has linked from a local copy into
	// dir.
	copies map[string]bool
	// unlisted are the files of local copies whose digest is unknown, as after a reboot. Pool.Prefetch
	// does not download a file with such a name and size, since the local one is probably the same.
	unlisted map[namedSize]bool
	mu       struct {
		sync.Mutex
		downloads map[string]*pooled // by digest
	}
}

// pooled is a file that one store downloads, and others wait for.
type pooled struct {
	done chan struct{}
	err  error
}

// NewPool creates a pool in dir, which must be an empty directory on the same disk as the stores.
// Call it before any store is opened. stores lists the directories of both the new and the former
// stores. The caller removes dir once all stores are open.
func NewPool(dir string, stores []string, needed []record.StateHandle, fetch Fetcher) *Pool {
	p := &Pool{fetch: fetch, dir: dir, copies: map[string]bool{}, unlisted: map[namedSize]bool{}}
	p.mu.downloads = map[string]*pooled{}
	digests := map[string]bool{}
	for _, h := range needed {
		for _, b := range h.Blobs {
			digests[b.Digest] = true
		}
	}
	for _, store := range stores {
		// Trust the recorded digests, even in a suspect directory. Only Link hands out these files,
		// and a restore that verifies every digest does not call Link.
		local := localFilesIn(store, true)
		p.noteUnlisted(local)
		for digest, path := range local.listed {
			if digests[digest] && !p.copies[digest] {
				p.copies[digest] = os.Link(path, p.path("copy-", digest)) == nil
			}
		}
	}
	return p
}

// path returns where the pool keeps a file. kind is "copy-" for a link to a local copy, "link-" for
// a link that Pool.Prefetch got from p.fetch, and empty for a download.
func (p *Pool) path(kind, digest string) string { return filepath.Join(p.dir, kind+digest) }

// Link implements Fetcher.
func (p *Pool) Link(ctx context.Context, blob record.Blob, path string) (bool, error) {
	if p.copies[blob.Digest] && os.Link(p.path("copy-", blob.Digest), path) == nil {
		return true, nil
	}
	return p.fetch.Link(ctx, blob, path)
}

// Download implements Fetcher. The first call for a file downloads it into the pool. Later calls
// wait for that download. Each then links the file to its path.
func (p *Pool) Download(ctx context.Context, blob record.Blob, path string) error {
	d, first := p.downloadOnce(ctx, blob)
	select {
	case <-d.done:
	case <-ctx.Done():
		return ctx.Err()
	}
	if first && d.err != nil {
		return d.err
	}
	// Another store's download may have failed for its own reasons, such as a canceled context.
	if d.err != nil || os.Link(p.path("", blob.Digest), path) != nil {
		return p.fetch.Download(ctx, blob, path)
	}
	return nil
}

// downloadOnce downloads a file into the pool if this is the first call for that file.
func (p *Pool) downloadOnce(ctx context.Context, blob record.Blob) (d *pooled, first bool) {
	p.mu.Lock()
	d, begun := p.mu.downloads[blob.Digest]
	if !begun {
		d = &pooled{done: make(chan struct{})}
		p.mu.downloads[blob.Digest] = d
	}
	p.mu.Unlock()
	if !begun {
		d.err = p.fetch.Download(ctx, blob, p.path("", blob.Digest))
		close(d.done)
	}
	return d, !begun
}
