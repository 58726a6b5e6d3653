package jobstatus

import (
	"fmt"
	"time"
)

// firstResultGrace is how long an operator may have input and no result before SilenceDetector
// reports it. It exceeds the default idle timeout (time.idle), so that the partitions of a quiet
// topic are idle by then, and the report can name the quiet topic as the cause.
const firstResultGrace = 15 * time.Second

// SilenceDetector finds the operators that have received input but have emitted no result, because
// they wait for the watermark. Such a job is healthy, but looks broken to someone who waits for its
// first row. So the detector produces a hint: a message that says what the operator waits for.
//
// The zero value is ready for one attempt. It is not safe for concurrent use.
type SilenceDetector struct {
	// since has the time at which each step was first seen with input.
	since map[string]time.Time
	// told has the hints that Observe has returned already.
	told map[silence]bool
}

type silence struct {
	subject string
	reason  WaitReason
}

// Observe takes a completed status, and returns hints about the operators that have had input but no
// result for firstResultGrace. It returns only one hint for each pair of operator and WaitReason.
func (d *SilenceDetector) Observe(s *Status) (hints []string) {
	if d.since == nil {
		d.since, d.told = map[string]time.Time{}, map[silence]bool{}
	}
	for _, o := range s.Operators {
		// A hint needs a known reason to wait, and an operator that has input but has never had a
		// result.
		if o.Wait == nil || o.Wait.Reason == WaitUnreported || o.RecordsOut > 0 || s.received(o) == 0 {
			continue
		}
		if d.since[o.Operator].IsZero() {
			d.since[o.Operator] = s.Time
		}
		found := silence{s.StepName(o.Operator), o.Wait.Reason}
		if s.Time.Sub(d.since[o.Operator]) >= firstResultGrace && !d.told[found] {
			d.told[found] = true
			hints = append(hints, fmt.Sprintf("%s has input, but no result yet. %s", found.subject, o.Wait.Text))
		}
	}
	return hints
}
