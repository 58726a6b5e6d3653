package exchange

import (
	"slices"

	"github.com/weirstream/weir/record"
)

// Overtake moves the unaligned barrier n ahead of the queued batches, and returns the records that
// it overtakes. found is false if the barrier is not in the channel. The barrier is then received,
// or sent to the other instance, before any of those records.
//
// The records are copies, and their memory is never reused. Earlier barriers must already have
// overtaken the batches or left the channel.
func (c *Channel) Overtake(n record.CheckpointID) (records []record.Record, found bool) {
	if c.barriers.Load() == 0 {
		return nil, false
	}
	c.mu.Lock()
	records, found = c.overtake(n)
	c.mu.Unlock()
	if found && c.leaves {
		c.wakeReceiver() // wakes the link's writer, which may have skipped the channel for lack of credit
	}
	return records, found
}

// overtake does the work of Overtake. The caller holds c.mu.
func (c *Channel) overtake(n record.CheckpointID) (records []record.Record, found bool) {
	queue := c.mu.queue.All()
	at := slices.IndexFunc(queue, func(m Message) bool { return m.Batch == nil && m.Barrier.Checkpoint == n })
	if at < 0 {
		return nil, false
	}
	first := slices.IndexFunc(queue[:at], func(m Message) bool { return m.Batch != nil })
	if first < 0 {
		return nil, true
	}
	// The link may have sent the beginning of the first batch already. The barrier does not
	// overtake those records.
	sent, own := c.mu.sent, record.Batch{}
	for _, m := range queue[first:at] {
		own.KeepAll(m.Batch.Records[sent:])
		sent = 0
	}
	barrier := queue[at]
	// Results of earlier records will follow the barrier, so its checkpoint is not settled. Without
	// the flag, a receiver on another instance could not tell that the barrier has overtaken
	// records.
	barrier.Barrier.Unsettled = true
	copy(queue[first+1:at+1], queue[first:at])
	queue[first] = barrier
	return own.Records, true
}

// Leaves reports whether the receiver is at another instance.
func (c *Channel) Leaves() bool { return c.leaves }

// Passed returns the checkpoint of the last barrier that was removed from the queue, or 0. If the
// channel leads to another instance, the sender is woken when the value changes. The sender waits
// for that: until the barrier has left, it may still overtake records, which the sender's
// checkpoint would have to store.
func (c *Channel) Passed() record.CheckpointID { return record.CheckpointID(c.passed.Load()) }
