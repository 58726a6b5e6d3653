package worker

import (
	"context"
	"time"

	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/report/observe"
)

// noticeCheckInterval is how often logNotices looks for new notices.
const noticeCheckInterval = time.Second

// logNotices logs the notices of the operators until ctx ends, and then those that are left. A
// notice counts records that were late or dropped, or that show a likely mistake; see
// jobstatus.Notice. With several instances, it uses the status of the whole job while it runs.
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
