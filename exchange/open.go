package exchange

import "github.com/weirstream/weir/record"

// A sender may keep one batch of a channel open, and add the results of several input batches to
// it. That spreads the cost of a message and a frame over more records.
//
// The open batch is not in the channel's queue yet, but counts as its last message. Send therefore
// flushes it before it queues anything else, and SendWatermark attaches the watermark to it. When a
// barrier is sent, all earlier records are thus in the queue, where Overtake finds them.
//
// The methods in this file belong to the sender's goroutine.

// Append adds a copy of r to the open batch, which it takes from m if there is none. The sender must
// call Linger or Flush before it next calls Full, because Full does not count the open batch.
func (c *Channel) Append(m *Mesh, r *record.Record) {
	if c.open.Batch == nil {
		c.open.Batch = m.TakeFor(c.lastFlushed)
	}
	b := c.open.Batch
	if len(b.Records) == cap(b.Records) {
		m.spare.grow(b)
	}
	b.Keep(r)
}

// Linger leaves the open batch open for more records, unless it fills a frame or the channel. In
// that case Linger flushes it, so an open batch stays within the limit of the channel. Linger
// reports whether a batch is still open.
func (c *Channel) Linger() bool {
	b := c.open.Batch
	if b == nil {
		return false
	}
	if b.Bytes >= frameSize || c.size.Load()+int64(b.Bytes) >= c.Window() {
		c.Flush()
		return false
	}
	c.lingering.Store(int64(len(b.Records)))
	return true
}

// Flush sends the open batch, if there is one.
func (c *Channel) Flush() {
	if c.open.Batch != nil {
		c.lastFlushed = len(c.open.Batch.Records)
		c.push(c.open)
		c.open = Message{}
		c.lingering.Store(0)
	}
}
