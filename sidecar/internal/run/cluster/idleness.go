package cluster

import (
	"github.com/weirstream/weir/sidecar/control"
	"github.com/weirstream/weir/task"
)

// A partition that stays quiet for some time counts as idle, and no longer holds the watermark
// back. Its idleness tells how long it has been quiet. A drained attempt passes that on to the next
// one, so that a rebalance does not start the wait again.

// KeepIdleness passes the idleness at a final checkpoint to every instance, because any of them may
// coordinate the next attempt.
func (c *Node) KeepIdleness(idleness control.Idleness) {
	c.idleness.Store(&idleness)

	all, _ := c.registry.present()
	for _, m := range all {
		// A release that cannot preload does not know this message either.
		if !m.cannotPreload() {
			m.send(control.Message{Idleness: &idleness})
		}
	}
}

// Idleness returns what KeepIdleness was given for the checkpoint at manifest, or nil.
func (c *Node) Idleness(manifest string) []task.Idleness {
	if kept := c.idleness.Load(); kept != nil && kept.Manifest == manifest {
		return kept.Partitions
	}
	return nil
}
