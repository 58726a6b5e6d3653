package cluster

import (
	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/sidecar/control"
)

// announceCommits tells all instances of each commit at once, until done is closed. They need that
// to serve views and state reads from the latest checkpoint. The notification that workers get
// through worker.Worker comes only with the cleanup of old checkpoints, and spares get none.
func (c *Node) announceCommits(done <-chan struct{}) {
	for next := c.opts.Status.NextCommit(); ; {
		select {
		case <-done:
			return
		case <-next:
		}

		next = c.opts.Status.NextCommit()
		last := c.opts.Status.LastCommit()
		all, _ := c.registry.present()
		for _, m := range all {
			m.send(control.Message{Committed: &control.Committed{Checkpoint: last.Checkpoint, Manifest: last.Location}})
		}
	}
}

// noteAnnouncement updates the last commit in this instance's status if m comes from
// announceCommits. Only those messages have a Manifest. It ignores any other message.
func (c *Node) noteAnnouncement(m control.Message) {
	if m.Committed != nil && m.Committed.Manifest != "" {
		c.opts.Status.NoteCommit(checkpoint.Ref{Checkpoint: m.Committed.Checkpoint, Location: m.Committed.Manifest})
	}
}
