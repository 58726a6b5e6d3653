package task

import (
	"slices"
	"time"
)

// This file has what a job with finite input needs in order to end: a way to stop the timers of its
// operators, and the test for whether a chain has work left (Report.Settled).

// Seal stops the wall clock of the operators. A periodic timer would otherwise keep a job with finite
// input from ending. Any goroutine may call it, repeatedly.
func (s *Subtask) Seal() { s.commands.sealed.CompareAndSwap(nil, new(s.opts.Now())) }

// recordHolder is an operator whose alarms only release the records that it has received. Those are
// finite in number, and would be lost if the job ended first. So a job with Options.Finite waits for
// them, and Seal does not stop the clock of that operator.
type recordHolder interface{ AlarmsHoldRecords() }

// operatorNow is the wall clock of a step. It stays at the time of Seal, or at Options.DelayedUntil.
func (s *Subtask) operatorNow(st *step) time.Time {
	if st.isStopped {
		return s.opts.DelayedUntil
	}
	if at := s.commands.sealed.Load(); at != nil && !st.holdsRecords {
		return *at
	}
	return s.opts.Now()
}

// noteAlarm takes the next alarm of a step that has just advanced, which may be zero. It returns the
// time at which the subtask must wake for that alarm, or zero.
func noteAlarm(s *Subtask, st *step, alarm time.Time) time.Time {
	if st.isStopped || !st.holdsRecords && s.commands.sealed.Load() != nil {
		return time.Time{} // the operator's clock is stopped, so no alarm can become due
	}
	if st.holdsRecords && st.settled && !alarm.IsZero() {
		st.settled = false
		if s.opts.Logger != nil && !st.waitLogged {
			s.opts.Logger.Info("the bounded run has read its input, and ends once all delayed records have left",
				"operator", st.name, "next", alarm.UTC())
		}
		st.waitLogged = true
	}
	return alarm
}

// settled reports whether c has no work left. The subtask asks when a barrier has passed the steps
// of c, so the answers of all chains describe one consistent cut of the job.
//
// Work is a record in the replay queue, a paused step, a call without a reply, an unfinished scan
// of a table's stored rows (backfill.go), or a key that waits for a retry. A timed step also has
// work until its input has ended and it has fired everything that is due then.
func (c *chain) settled(steps []step) bool {
	return len(c.ahead) == 0 && c.paused == 0 && !c.asyncBusy() && !slices.ContainsFunc(c.steps, func(i int) bool {
		st := &steps[i]
		return st.scan != nil || st.timed != nil && (!st.settled || st.keyRetries.Keys.Load() > 0)
	})
}
