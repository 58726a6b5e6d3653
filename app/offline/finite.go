package offline

import (
	"context"
	"crypto/sha256"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/task"
)

// StartFinite starts a job whose whole input is known. inputs holds the records of each partition
// by topic, and belongs to the job afterwards.
//
// The job cannot be restarted or saved: to save memory, its checkpoints do not copy the state.
func StartFinite(o Options, inputs map[string][][]record.Record) (*Job, error) {
	j := newJob(o)
	j.bounded, j.finite = true, true
	for topic, partitions := range inputs {
		for p, records := range partitions {
			for i := range records {
				records[i].Partition, records[i].Offset, records[i].Group = int32(p), int64(i), record.NoGroup
			}
		}
		j.inputs[topic] = partitions
	}
	if err := j.Restart(o); err != nil {
		return nil, err
	}
	// A dead letter names its job and the ID of its source topic only if that topic has an ID.
	// There is no broker to assign one, so make one up from the name.
	for i := range j.Plan().Sources {
		s := &j.Plan().Sources[i]
		sum := sha256.Sum256([]byte(s.Topic))
		s.TopicID = record.TopicID(sum[:])
	}
	return j, nil
}

// Finish ends the input, and commits until a whole checkpoint passes in which no step does
// anything. One commit is not always enough: a result that is emitted at a barrier may still have
// to pass a service. Stats is up to date afterwards, even after an error.
func (j *Job) Finish(ctx context.Context) error {
	defer func() {
		for _, s := range j.attempt.subtasks {
			task.Drive(s).Publish()
		}
	}()
	j.End()
	for {
		before := j.recordsMoved()
		if err := j.CommitAll(ctx); err != nil || j.recordsMoved() == before {
			return err
		}
	}
}

// recordsMoved returns the number of records that all steps have taken and emitted.
func (j *Job) recordsMoved() (n int64) {
	for _, s := range j.attempt.subtasks {
		steps := s.Stats().Steps
		for i := range steps {
			n += steps[i].RecordsIn.Load() + steps[i].RecordsOut.Load()
		}
	}
	return n
}
