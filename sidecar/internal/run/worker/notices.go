package worker

import (
	"context"
	"time"

	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/report/observe"
)

// noticeCheckInterval is how often the notices are checked for the log.
const noticeCheckInterval = time.Second

// logNotices logs the notices until ctx ends, and then those that are left.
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
