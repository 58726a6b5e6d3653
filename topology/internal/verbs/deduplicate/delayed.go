package deduplicate

import (
	"fmt"

	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/eventtime"
)

// watchDelay counts r under cause if r was judged by a time that is at least within after its own.
// The keys of the record's own period may have expired, and records of different periods look like
// duplicates of each other.
func (h *handler) watchDelay(cause notice.Cause, r *record.Record, judgedAt int64) {
	if judgedAt-r.Timestamp < h.within || !h.ctx.Notices.Count(cause) {
		return
	}
	h.ctx.Notices.Keep(cause, notice.Example{
		Source: r.Source, Partition: r.Partition, Offset: r.Offset,
		Text: fmt.Sprintf("the key %s has the time %s, and was compared at %s",
			r.Key, eventtime.Format(r.Timestamp), eventtime.Format(judgedAt)),
	})
}
