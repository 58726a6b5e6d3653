package cluster

import (
	"github.com/weirstream/weir/sidecar/control"
	"github.com/weirstream/weir/task"
)

// A partition that stays quiet for some time counts as idle, and no longer holds the watermark
// back. "Idleness" here is the length of time for which each partition has been quiet so far. A
// drained attempt passes these times on to the next attempt. Without them, each rebalance would
// start the idle timeout again, and delay the watermark.

// KeepIdleness passes the idleness at a final checkpoint to every instance, because any of them may
// coordinate the next attempt.
func (c *Node) KeepIdleness(idleness control.Idleness) {
	c.idleness.Store(&idleness)

	all, _ := c.registry.present()
	for _, m := range all {
		m.send(control.Message{Idleness: &idleness})
	}
}

// Idleness returns the idleness of the partitions at the checkpoint whose manifest has the given
// name. It returns nil if this instance has none, or only that of another checkpoint.
func (c *Node) Idleness(manifest string) []task.Idleness {
	if kept := c.idleness.Load(); kept != nil && kept.Manifest == manifest {
		return kept.Partitions
	}
	return nil
}
