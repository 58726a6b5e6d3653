// Package rollbackwatch keeps a warning about the job's pending rollback request current. It runs on
// the coordinator, whose status reaches all instances.
//
// The command weir rollback stores that request in the checkpoint store. The Watcher also holds the
// line of the status that shows the progress of a repair, which is a rollback or a rebuild.
package rollbackwatch

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/base/backoff"
)

// The time between two reads of the request grows from minPause to maxPause.
const minPause, maxPause = 200 * time.Millisecond, 5 * time.Second

// Watcher holds the warning. The zero value is ready, and any goroutine may use it.
type Watcher struct{ warning, repair atomic.Pointer[string] }

// Warnings returns the warning and the progress of a repair, where they exist.
func (w *Watcher) Warnings() (list []string) {
	for _, text := range []*string{w.warning.Load(), w.repair.Load()} {
		if text != nil && *text != "" {
			list = append(list, *text)
		}
	}
	return list
}

// SetRepair sets the progress of a repair, or "".
func (w *Watcher) SetRepair(text string) { w.repair.Store(&text) }

// Start starts a goroutine that polls the rollback request and updates the warning, until stop is
// called. lastCommit returns the last committed checkpoint. A read that fails leaves the warning as
// it is.
func (w *Watcher) Start(
	ctx context.Context, catalog *checkpoint.Catalog, lastCommit func() (checkpoint.Ref, error),
) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() {
		for pause := (backoff.Delay{Min: minPause, Max: maxPause}); pause.Sleep(ctx) == nil; {
			if text, err := describe(ctx, catalog, lastCommit); err == nil {
				w.warning.Store(&text)
			}
		}
	})
	return func() {
		cancel()
		running.Wait()
		w.warning.Store(nil)
	}
}

// describe returns the warning, or "" if no request is pending.
func describe(
	ctx context.Context, catalog *checkpoint.Catalog, lastCommit func() (checkpoint.Ref, error),
) (string, error) {
	r, err := catalog.Rollback(ctx)
	if errors.Is(err, checkpoint.ErrUnreadable) {
		return "the rollback request cannot be read, and is ignored; weir rollback --cancel removes it", nil
	}
	// A request that does not exist or has expired is not pending.
	if err != nil || r == nil || !time.Now().Before(r.Expires) {
		return "", err
	}
	ref, err := lastCommit()
	if err != nil {
		return "", err
	}
	last, err := catalog.Read(ctx, ref.Location, "")
	// A request is spent once the job has restored a savepoint since it was made.
	if err != nil || r.Spent(last) {
		return "", err
	}
	return fmt.Sprintf("a rollback is pending until %s: the next coordinator with %s restores savepoint %s; "+
		"weir rollback --cancel withdraws it",
		r.Expires.UTC().Format(time.RFC3339), r.For, r.Savepoint), nil
}
