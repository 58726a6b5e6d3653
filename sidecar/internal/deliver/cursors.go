package deliver

import (
	"slices"
	"sync"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/record"
)

// Cursors holds the latest cursors of all instances for the coordinator. Any goroutine may use it.
type Cursors struct {
	index map[kafka.TopicPartition]int
	mu    struct {
		sync.Mutex
		list []record.Position
	}
}

// NewCursors returns the cursors of an attempt at its start.
func NewCursors(start []record.Position) *Cursors {
	c := &Cursors{index: map[kafka.TopicPartition]int{}}
	c.mu.list = slices.Clone(start)
	for i, p := range start {
		c.index[topicPartition(p)] = i
	}
	return c
}

// Update replaces the cursors of the partitions that a subtask has reported.
func (c *Cursors) Update(reported []record.Position) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range reported {
		if i, ok := c.index[topicPartition(p)]; ok {
			c.mu.list[i] = p
		}
	}
}

// List returns a copy of all cursors.
func (c *Cursors) List() []record.Position {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.mu.list)
}

func topicPartition(p record.Position) kafka.TopicPartition {
	return kafka.TopicPartition{Topic: p.Topic, Partition: p.Partition}
}
