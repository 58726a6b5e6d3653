package worker

import (
	"context"
	"time"

	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/observe"
)

// noticeCheckInterval is how often logNotices looks for new notices.
const noticeCheckInterval = time.Second

// logNotices logs the notices of the operators until ctx ends, and finally those that it has not
// logged yet. A notice counts records that were late or dropped, or that show a likely mistake; see
// jobstatus.Notice.
//
// With several instances, the text of a notice comes from the status of the whole job, because a
// record may be late on one instance while only another one knows the cause. The final lines use only
// the status of this instance.
func (dep *Deployment) logNotices(ctx context.Context) {
	log := observe.NewNoticeLog(dep.env.Settings.Logger, dep.plan, dep.subtaskStats())
	job := dep.operatorStatus
	if len(dep.deploy.Members) > 1 {
		job = dep.env.JobStatus
	}
	for sleep.ForTick(ctx, noticeCheckInterval) == nil {
		log.Observe(time.Now(), job)
	}
	log.Flush(time.Now(), dep.operatorStatus())
}

// operatorStatus returns the operators, the clocks and the notices of this instance.
func (dep *Deployment) operatorStatus() (s jobstatus.Status) {
	dep.fillOperators(&s, nil)
	return s
}
