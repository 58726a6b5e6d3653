package exchange

import (
	"sync"
	"sync/atomic"
)

// half is this process's end of a channel that has its other end at another instance.
//
// Credit limits the data in flight. The receiver first grants as much credit as the channel's
// window. As its subtask consumes records, it grants more, to bring the outstanding credit back up
// to the window. A sender may send a frame of records whenever its credit is positive, even if the
// frame takes more than is left. Barriers need no credit. A full channel therefore blocks no other
// channel, and neither end of a connection ever waits for a subtask.
type half struct {
	// number names the channel in frames.
	number  uint32
	channel *Channel
	outbox  *outbox
	// sends says that this is the sender's end.
	sends bool
	// credit is the sender's remaining credit, in the units of weightOf.
	credit atomic.Int64
	// owed is the credit that the receiver has yet to grant. granted is the total credit granted,
	// and received is the total weight received. Only the link's reader uses received.
	owed, granted atomic.Int64
	received      int64
	// window is the credit that is owed or granted, and not yet consumed. Only the subtask uses it.
	window int64
	// marked is true while the half is in the outbox.
	marked atomic.Bool
}

// mark tells the link's writer that there may be something to write.
func (h *half) mark() {
	if !h.marked.Swap(true) {
		h.outbox.put(h)
	}
}

const (
	// grantShare batches small grants: credit is returned once 1/grantShare of the window has been
	// freed.
	grantShare = 4
	// maxBarriers bounds the barriers that wait in a channel. Each belongs to a checkpoint in
	// progress, of which there are at most 16.
	maxBarriers = 64
)

// free returns credit for a message that the receiving subtask has taken out of the channel. It
// tops the outstanding credit up to the channel's current window, so it grants less, or nothing, if
// the window has shrunk. The link's writer is told only once enough is owed; see grantShare.
func (h *half) free(m Message) {
	if m.Batch == nil {
		return
	}

	window := h.channel.Window()
	h.window -= weight(m)
	grant := max(window-h.window, 0)
	h.window += grant
	if h.owed.Add(grant) >= window/grantShare {
		h.mark()
	}
}

// outbox lists the halves of one link that may have something to write.
type outbox struct {
	mu    sync.Mutex
	ready []*half
	// filled wakes the link's writer after a put. It buffers one signal, so put never blocks.
	filled chan struct{}
}

func newOutbox() *outbox { return &outbox{filled: make(chan struct{}, 1)} }

func (o *outbox) put(h *half) {
	o.mu.Lock()
	o.ready = append(o.ready, h)
	o.mu.Unlock()
	select {
	case o.filled <- struct{}{}:
	default:
	}
}

// take returns the ready halves and empties the outbox, which reuses the memory of spare.
func (o *outbox) take(spare []*half) []*half {
	o.mu.Lock()
	defer o.mu.Unlock()
	ready := o.ready
	o.ready = spare[:0]
	return ready
}
