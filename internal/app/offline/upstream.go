package offline

import (
	"time"

	"github.com/weirstream/weir/record"
)

// OpenTransaction begins or commits a transaction of an upstream producer. The job reads the records
// that are appended to the partition meanwhile only after the commit. None of them may be held.
func (j *Job) OpenTransaction(topic string, partition int32, open bool) {
	at := topicPartition{topic, partition}
	if open {
		j.stable[at] = len(j.inputs[topic][partition])
	} else {
		delete(j.stable, at)
	}
}

func (s *source) openTransaction(at record.SourcePartition) (offset int, open bool) {
	offset, open = s.job.stable[topicPartition{s.plan.Sources[at.Source].Topic, at.Partition}]
	return offset, open
}

// Blocked implements sourceclock.Transactions.
func (s *source) Blocked(at record.SourcePartition) time.Time {
	_, reachable := s.log(at)
	if offset, open := s.openTransaction(at); !open || !reachable || s.next[at] < int64(offset) {
		return time.Time{}
	}
	return s.job.now
}
