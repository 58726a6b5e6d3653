package exchange

import "github.com/weirstream/weir/record"

// piece is what the link's writer takes from a channel at a time: a barrier, a watermark, or as
// many records of one batch as fit into a frame. The last records of a batch may come with a
// watermark.
type piece struct {
	// batch is true if the piece holds records. headers then counts their headers, and size is an
	// upper bound on their encoded size.
	batch         bool
	barrier       record.Barrier
	records       []record.Record
	headers, size int
	// last is the batch if this is its last piece, and nil otherwise. The link's writer then owns
	// the batch.
	last *record.Batch
	// watermark follows the records if hasWatermark is set.
	watermark    record.Watermark
	hasWatermark bool
}

// piece removes the next piece from a channel to another instance, for the link's writer. Only
// records need credit. The batch is split under the lock, because the sender may concurrently let a
// barrier overtake the rest of it.
//
// credit says whether the sender has credit left. ok is false if the channel is empty, or if
// records are next and there is no credit.
func (c *Channel) piece(credit bool) (p piece, ok bool) {
	c.mu.Lock()
	m, ok := c.mu.queue.First()
	if !ok || m.Batch != nil && !m.onlyWatermark && !credit {
		c.mu.Unlock()
		return p, false
	}
	if m.Batch == nil {
		p.barrier = m.Barrier
	} else if !m.onlyWatermark {
		p.batch = true
		rest := m.Batch.Records[c.mu.sent:]
		var n int
		n, p.headers, p.size = cut(rest)
		p.records = rest[:n:n]
		// The batch stays at the head of the queue until its last piece is taken.
		if n < len(rest) {
			c.mu.sent += n
			c.mu.Unlock()
			return p, true
		}
		p.last, c.mu.sent = m.Batch, 0
	}
	m, opened := c.pop()
	p.watermark, p.hasWatermark = m.Watermark, m.HasWatermark
	c.mu.Unlock()
	c.popped(m, opened)
	return p, true
}
