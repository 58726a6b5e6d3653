package offline

import (
	"time"

	"github.com/weirstream/weir/record"
)

// OpenTransaction begins a transaction of an upstream producer if open is true, and commits it
// otherwise. The job reads the records that are appended to the partition meanwhile only after the
// commit. They must not be appended with AppendHeld.
func (j *Job) OpenTransaction(topic string, partition int32, open bool) {
	at := topicPartition{topic, partition}
	if open {
		j.stable[at] = len(j.inputs[topic][partition])
	} else {
		delete(j.stable, at)
	}
}

// openTransaction returns the first offset of the open transaction in a partition, which Kafka
// calls the last stable offset. open is false if there is no such transaction.
func (s *source) openTransaction(at record.SourcePartition) (offset int, open bool) {
	offset, open = s.job.stable[topicPartition{s.plan.Sources[at.Source].Topic, at.Partition}]
	return offset, open
}

// Blocked implements sourceclock.Transactions. It returns the job's clock if an open transaction is
// all that keeps the source from reading on: the partition is reachable and is read up to that
// transaction. Otherwise it returns the zero time.
func (s *source) Blocked(at record.SourcePartition) time.Time {
	_, reachable := s.log(at)
	if offset, open := s.openTransaction(at); !open || !reachable || s.next[at] < int64(offset) {
		return time.Time{}
	}
	return s.job.now
}
