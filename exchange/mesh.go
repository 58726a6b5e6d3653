package exchange

import (
	"time"

	"github.com/weirstream/weir/record"
)

// Here is the value that MeshOptions.Peer returns for a subtask that runs in this process.
const Here = -1

// MeshOptions describe the subtasks of a job and their placement.
type MeshOptions struct {
	// Edges and Subtasks are the plan's counts. Subtasks covers all instances.
	Edges, Subtasks int
	// Peer returns the instance that runs a subtask: Here, or an index in [0, Peers). If Peer is
	// nil, all subtasks are local.
	Peer  func(subtask int) int
	Peers int
	// Sources and Groups are the plan's numbers of sources and key groups. A record from another
	// instance is rejected if either is out of range, because downstream code uses both as indexes.
	// 0 disables the check.
	Sources, Groups int
	// Limit is the capacity of one channel in bytes. A channel to another instance has that
	// capacity at each end.
	Limit int
	// Now is the clock with which a channel measures its receiver's pace, so that it holds less
	// than Limit while the receiver is slow; see window.go. If Now is nil, the capacity is always
	// Limit.
	Now func() time.Time
	// Silence is the heartbeat timeout of a link, or 0 for none. Each side sends heartbeats at a
	// shorter interval.
	Silence time.Duration
	// Forward reports whether an edge connects each subtask only to itself.
	Forward func(edge int) bool
	// Wake wakes a subtask of this process.
	Wake func(subtask int)
}

// Mesh holds this process's ends of the channels between the subtasks of a job, by edge of the plan.
type Mesh struct {
	subtasks int
	// edges has the channels of each edge, at the index from*subtasks+to.
	edges [][]*Channel
	// halves holds the link's state for each channel to or from another instance, by the channel
	// number used in frames.
	halves map[uint32]*half
	// outboxes has, for each peer, the queue of halves that have something to write.
	outboxes []*outbox
	// silence is MeshOptions.Silence.
	silence time.Duration
	// spare pools used batches.
	spare spares
	// known has the ranges against which records from peers are checked.
	known known
}

// NewMesh creates the channels. An edge is all-to-all, except that a Forward edge connects each
// subtask only to itself.
func NewMesh(o MeshOptions) *Mesh {
	if o.Peer == nil {
		o.Peer = func(int) int { return Here }
	}
	m := &Mesh{
		subtasks: o.Subtasks, edges: make([][]*Channel, o.Edges), halves: map[uint32]*half{}, silence: o.Silence,
		known: known{o.Sources, o.Groups},
	}
	for range o.Peers {
		m.outboxes = append(m.outboxes, newOutbox())
	}
	for e := range m.edges {
		m.edges[e] = make([]*Channel, o.Subtasks*o.Subtasks)
		for i := range m.edges[e] {
			from, to := i/o.Subtasks, i%o.Subtasks
			if from == to || !o.Forward(e) {
				m.edges[e][i] = m.channel(o, uint32(e*o.Subtasks*o.Subtasks+i), from, to) //nolint:gosec // a plan is smaller by far
			}
		}
	}
	return m
}

// channel makes this process's end of a channel, nil where it has none. If the receiver is on
// another instance, the link's writer takes its place and is woken for new messages. If the sender
// is on another instance, this end starts out owing it one window of credit.
func (m *Mesh) channel(o MeshOptions, number uint32, from, to int) *Channel {
	source, target := o.Peer(from), o.Peer(to)
	switch {
	case source == Here && target == Here:
		return newChannel(o, func() { o.Wake(from) }, func() { o.Wake(to) })
	case source == Here:
		h := &half{number: number, outbox: m.outboxes[target], sends: true}
		h.channel = newChannel(o, func() { o.Wake(from) }, h.mark)
		h.channel.leaves = true
		m.halves[number] = h
		return h.channel
	case target == Here:
		h := &half{number: number, outbox: m.outboxes[source]}
		h.channel = newChannel(o, func() {}, func() { o.Wake(to) })
		h.channel.freed = h.free
		h.window = h.channel.Window()
		h.owed.Store(h.window)
		m.halves[number] = h
		return h.channel
	}
	return nil
}

// Channel returns the channel of an edge from one subtask to another. It returns nil if there is
// none, or if neither subtask is local.
func (m *Mesh) Channel(edge, from, to int) *Channel { return m.edges[edge][from*m.subtasks+to] }

// Bytes returns the memory that the queued batches of an edge keep alive.
func (m *Mesh) Bytes(edge int) (n int64) {
	for _, c := range m.edges[edge] {
		if c != nil {
			n += c.Bytes()
		}
	}
	return n
}

// Take returns an empty batch to fill and send.
func (m *Mesh) Take() *record.Batch { return m.TakeFor(0) }

// TakeFor returns an empty batch with room for the given number of records. Its Bytes start at the
// overhead of the batch itself. That is larger than a small record, so without it a channel would
// underestimate the memory of many small batches.
func (m *Mesh) TakeFor(records int) *record.Batch {
	b := m.spare.sized(records)
	b.Bytes = batchWeight
	return b
}

// Recycle takes back a received batch whose records were processed. Their bytes are overwritten.
func (m *Mesh) Recycle(b *record.Batch) { m.spare.put(b) }
