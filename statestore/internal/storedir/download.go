package storedir

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dustin/go-humanize"
	"golang.org/x/sync/errgroup"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/diskio"
	"github.com/weirstream/weir/statestore/internal/layout"
)

// Fetcher reads files from the checkpoint store, like statestore.Fetcher. Download checks the size
// and the digest. Link makes a hard link if it can, and checks only the size. Either may give a file
// that shares its storage with the checkpoint store, and must never be written to.
type Fetcher interface {
	Download(ctx context.Context, blob record.Blob, path string) error
	Link(ctx context.Context, blob record.Blob, path string) (bool, error)
}

// downloadsAtOnce bounds the parallel downloads of one restore. A remote store has high latency,
// and an incremental checkpoint has many small files.
const downloadsAtOnce = 8

// ErrUnverified accompanies ErrCorrupt if the damage may be in a file whose digest was not
// verified. statestore.Open then repeats the restore, and verifies every file.
var ErrUnverified = errors.New("some file digests were not verified")

// Downloader gets the checkpoint files for one restore.
type Downloader struct {
	fetch      Fetcher
	log        *slog.Logger
	verifyAll  bool
	local      localFiles
	unverified atomic.Bool // a file was linked without reading its digest
	mu         struct {
		sync.Mutex
		bytes int64 // downloaded so far
		// told is when the progress was last logged, or else when the Downloader was created.
		told time.Time
	}
}

// NewDownloader returns a Downloader that reuses the local copies in the store directory dir. With
// verifyAll it reads every file and checks its digest.
func NewDownloader(dir string, fetch Fetcher, verifyAll bool, log *slog.Logger) *Downloader {
	f := &Downloader{fetch: fetch, log: log, verifyAll: verifyAll, local: localFilesIn(dir, !verifyAll)}
	f.mu.told = time.Now()
	return f
}

// Download puts the files of a handle into dir, and records their digests in a list in dir, so that
// a later restore can reuse the files without reading them.
func (f *Downloader) Download(ctx context.Context, h record.StateHandle, dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(downloadsAtOnce)
	for i, blob := range h.Blobs {
		group.Go(func() error { return f.downloadFile(ctx, blob, filepath.Join(dir, h.Paths[i])) })
	}
	if err := group.Wait(); err != nil {
		return err
	}
	ListDigests(dir, h.Paths, h.Blobs)
	return nil
}

// downloadFile fetches one file, with a hard link if the file is on this disk. Only immutable files
// may share their storage with the checkpoint store. Pebble may write to its other files, which
// would damage the checkpoint, so each of those is fetched under a temporary name and then copied.
//
// For an immutable file it tries a local copy, then a link from the Fetcher, and then a download.
// With verifyAll it skips the link from the Fetcher, which checks no digest.
func (f *Downloader) downloadFile(ctx context.Context, blob record.Blob, path string) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if !layout.Immutable(path) {
		shared := path + ".download"
		if err := f.fetch.Download(ctx, blob, shared); err != nil {
			return err
		}
		return errors.Join(diskio.CopyFile(shared, path), diskio.Remove(shared))
	}
	// done is true once the file is at path, and read is true if it was read to verify its digest.
	done, read := f.local.link(ctx, blob, path, path)
	if !done && !f.verifyAll {
		var err error
		if done, err = f.fetch.Link(ctx, blob, path); err != nil {
			return err
		}
	}
	if done {
		if !read {
			f.unverified.Store(true)
		}
		return nil
	}
	err := f.fetch.Download(ctx, blob, path)
	if err == nil {
		f.logProgress(blob.Size)
	}
	return err
}

// logProgress counts size downloaded bytes, and logs the total at most every five seconds.
func (f *Downloader) logProgress(size int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.mu.bytes += size
	if time.Since(f.mu.told) > 5*time.Second {
		f.mu.told = time.Now()
		f.log.Info("downloading state", "downloaded", humanize.IBytes(uint64(f.mu.bytes))) //nolint:gosec // a size
	}
}

// Unverified reports whether a file was used without checking its digest.
func (f *Downloader) Unverified() bool { return f.unverified.Load() }
