package task

import "time"

// A batch for another subtask is open while it still collects records. A busy subtask lets such a
// batch linger for a moment, which makes for fewer and larger messages. This file decides when to
// send it.

// maxLinger is the age at which a busy subtask sends an open batch. It is checked after each turn
// and each received message.
const maxLinger = 10 * time.Millisecond

// send passes on what split has appended. The first records after an idle turn leave at once, so a
// subtask that keeps up with its input adds no latency. Later records may stay in open batches.
func (d *edge) send(now func() time.Time) {
	if !d.busy {
		d.busy = true
		d.flush()
		return
	}
	open := false
	for _, ch := range d.out {
		// Linger sends a batch that is large enough, and reports whether one is still open.
		open = ch != nil && ch.Linger() || open
	}
	if open && !d.open {
		d.opened = now()
	}
	d.open = open
}

func (d *edge) flush() {
	for _, ch := range d.out {
		if ch != nil {
			ch.Flush()
		}
	}
	d.open = false
}

// flushEdges sends the open batches that are due, which all are if the subtask is idle. It reports
// whether it may have sent any.
func flushEdges(edges []edge, idle bool, now func() time.Time) (sent bool) {
	for i := range edges {
		d := &edges[i]
		if d.open && (idle || now().Sub(d.opened).Abs() >= maxLinger) {
			d.flush()
			sent = true
		}
		d.busy = d.busy && !idle
	}
	return sent
}
