package sidecar

import (
	"sync"

	"github.com/weirstream/weir/sidecar/control"
	"github.com/weirstream/weir/task"
)

// finalIdleness collects how long each input partition has been quiet at the final checkpoint of an
// attempt. A partition that stays quiet counts as idle, and no longer holds the watermark back. The
// next attempt continues from these times, so that a rebalance does not start the wait again.
type finalIdleness struct {
	mu         sync.Mutex
	partitions []task.Idleness
}

func (f *finalIdleness) add(partitions []task.Idleness) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.partitions = append(f.partitions, partitions...)
}

// at returns all that was added, for the checkpoint at manifest.
func (f *finalIdleness) at(manifest string) control.Idleness {
	f.mu.Lock()
	defer f.mu.Unlock()
	return control.Idleness{Manifest: manifest, Partitions: f.partitions}
}
