package exchange

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/internal/base/fifo"
	"github.com/weirstream/weir/internal/base/lately"
	"github.com/weirstream/weir/record"
)

// Message is one element of a channel: a batch, or a barrier where Batch is nil.
type Message struct {
	Batch   *record.Batch
	Barrier record.Barrier
	// If HasWatermark is set, Watermark takes effect after the records of Batch. The batch may be
	// empty then.
	Watermark    record.Watermark
	HasWatermark bool
	// onlyWatermark marks an empty batch that SendWatermark has made.
	onlyWatermark bool
}

// Channel is an ordered queue of messages from one subtask to another. Send and Full belong to the sender's goroutine,
// Receive and Empty to the receiver's.
type Channel struct {
	// limit is the largest window, in bytes.
	limit        int
	wakeSender   func()
	wakeReceiver func()
	// window is the number of queued bytes at which the channel is full. It follows the number of
	// bytes that the receiver has taken lately, as timed by the clock c.now. If c.now is nil, the
	// window is always limit. window and full change only under mu; see window.go.
	now    func() time.Time
	window atomic.Int64
	full   atomic.Bool
	// freed is called for each received message if the sender is on another instance. Otherwise it
	// is nil.
	freed func(Message)
	// leaves is true at the sending end of a channel to another instance.
	leaves bool
	// size is the memory of the queued batches in bytes. length counts the queued messages, and
	// barriers counts the barriers among them.
	size, length, barriers atomic.Int64
	// passed is the checkpoint of the newest barrier that was taken out.
	passed atomic.Int64
	// open is the batch that the sender is still filling, with the newest watermark that follows
	// it. Only the sender may read it, so lingering has the number of its records, which any
	// goroutine may read; see open.go.
	open      Message
	lingering atomic.Int64
	// lastFlushed is the number of records that the previous open batch had.
	lastFlushed int

	mu struct {
		sync.Mutex
		queue fifo.Queue[Message]
		// sent is the number of records of the first batch that the link has already taken.
		sent int
		// taken sums the bytes that the receiver has taken lately, which sets the window.
		taken lately.Sum
	}
}

// NewChannel returns a channel that is full once its batches retain limit bytes. One more batch
// always fits, so a channel holds at most limit plus the results of one batch. The wake functions
// must be quick and must not call the channel.
func NewChannel(limit int, wakeSender, wakeReceiver func()) *Channel {
	return newChannel(MeshOptions{Limit: limit}, wakeSender, wakeReceiver)
}

func newChannel(o MeshOptions, wakeSender, wakeReceiver func()) *Channel {
	c := &Channel{limit: max(o.Limit, 1), now: o.Now, wakeSender: wakeSender, wakeReceiver: wakeReceiver}
	c.window.Store(int64(c.limit))
	c.resize(0)
	return c
}

// Full reports whether the channel applies backpressure. wakeSender is called when that ends.
func (c *Channel) Full() bool { return c.full.Load() }

// Empty reports whether Receive would return nothing.
func (c *Channel) Empty() bool { return c.length.Load() == 0 }

// Bytes returns the memory that the queued batches keep alive.
func (c *Channel) Bytes() int64 { return c.size.Load() }

// Records returns the number of records in the queue and the open batch. Any goroutine may call it.
func (c *Channel) Records() (n int64) {
	n = c.lingering.Load()
	if c.Empty() {
		return n
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, m := range c.mu.queue.All() {
		if m.Batch != nil {
			n += int64(len(m.Batch.Records))
		}
	}
	return n - int64(c.mu.sent)
}

// Send appends m, and passes ownership of its batch to the receiver. It succeeds even if the
// channel is full, because barriers must get through under backpressure. The sender keeps the
// channel bounded by checking Full.
func (c *Channel) Send(m Message) {
	c.Flush()
	c.push(m)
}

func (c *Channel) push(m Message) {
	c.mu.Lock()
	c.mu.queue.Push(m)
	c.length.Add(1)
	c.size.Add(weight(m))
	// Update Full. Nothing was taken, so backpressure cannot end, and the result is ignored.
	c.resize(0)
	if m.Batch == nil {
		c.barriers.Add(1)
	}
	c.mu.Unlock()
	c.wakeReceiver()
}

// Receive takes the first message.
func (c *Channel) Receive() (Message, bool) {
	if c.Empty() {
		return Message{}, false
	}
	c.mu.Lock()
	m, opened := c.pop()
	c.mu.Unlock()
	c.popped(m, opened)
	return m, true
}

// pop removes the first message, and reports whether that has ended the backpressure. The caller
// holds c.mu.
func (c *Channel) pop() (m Message, opened bool) {
	m, _ = c.mu.queue.Pop()
	c.length.Add(-1)
	if m.Batch == nil {
		c.barriers.Add(-1)
		c.passed.Store(int64(m.Barrier.Checkpoint))
	}
	c.size.Add(-weight(m))
	return m, c.resize(weight(m))
}

// popped notifies the sender, if necessary, that m was removed. The caller must not hold c.mu.
func (c *Channel) popped(m Message, opened bool) {
	// Wake the sender if backpressure has ended, or if a barrier has left for another instance. The
	// sender may be waiting for Channel.Passed to report that barrier.
	if opened || c.leaves && m.Batch == nil {
		c.wakeSender()
	}
	if c.freed != nil {
		c.freed(m)
	}
}

// weight returns the bytes that m counts toward the window. Barriers and watermarks count nothing.
// A batch counts at least one byte, so that a channel with a small limit still fills up.
func weight(m Message) int64 {
	if m.Batch == nil || m.onlyWatermark {
		return 0
	}
	return int64(max(m.Batch.Bytes, 1))
}
