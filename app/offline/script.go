package offline

import (
	"time"

	"github.com/weirstream/weir/record"
)

// This file lets a caller such as weir test dictate when the job reads each record, and how long
// partitions are quiet. It has nothing to do with SQL scripts.

// AppendHeld is Append for a record that the job cannot read before Deliver is called. The record is
// in the partition meanwhile, so it counts as lag. In a table's topic, it also counts among the rows
// that exist at the start, which a join loads before it processes its stream.
func (j *Job) AppendHeld(topic string, r record.Record) (offset int64, err error) {
	if offset, err = j.Append(topic, r); err == nil {
		j.held[topicPartition{topic, r.Partition}]++
	}
	return offset, err
}

// Deliver lets the job read the oldest held record of a partition.
func (j *Job) Deliver(topic string, partition int32) {
	at := topicPartition{topic, partition}
	j.held[at] = max(j.held[at]-1, 0)
}

// Wait moves the virtual clock forward by d, which counts towards the idleness of every partition.
func (j *Job) Wait(d time.Duration) {
	j.now = j.now.Add(d)
	j.waited += d
}

// stopwatch is the clock by which the job measures how long a partition has been quiet.
func (j *Job) stopwatch() time.Time {
	if j.opts.IdleByWaiting {
		return j.opts.Start.Add(j.waited)
	}
	return j.now
}
