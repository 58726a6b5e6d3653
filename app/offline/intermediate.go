package offline

import (
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/task"
)

// intermediates is the state of the topics that the job both writes and reads.
type intermediates struct {
	// topics has each topic after those that it depends on. Once the job's input is complete
	// (Job.End), Job.CommitAll declares these topics complete too, one at a time in this order.
	// ended counts the topics that are complete.
	topics []string
	ended  int
	// passed counts the records that checkpoints have made readable.
	passed int
}

// passOn lets the sources of a topic read the records that a checkpoint has committed to it.
func (j *Job) passOn(topic string, records []record.Record) error {
	if !slices.Contains(j.intermediates.topics, topic) {
		return nil
	}

	for _, r := range records {
		stored := record.Record{
			Key: r.Key, Value: r.Value, Headers: r.Headers, Timestamp: r.Timestamp, Partition: r.Partition,
		}
		if _, err := j.Append(topic, stored); err != nil {
			return err
		}
	}
	j.intermediates.passed += len(records)
	return nil
}

// stillOpen returns the topics that may get further records although the input has ended. It
// returns nil until Job.End has ended the input.
func (j *Job) stillOpen() []string {
	if !j.bounded {
		return nil
	}
	return j.intermediates.topics[j.intermediates.ended:]
}

// uncommitted reports whether a topic has records in an open transaction.
func (j *Job) uncommitted(topic string) bool {
	return slices.Contains(j.intermediates.topics, topic) &&
		slices.ContainsFunc(j.attempt.sinks, func(s *sink) bool { return len(s.open[topic])+len(s.sealed[topic]) > 0 })
}

// awaitsBarrier reports whether the watermark of a topic that the job both writes and reads needs a
// further checkpoint to advance. That watermark must not pass results that are still on their way
// to the topic, and only a checkpoint makes them readable.
func (j *Job) awaitsBarrier() bool {
	return slices.ContainsFunc(j.attempt.subtasks, func(s *task.Subtask) bool { return task.Drive(s).AwaitsBarrier() })
}
