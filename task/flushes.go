package task

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/task/internal/sourceclock"
)

// A job may read a topic that it writes itself. The watermark of that topic may rise only once the
// results of earlier input have arrived in it; see relay.go in package sourceclock. This file tells
// the source clock which barrier has last pushed all such results into Kafka.

// A barrier leaves results behind if it overtakes records, or passes a step that has not finished
// its work on earlier records. Such a barrier is normally not reported to the source clock. But
// under steady load every unaligned barrier may overtake some record, and the watermark would never
// rise. So after maxUnflushed such barriers in a row, the next one is reported anyway.
const maxUnflushed = 10

// flushes finds the barriers that have pushed all earlier results of the subtask into Kafka.
type flushes struct {
	// passed is such a barrier, whose writes Kafka may not have acknowledged yet. written is the
	// last one whose writes are all acknowledged.
	passed, written record.CheckpointID
	// unflushed counts the barriers that have left results behind since passed was set.
	unflushed int
}

// note is called with each checkpoint whose barrier has passed all chains. That barrier becomes
// f.passed, if the writes of the previous f.passed are acknowledged. A barrier that has left
// results behind is skipped, but at most maxUnflushed of them in a row.
func (f *flushes) note(cp *checkpoint) {
	if (cp.leavesResults || cp.hasInFlight()) && f.unflushed < maxUnflushed {
		f.unflushed++
		return
	}

	// Keep the previous barrier until its writes are acknowledged. If passed moved on at every
	// barrier, slow acknowledgements might never catch up with it.
	if f.passed == f.written {
		f.passed, f.unflushed = cp.id, 0
	}
}

// relay advances the watermarks of the topics that the job writes itself.
func (w *watermarks) relay(s *Subtask) (moved bool) {
	if w.clock == nil || !w.clock.HasRelays() {
		return false
	}
	if s.reporter.written.Load() >= int64(w.flushes.passed) {
		w.flushes.written = w.flushes.passed
	}

	moved = w.clock.Relay(w.others, sourceclock.Barriers{Triggered: s.seen, Flushed: w.flushes.written})
	if w.clock.AwaitsBarrier() {
		// The coordinator skips checkpoints while the job is idle. Count as busy, so that the
		// barrier for which the watermark waits comes soon.
		s.activity.read(s.seen)
	}
	return moved
}
