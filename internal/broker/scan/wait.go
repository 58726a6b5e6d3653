package scan

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/weirstream/weir/internal/broker/fetchwait"
	"github.com/weirstream/weir/internal/broker/kafka"
)

// wait returns the maximum wait of a fetch request to the leader of the given partitions. The
// leaders are asked one after another, so each gets an equal share of fetchWait. A cursor that serves
// Client.Poll, and so has c.progress, does not wait for new records. In both cases, a partition that
// may be read from tiered storage can get a longer wait; see package fetchwait.
func (c *Cursor) wait(partitions []int32, leaders int) (wait time.Duration) {
	if c.progress == nil {
		wait = fetchWait / time.Duration(leaders)
	}
	for _, p := range partitions {
		state := c.client.waits[kafka.TopicPartition{Topic: c.topic.Name, Partition: p}]
		wait = state.Wait(c.left[p].From, wait)
	}
	return wait
}

// adjustWait lets the response for a partition decide the wait of its next fetch.
func (c *Cursor) adjustWait(partition int32, r fetchwait.Response) {
	if c.client.waits == nil {
		c.client.waits = map[kafka.TopicPartition]fetchwait.Partition{}
	}

	tp := kafka.TopicPartition{Topic: c.topic.Name, Partition: partition}
	state := c.client.waits[tp]
	state.Note(r)
	c.client.waits[tp] = state
}

// readableEnd returns the offset up to which a broker returns records to the cursor.
func (c *Cursor) readableEnd(part *kmsg.FetchResponseTopicPartition) int64 {
	if c.Uncommitted {
		return part.HighWatermark
	}
	return part.LastStableOffset
}
