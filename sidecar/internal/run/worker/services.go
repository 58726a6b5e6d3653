package worker

import (
	"context"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/sidecar/internal/instance/status"
)

// This file reports on the external services that operators call, in the status and in the log.

// outageCheckInterval is how often the services are checked for the log.
const outageCheckInterval = time.Second

// fillServices adds the counters of the operators' calls to the status. It omits the calls of sinks
// with "deliver:", which are reported and logged by their deliveries.
func (dep *Deployment) fillServices(to *jobstatus.Status) {
	status.FillServices(to, dep.plan, dep.subtaskStats())
}

// logOutages logs the outages of services until ctx ends. It returns at once if there is no service.
func (dep *Deployment) logOutages(ctx context.Context) {
	log := status.NewOutageLog(dep.env.Settings.Logger)
	tick := time.NewTicker(outageCheckInterval)
	defer tick.Stop()
	for {
		var s jobstatus.Status
		dep.fillServices(&s)
		if len(s.Services) == 0 {
			return
		}
		log.Observe(s.Services, time.Now())
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}
