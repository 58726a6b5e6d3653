package deduplicate

import (
	"fmt"

	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/eventtime"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
)

// watchDelay reports r in a notice if it was compared at the time judgedAt, and that is a whole
// period (within) or more after its own time. The result may then be wrong: the keys of the
// record's own period may have expired, and records of different periods look like duplicates of
// each other.
func (h *handler) watchDelay(cause notice.Cause, r *record.Record, judgedAt int64) {
	if judgedAt-r.Timestamp < h.within {
		return
	}
	h.ctx.Notices.Miss(cause, r.Source, r.Timestamp, judgedAt)
	if !h.ctx.Notices.Count(cause) {
		return
	}
	h.ctx.Notices.Keep(cause, notice.Example{
		Source: r.Source, Partition: r.Partition, Offset: r.Offset,
		Text: fmt.Sprintf("the key %s has the time %s, and was compared at %s",
			r.Key, eventtime.Format(r.Timestamp), eventtime.Format(judgedAt)),
	})
}

// delayOf returns the value of passage.delay for r.
func (h *handler) delayOf(c *keyed.Call, r *record.Record) int64 {
	if !h.ctx.Timed || h.arrival || h.ctx.Immediate {
		return 0
	}
	return max(c.Time-r.Timestamp, 0)
}

// watchOrder reports r, whose passage is next, if it would have passed in place of the record of last
// but for its delay. A copy of that record has the same event time, and so is not reported.
func (h *handler) watchOrder(r *record.Record, last, next passage) {
	earlierBy := last.at - last.delay - r.Timestamp
	if next.delay > 0 && earlierBy > 0 && earlierBy < h.within {
		h.ctx.Notices.Miss(notice.Disorder, r.Source, r.Timestamp, next.at)
	}
}
