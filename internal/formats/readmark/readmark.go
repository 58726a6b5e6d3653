// Package readmark has the stored form of the time up to which a job has read each input partition.
//
// Compaction removes a tombstone after the topic's delete.retention.ms, whether or not a job has read
// it. An offset does not tell how old the unread records are, and the timestamps of the records are
// set by their producers. So a job notes by its own clock when it has reached the end of a partition,
// and its checkpoints and savepoints keep that time beside the offset.
package readmark

import (
	"cmp"
	"slices"
	"sync"
	"time"
)

// Mark belongs to the position of one partition. Source is the name in that position.
type Mark struct {
	Source    string `json:"source"`
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	// Since is the last time at which the partition ended at or before the position. If the job has
	// never read that far, it is when the job began to read. It is zero until then.
	Since time.Time `json:"since,omitzero"`
	// FirstEnd is where the partition ended when the job began to read it, or 0 once that is passed.
	FirstEnd int64 `json:"first_end,omitempty"`
	// From is 0 unless a repair has moved the position back. It is then the offset that the job had
	// reached, and Since describes only the records from there on.
	From int64 `json:"from,omitempty"`
}

// List has at most one mark for each partition of a source.
type List []Mark

// Of returns the mark of a partition.
func (l List) Of(source, topic string, partition int32) (_ Mark, found bool) {
	for _, m := range l {
		if m.Partition == partition && m.Source == source && m.Topic == topic {
			return m, true
		}
	}
	return Mark{}, false
}

// Latest returns the latest Since of a source in a topic, or the zero time.
func (l List) Latest(source, topic string) (latest time.Time) {
	for _, m := range l {
		if m.Source == source && m.Topic == topic && m.Since.After(latest) {
			latest = m.Since
		}
	}
	return latest
}

// Collector joins the marks that the subtasks report for each open checkpoint. Any goroutine may use
// it, and the zero value is ready.
type Collector struct {
	mu   sync.Mutex
	open map[int64]List
}

// Add notes the marks of one subtask.
func (c *Collector) Add(checkpoint int64, marks List) {
	if len(marks) == 0 {
		return
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if c.open == nil {
		c.open = map[int64]List{}
	}
	c.open[checkpoint] = append(c.open[checkpoint], marks...)
}

// Take returns the sorted marks of a checkpoint, and forgets them.
func (c *Collector) Take(checkpoint int64) List {
	c.mu.Lock()
	defer c.mu.Unlock()
	marks := c.open[checkpoint]
	delete(c.open, checkpoint)
	slices.SortFunc(marks, func(a, b Mark) int {
		return cmp.Or(cmp.Compare(a.Source, b.Source), cmp.Compare(a.Partition, b.Partition))
	})
	return marks
}
