package task

import (
	"slices"
)

// Seal stops the wall-clock timers of the operators that have no other work. A periodic timer would
// otherwise keep a job with finite input from ending. Any goroutine may call it.
func (s *Subtask) Seal() { s.commands.sealed.Store(true) }

// settled reports whether c has no work left. The subtask asks when a barrier has passed the steps
// of c, so the answers of all chains describe one consistent cut of the job.
func (c *chain) settled(steps []step) bool {
	return len(c.ahead) == 0 && c.paused == 0 && !c.asyncBusy() && !slices.ContainsFunc(c.steps, func(i int) bool {
		return steps[i].scan != nil || steps[i].timed != nil && !steps[i].settled
	})
}
