package repair

import (
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/topology"
)

// A reminder is due at 12:00. The job pauses at 11:58, and its replay runs until 12:05. If that replay
// went by the wall clock, it would release the reminder, and drop it like all its results for an append
// topic. So the time of the pause is part of the cut: checkpoint.Repair.DelayedUntil.

// StopDelays sets the time of a pause that begins. It does nothing in another phase.
func (j *Job) StopDelays(r *checkpoint.Repair) {
	if r.In(checkpoint.Pausing) && r.DelayedUntil.IsZero() && topology.HasWallClockDelays(j.Settings.Graph) {
		r.DelayedUntil = time.Now().UTC()
	}
}

// delayedUntil returns the time up to which the job has released its delayed records, for a rebuild.
// Without a pause, it is that of the last checkpoint, so that of a head start is never too late.
func (j *Job) delayedUntil() time.Time {
	switch r := j.Last.Repair; {
	case !topology.HasWallClockDelays(j.Settings.Graph):
		return time.Time{}
	case r.In(checkpoint.Pausing, checkpoint.Replaying) && !r.DelayedUntil.IsZero():
		return r.DelayedUntil
	}
	return j.Last.Created
}
