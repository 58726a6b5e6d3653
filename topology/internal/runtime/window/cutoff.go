package window

import (
	"fmt"

	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
)

// If a source starts at 10:20, the hourly window from 10:00 lacks its first records. The cutoff of
// an operator holds the event times for which input is missing. A window with records that the
// source has skipped is not written, and any other window that may lack input is reported as
// partial.

// LastResult implements cutoff.Delayer. It returns the event time of the last result that a record
// of the time t can change. A session has no latest end, so it is assumed to have one further
// record.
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

// LastStart returns the latest start of a window that a record of the time t can change.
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
// incomplete. A window is refused if it reaches back to a record that the source has skipped. It
// counts as partial if it may reach back to other missing input, or beyond the end of a bounded
// run. s.longestWait stands in for the length of a window whose start is unknown; see until.go.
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
