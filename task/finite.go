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

// operatorNow is the wall clock of the operators. It stays at the time of Seal.
func (s *Subtask) operatorNow() time.Time {
	if at := s.commands.sealed.Load(); at != nil {
		return *at
	}
	return s.opts.Now()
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
