package storedir

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/layout"
)

// Concurrent downloads share prefetchSlots slots. Each takes one slot, and one more for every
// slotBytes of its file, up to maxSlots in all. Larger files take more because their downloads
// buffer more data.
const prefetchSlots, slotBytes, maxSlots = 32, 512 << 10, 4

// namedSize identifies a local file well enough to leave it out of a prefetch.
type namedSize struct {
	name string
	size int64
}

// noteUnlisted records the local files whose digest is unknown. Prefetch does not download a file
// with the same name and size, because the restore can probably verify and reuse the local one.
func (p *Pool) noteUnlisted(local localFiles) {
	for name, paths := range local.named {
		for _, path := range paths {
			if info, err := os.Stat(path); err == nil {
				p.unlisted[namedSize{name, info.Size()}] = true
			}
		}
	}
}

// Prefetch starts to download the files in handles that are not on the disk and that belong to an
// owned key group. A subtask opens its stores one by one, and without a prefetch would wait for
// several round trips in each. A failure ends the prefetch, and the store that needs the file tries
// again. stop cancels the downloads, and waits for all goroutines.
func (p *Pool) Prefetch(
	ctx context.Context, handles []record.StateHandle, owned func(record.KeyGroup) bool,
) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	files := p.lacking(handles, owned)
	var running sync.WaitGroup
	running.Go(func() { p.prefetchAll(ctx, files) })
	return func() {
		cancel()
		running.Wait()
	}
}

// prefetchAll fetches files in parallel, within prefetchSlots, until one fails.
func (p *Pool) prefetchAll(ctx context.Context, files []record.Blob) {
	group, failed := errgroup.WithContext(ctx)
	free := semaphore.NewWeighted(prefetchSlots)
	for _, blob := range files {
		slots := min(1+max(blob.Size, 0)/slotBytes, maxSlots)
		if free.Acquire(failed, slots) != nil {
			break
		}
		group.Go(func() error {
			defer free.Release(slots)
			return p.prefetch(ctx, blob)
		})
	}
	_ = group.Wait()
}

// prefetch downloads one file into the pool. It skips the download if a store has already begun it,
// or if the Fetcher can link the file, which shows that the file is on this disk.
func (p *Pool) prefetch(ctx context.Context, blob record.Blob) error {
	if linked, err := p.fetch.Link(ctx, blob, p.path("link-", blob.Digest)); linked || err != nil {
		return err
	}
	if d, first := p.downloadOnce(ctx, blob); first {
		return d.err
	}
	return nil
}

// lacking returns the needed files that no local copy has, each once.
func (p *Pool) lacking(handles []record.StateHandle, owned func(record.KeyGroup) bool) (files []record.Blob) {
	seen := map[string]bool{}
	for _, part := range partsOf(handles) {
		if !slices.ContainsFunc(part.KeyGroups, owned) {
			continue
		}
		for i, blob := range part.Blobs {
			local := p.copies[blob.Digest] || p.unlisted[namedSize{filepath.Base(part.Paths[i]), blob.Size}]
			if !local && !seen[blob.Digest] {
				seen[blob.Digest] = true
				files = append(files, blob)
			}
		}
	}
	return files
}

// partsOf divides each valid handle into parts: one for each Pebble database, and one for the
// changes on top of them. The changes are the deltas and the journal files, in which the stores of
// a job share their small changes (layout.Extent). A restore needs all files of a part or none.
func partsOf(handles []record.StateHandle) (parts []record.StateHandle) {
	for _, h := range handles {
		if layout.CheckHandle(h) != nil {
			continue
		}
		base, changes := layout.SplitHandle(h)
		for _, e := range layout.ExtentsOf(h) {
			changes.Paths = append(changes.Paths, e.Path())
			changes.Blobs = append(changes.Blobs, e.File)
		}
		parts = append(parts, layout.DatabasesOf(base)...)
		parts = append(parts, changes)
	}
	return parts
}
