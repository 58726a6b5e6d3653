package task

import (
	"slices"
	"time"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// A settled barrier leaves no work behind that could be done now. But one result of an input record
// may wait in the state of a step, while another has reached an output. That has three causes:
//
//   - A step with a TTL sorts a backlog by time, or waits to learn whether a key has expired.
//   - A lookup waits for its table to load.
//   - A quiet period has released the time of the record already. Each step then raises the due time
//     of its part to the time that it has reached, and those times can differ. A table that merges
//     the changes of one due time takes the parts one by one.
//
// Such a wait ends only with further input or with the passing of time, so no barrier can wait for
// it. Instead the barrier names the outputs behind the step (record.Barrier.Waiting), which then
// hold their rows as they do at an unsettled barrier. For the third cause, it also carries the
// greatest raised time, because a later step cannot tell a raised record from any other.

// maxHold is how long an output waits for the end of a change, so that a backlog of hours does not
// keep all results from it.
const maxHold = 30 * time.Second

// patience measures how long successive barriers have found a change incomplete.
type patience struct {
	runs  bool
	since time.Time
}

// isOver notes a barrier, and reports whether waits has been true at each one for maxHold.
func (p *patience) isOver(waits bool, now time.Time) bool {
	if !waits || !p.runs {
		p.runs, p.since = waits, now
	}
	return now.Sub(p.since) >= maxHold
}

// markOutputs sets step.outputs, without those whose rows never show a part of a change. The readers
// of a step come later in the plan.
func markOutputs(s *Subtask) {
	var reach func(targets []topology.Target) outputSet
	reach = func(targets []topology.Target) (all outputSet) {
		for _, t := range targets {
			switch t.Kind {
			case topology.ToStep:
				all = all.with(s.steps[t.Index].outputs)
			case topology.ToEdge:
				all = all.with(reach(s.opts.Plan.Edges[t.Index].Out))
			default:
				outputs := s.opts.Plan.Outputs
				if t.Index >= len(outputs) || !outputs[t.Index].NeverTransient {
					all = all.with(setOf(t.Index))
				}
			}
		}
		return all
	}
	for i := range slices.Backward(s.steps) {
		s.steps[i].outputs = reach(s.opts.Plan.Steps[i].Out)
	}
}

// isDueBy reports whether a due time is not after a raised one, which is 0 if there is none.
func isDueBy(due, raised int64) bool { return raised != 0 && due <= raised }

// noteRaised keeps the raised time of a barrier from an input, if the sender has known it.
func (c *chain) noteRaised(b record.Barrier) {
	if b.Raised != record.EndOfTime {
		c.raised = max(c.raised, b.Raised)
	}
}

// raisedBound returns record.Barrier.Raised for the barrier that is passing c. An unaligned barrier
// passes before those of the inputs have told their raised times, so any row is then in doubt.
func (c *chain) raisedBound() int64 {
	if c.raisedUnknown {
		return record.EndOfTime
	}
	return c.raised
}

// noteWaiting tells the barrier that is passing c whether a part of a change waits in step i. The
// replay of a repair publishes only its last rows, and may end while such a part waits.
func noteWaiting(s *Subtask, c *chain, i int) {
	if s.opts.Cut != nil {
		return
	}

	st := &s.steps[i]
	c.raised = max(c.raised, st.raised)
	sorter, sorts := st.timed.(ttlSorter)
	waitsWhole := sorts && s.opts.Plan.Steps[i].KeepsChangesWhole && sorter.WaitsByKey()
	if st.awaitsTTL && !waitsWhole || st.awaitsTable || st.firstDue != 0 && isDueBy(st.firstDue, c.raised) {
		c.waiting = c.waiting.with(st.outputs)
	}
}
