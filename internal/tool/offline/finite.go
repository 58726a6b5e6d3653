package offline

import (
	"context"

	"github.com/weirstream/weir/record"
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
	return j, j.Restart(o)
}

// Finish ends the input, and commits until a whole checkpoint passes in which no step does
// anything. One commit is not always enough: a result that is emitted at a barrier may still have
// to pass a service.
func (j *Job) Finish(ctx context.Context) error {
	j.End()
	for {
		before := j.recordsMoved()
		if err := j.Commit(ctx); err != nil || j.recordsMoved() == before {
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
