package window

import (
	"fmt"

	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
)

// If a source starts at 10:20, the hourly window from 10:00 lacks its first records. The cutoff of
// an operator (cutoff.Cutoff) has three event times that bound the missing input:
//
//   - Up to Skipped, records may lie before the start of the source. A window that could contain one
//     is not written, because an earlier run may have written it whole.
//   - Up to Missed, records may be missing for another reason, such as Kafka's retention.
//   - From Beyond on, records may lie after the end of a bounded run.
//
// In the last two cases the window is written, and is reported as partial.

// LastResult implements cutoff.Delayer. It returns the event time of the last result that a record
// of the time t can change. Further records can extend a session without limit. So for sessions the
// result is an estimate, which assumes that just one more record follows, a full gap after t.
func (o *Options) LastResult(t int64) int64 {
	if o.Sessions() {
		return t + 2*o.Gap
	}

	g, err := newGrid(o.Spec)
	if err != nil {
		return t // New reports the error
	}
	return g.end(g.windowsOf(t).last) - 1
}

// LastStart returns the latest start of a window that a record of the time t can change. A session
// that starts up to one gap after t would merge with that record.
func (o *Options) LastStart(t int64) int64 {
	g, err := newGrid(o.Spec)
	if err != nil || o.Sessions() { // New reports the error
		return t + o.Gap
	}
	return g.start(g.windowsOf(t).last)
}

// noteCut counts a record whose first window will be skipped. first is the earliest time of a record
// that could belong to that window.
func (s *store) noteCut(first int64) {
	if cut := s.ctx.Cutoff; cut != nil && first <= cut.Skipped {
		s.ctx.Notices.Add(notice.WindowCut, 1)
	}
}

// admit reports whether the row of a window may be written, and counts it if its input is
// incomplete. The top of this file has the rules.
//
// With the option until (until.go), the true start of a window is unknown, and start is only its last
// millisecond. The window is therefore skipped only if it lies wholly at or before Skipped. Otherwise
// its records are assumed to reach back by s.longestWait, and that estimate can only make it partial.
func (s *store) admit(c *keyed.Call, start, end int64) bool {
	cut := s.ctx.Cutoff
	if cut == nil {
		return true
	}

	first, last := start, end-1
	if s.gap > 0 { // a record at either of these times would have extended the session
		first, last = start-s.gap, end
	}

	if first <= cut.Skipped {
		s.report(notice.WindowSkipped, c, start, end)
		return false
	}
	if first-s.longestWait <= max(cut.Skipped, cut.Missed) || last >= cut.Beyond {
		s.report(notice.WindowPartial, c, start, end)
	}
	return true
}

func (s *store) report(cause notice.Cause, c *keyed.Call, start, end int64) {
	if s.ctx.Notices.Count(cause) {
		text := fmt.Sprintf("key %q, window %s", c.Key, describe(start, end))
		s.ctx.Notices.Keep(cause, notice.Example{Source: notice.NoSource, Text: text})
	}
}
