package probe

import (
	"context"
	"fmt"
	"time"

	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/osprocess"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/topology"
)

// DiskName is the name of the outage of a full state.dir.
const DiskName = "state.dir"

// retryFull is the time after which a disk counts as usable again although it has gained no space.
// A write may have failed on a quota, and raising the quota does not change the free space.
const retryFull = 10 * time.Minute

// Disk returns state.dir as a service that is down while it is full. A full disk holds up
// checkpoints, as a service does that an operator calls, so Call is set. failing returns the write
// that is being retried, or nil.
func Disk(dir string, failing func() *failure.StoreError) topology.Service {
	var d disk
	return topology.Service{Name: DiskName, Call: true, Probe: func(context.Context) error {
		free, _, known := osprocess.DiskSpace(dir)
		if known && d.isFull(free, failing()) {
			return fmt.Errorf("the disk of state.dir, %s, is full", dir)
		}
		return nil
	}}
}

// disk remembers the last lack of space. The subtasks return only after the disk has gained space,
// because the same write would fail again.
type disk struct {
	// needed is the number of free bytes at which the disk stops counting as full. until is the time at
	// which it stops counting as full in any case.
	needed int64
	until  time.Time
	// seen is the start time of the last failing write that was counted. A write is still reported
	// as failing after its attempt has ended, and must not count again.
	seen time.Time
}

// isFull reports whether the disk counts as full. It does so from the moment that a write of state
// fails for lack of space, or the free space falls below the reserve. That lasts for retryFull, or
// until the free space has grown by the reserve. The reserve, statestore.Reserve, is the free space
// below which no snapshot is written.
func (d *disk) isFull(free int64, failing *failure.StoreError) bool {
	failed := failing != nil && failing.State != "" && failure.LacksSpace(failing) && !failing.Since.Equal(d.seen)
	if failed {
		d.seen = failing.Since
	}

	switch {
	case failed, free < statestore.Reserve:
		d.needed, d.until = free+statestore.Reserve, time.Now().Add(retryFull)
	case free >= d.needed:
		d.until = time.Time{}
	}
	return time.Now().Before(d.until)
}
