package jobstatus

import (
	"fmt"
	"time"
)

// firstResultGrace is how long an operator may have input and no result before it gets a hint. It
// exceeds the default of time.idle, so that a quiet topic is recognized as such.
const firstResultGrace = 15 * time.Second

// SilenceDetector finds the operators that have input, and hold all their results for the watermark. Such
// a job is healthy, but looks broken to someone who waits for its first row.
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

// Observe takes a completed status. It returns a hint once for each such operator and WaitReason.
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
		found := silence{StepName(s, o.Operator), o.Wait.Reason}
		if s.Time.Sub(d.since[o.Operator]) >= firstResultGrace && !d.told[found] {
			d.told[found] = true
			hints = append(hints, fmt.Sprintf("%s has input, but no result yet. %s", found.subject, o.Wait.Text))
		}
	}
	return hints
}
