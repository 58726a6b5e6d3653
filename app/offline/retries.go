package offline

import (
	"context"
	"math"
	"time"

	"github.com/weirstream/weir/internal/report/keyretry"
	"github.com/weirstream/weir/record"
)

// An operator that calls a service may have a retry schedule. An event that fails then waits, and
// is tried again after a pause. This file lets those pauses pass without real waiting.

// retryMonitors returns the monitors of all operators with a retry schedule.
func (j *Job) retryMonitors() (all []*keyretry.Monitor) {
	for _, s := range j.attempt.subtasks {
		steps := s.Stats().Steps
		for i := range steps {
			if m := steps[i].KeyRetries; m.Enabled.Load() {
				all = append(all, m)
			}
		}
	}
	return all
}

// nextRetry returns the time until the next try of a waiting event, which is at least a
// millisecond. ok is false if no try is scheduled.
func (j *Job) nextRetry() (wait time.Duration, ok bool) {
	wait = math.MaxInt64
	for _, m := range j.retryMonitors() {
		if next := m.Next.Load(); m.Keys.Load() > 0 && next != record.EndOfTime {
			wait, ok = min(wait, time.Duration(next-m.Now())*time.Millisecond), true
		}
	}
	return max(wait, time.Millisecond), ok
}

// Elapse moves the virtual clock forward by d. The job must have no work left, as after Settle.
// Elapse stops the clock at each retry of a waiting event, and calls Settle there.
func (j *Job) Elapse(ctx context.Context, d time.Duration) error {
	for wait, ok := j.nextRetry(); ok && wait < d; wait, ok = j.nextRetry() {
		j.Wait(wait)
		d -= wait
		if err := j.Settle(ctx); err != nil {
			return err
		}
	}

	j.Wait(d)
	return nil
}

// CommitAll is Commit for an input that has ended. It skips the pauses of waiting events until no
// event is left. Only the clocks of the retry schedules advance for that. The virtual clock does
// not, so no timer fires because of a pause, as at the end of a bounded run.
//
// A topic that the job both writes and reads may get records after the input has ended. CommitAll
// declares these topics ended one at a time, upstream first. It does so only when all results are
// committed and no event waits, because nothing more can then be written to the topic. It returns
// once all of them have ended.
func (j *Job) CommitAll(ctx context.Context) error {
	for {
		if err := j.Commit(ctx); err != nil {
			return err
		}
		if _, ok := j.nextRetry(); !ok {
			if len(j.stillOpen()) == 0 {
				return nil
			}
			j.intermediates.ended++
		}

		for wait, ok := j.nextRetry(); ok; wait, ok = j.nextRetry() {
			for _, m := range j.retryMonitors() {
				m.Skip(wait)
			}
			if err := j.Settle(ctx); err != nil {
				return err
			}
		}
	}
}
