package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/control"
	"github.com/weirstream/weir/sidecar/internal/instance/statedir"
	"github.com/weirstream/weir/statestore"
)

// This file does the work of one round of the Preloader: it removes the cached files that are no
// longer wanted, checks the free disk space, and downloads the missing files.

const (
	// downloadsAtOnce is a quarter of the parallel downloads that the restore of one store uses. That
	// leaves bandwidth for the checkpoints of the running job.
	downloadsAtOnce = 2
	// The cache leaves a tenth of the disk free, or maxReserve if that is less.
	reserveShare = 10
	maxReserve   = 4 << 30
)

var (
	// errSuperseded ends a round whose order was replaced or paused. It does not count as a failure.
	errSuperseded = errors.New("the preload is superseded")
	errNoRoom     = errors.New("state.dir has no room for the preload")
)

// load makes the cache hold the files of an order, and no others.
func (l *Preloader) load(ctx context.Context, order control.Preload) error {
	if len(order.Subtasks) == 0 {
		l.total.Store(0)
		l.drop()
		return nil
	}

	manifest, err := l.store.Read(ctx, order.Manifest, "") // no expected digest; the embedded one is checked
	if err != nil {
		return err
	}

	missing, err := l.keep(ctx, manifest, order.Subtasks)
	if err != nil {
		l.drop()
		return fmt.Errorf("state.dir: %w", err)
	}

	// Each download checks the room first. Check it afterwards too, because the running subtasks may
	// have filled the disk meanwhile, and there may have been nothing to download.
	err = cmp.Or(l.download(ctx, order, missing), l.checkRoom())
	if errors.Is(err, errNoRoom) {
		l.drop() // the running subtasks need the space more
	}
	return err
}

// keep reduces the cache to the files of subtasks, and returns those to download. It tells the
// cache the directories of the local stores of those subtasks, so that a file which is already there
// is linked and not downloaded.
func (l *Preloader) keep(ctx context.Context, manifest *checkpoint.Manifest, subtasks []int) ([]record.Blob, error) {
	if l.scratch == nil {
		scratch, err := statedir.NewScratch(l.settings)
		if err != nil {
			return nil, err
		}
		l.scratch = scratch
		l.cache.Store(statestore.NewFileCache(scratch.Dir()))
	}

	var handles []record.StateHandle
	var stores []string
	for _, h := range manifest.States {
		if slices.Contains(subtasks, h.Subtask) {
			handles = append(handles, h)
			stores = append(stores, statedir.Store(l.settings, h.Operator, h.Subtask))
		}
	}

	missing, err := l.cache.Load().Keep(ctx, handles, stores)
	l.missing.Store(sizeOf(missing))
	l.total.Store(StateBytes(handles))
	return missing, err
}

// download loads files into the cache. It goes on after a file that a newer checkpoint has
// replaced, because the next round needs most of the others.
func (l *Preloader) download(ctx context.Context, order control.Preload, files []record.Blob) error {
	gone := make([]error, len(files))
	group, failed := errgroup.WithContext(ctx)
	group.SetLimit(downloadsAtOnce)
	for i, blob := range files {
		group.Go(func() error {
			if failed.Err() != nil || !slices.Equal(l.Order().Subtasks, order.Subtasks) {
				return errSuperseded
			}

			err := l.downloadFile(ctx, blob)
			if errors.Is(err, checkpoint.ErrNotFound) {
				gone[i] = err
				return nil
			}
			return err
		})
	}

	if err := group.Wait(); err != nil {
		return err
	}
	return cmp.Or(gone...)
}

func (l *Preloader) downloadFile(ctx context.Context, blob record.Blob) error {
	if err := l.checkRoom(); err != nil {
		return err
	}
	if err := l.cache.Load().Load(ctx, l.store, blob); err != nil {
		return err
	}

	l.missing.Add(-blob.Size)
	return nil
}

// checkRoom returns errNoRoom unless the missing files and the reserve fit on the disk.
func (l *Preloader) checkRoom() error {
	free, size, known := l.diskSpace(l.scratch.Dir())
	needed := l.missing.Load() + min(size/reserveShare, maxReserve)
	if known && free < needed {
		return fmt.Errorf("%w: %d MiB are free and %d MiB are needed; enlarge the volume", errNoRoom, free>>20, needed>>20)
	}
	return nil
}

// drop removes the cache.
func (l *Preloader) drop() {
	if l.scratch == nil {
		return
	}

	l.cache.Store(nil)
	l.missing.Store(l.total.Load())
	_ = l.scratch.Close() // statedir.NewScratch later deletes anything that is left
	l.scratch = nil
}

// StateBytes returns the bytes in the files of handles.
func StateBytes(handles []record.StateHandle) (size int64) {
	for _, h := range handles {
		size += statestore.FileBytes(h)
	}
	return size
}

func sizeOf(files []record.Blob) (size int64) {
	for _, blob := range files {
		size += blob.Size
	}
	return size
}
