package task

import (
	"slices"
	"time"

	"github.com/weirstream/weir/record"
)

// The final barrier is aligned, so it waits for the replies of services. A chain that has waited long
// enough parks: its asynchronous step stops, and the checkpoint stores all records for that step. The
// other chains then finish their work, so a graceful stop leaves no records in flight elsewhere.

// outagePatience shortens a stop during an outage. Once a service has been unavailable for this
// long, its chain parks without waiting for Options.StopPatience.
const outagePatience = time.Second

// limitStop starts the timer of Options.StopPatience for the final checkpoint. When it fires, it also
// ends the alignment timeout of earlier barriers that are still open, because a chain cannot park
// before those have passed (see mustPark).
func limitStop(s *Subtask, cp *checkpoint) {
	if s.opts.StopPatience <= 0 || !slices.ContainsFunc(s.chains, func(c *chain) bool { return c.async != nil }) {
		return
	}

	cp.parkAt = time.Now().Add(s.opts.StopPatience)
	cp.patience = time.AfterFunc(s.opts.StopPatience, func() {
		s.commands.expire(cp.id)
		s.opts.Waker.Wake()
	})
}

// mustPark reports whether the final barrier has waited long enough for the asynchronous step of c.
// That is so once Options.StopPatience has passed, or sooner if the service is down or a lookup waits
// for a missing row. The step must be what holds the barrier up: it is full, or the barrier waits for
// its replies. A chain with records on disk does not park, because no checkpoint stores those
// (replay_spill.go). c.final, the final checkpoint, must not be nil.
func mustPark(s *Subtask, c *chain) bool {
	switch cp := c.final; {
	case cp.parkAt.IsZero(), c.parked, c.ended, c.hasSpilled():
		return false
	case !c.asyncFull() && !c.awaitsReplies():
		return false
	case slices.ContainsFunc(s.open, func(earlier *checkpoint) bool { return earlier != cp && earlier.left > 0 }):
		return false // an earlier barrier has yet to pass some chain, and its checkpoint needs the same records
	case len(c.ahead) > 0 && c.ahead[0].Target != c.asyncTarget():
		// The replay queue begins with records for a later step. They have passed the asynchronous
		// step already, and must be processed and not parked.
		return false
	}
	return !time.Now().Before(c.final.parkAt) || isDown(&s.stats.Steps[c.steps[0]]) || c.awaitsRows()
}

func isDown(step *StepStats) bool {
	if step.Service == nil {
		return false
	}
	counts := step.Service.Counts()
	return counts.Unavailable != nil && time.Since(counts.Since) >= outagePatience
}

// park stops the asynchronous step of c, and moves its records and the replay queue to the final
// checkpoint. The step is not polled again, and later input goes to parkBatch.
//
// The results of those records are still missing, which three flags record. c.unsettled keeps the
// rows, tombstones and errors that need a settled barrier waiting (see doc.go). While settled is
// false, a finite job or a repair is not done. leavesResults tells the source clock that the
// barrier has not pushed all earlier results into Kafka (flushes.go).
func park(c *chain, subtask int) {
	c.parked, c.unsettled = true, true
	c.final.settled = false
	c.final.leavesResults = true

	overtakeTaken(c.final, c, subtask)
	c.ahead = nil
	c.aheadRecords.Store(0)
}

// parkBatch adds a batch from an input of a parked chain to the final checkpoint. The sources have
// stopped, so the contents of the channels limit these batches.
func parkBatch(c *chain, in *input, subtask int, b *record.Batch) {
	var own record.Batch // never reset, because the checkpoint keeps its records
	own.KeepAll(b.Records)
	c.final.overtake(Overtaken{in.edge, in.from, subtask, in.targets, own.Records})
}
