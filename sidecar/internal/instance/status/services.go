package status

import (
	"errors"
	"log/slog"
	"time"

	"github.com/weirstream/weir/internal/remote/service"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/task"
	"github.com/weirstream/weir/topology"
)

// FillServices adds to s the counts of the calls to external services that the operators of the
// given subtasks have made.
func FillServices(s *jobstatus.Status, plan *topology.Plan, subtasks []*task.Stats) {
	for _, stats := range subtasks {
		for i := range stats.Steps {
			if calls := stats.Steps[i].Service; calls != nil {
				AddService(s, plan.Steps[i].Name, calls)
			}
			// A Go function appears as a service once it has asked for a retry.
			if retries := stats.Steps[i].Retries; retries != nil && retries.Counts().Retries > 0 {
				AddService(s, plan.Steps[i].Name, retries)
			}
		}
	}
}

// AddService adds to s the calls of an operator, or of a sink that delivers its records to a
// destination outside Kafka. s.Instance must be set.
func AddService(s *jobstatus.Status, name string, stats *service.Stats) {
	addCounts(s, name, stats.Counts())
}

// AddOutage adds to s an outage that a probe has found. Probes are the checks with which an
// instance tests whether it reaches a service. An error that has no kind counts as temporary
// (service.NotNow). s.Instance must be set.
func AddOutage(s *jobstatus.Status, name string, since time.Time, err error) {
	cause, ok := errors.AsType[*service.Error](err)
	if !ok {
		cause = &service.Error{Kind: service.NotNow, Cause: err}
	}
	addCounts(s, name, service.Counts{Unavailable: cause, Since: since})
}

// addCounts converts the counters of the service behind an operator or a sink into their form in
// the status, and adds them to s. If the service is unavailable, it also adds an outage under the
// name of this instance.
func addCounts(s *jobstatus.Status, name string, c service.Counts) {
	kinds := [...]jobstatus.CallFailure{
		service.NotNow: jobstatus.CallNotNow, service.Misconfigured: jobstatus.CallMisconfigured,
		service.Failed: jobstatus.CallFailed,
	}
	part := jobstatus.Service{
		Operator: name, Calls: c.Calls, Events: c.Events, Retries: c.Retries, Failures: map[jobstatus.CallFailure]int64{},
		Batches: jobstatus.BatchSizes{Bounds: service.BatchBounds[:], Counts: c.Batches[:]},
		Latency: jobstatus.Histogram{
			BoundsSeconds: service.LatencyBounds[:], Counts: c.Latencies[:], SumSeconds: c.Waited.Seconds(),
			MaxSeconds: c.Slowest.Seconds(),
		},
	}
	for kind, n := range c.Failures {
		part.Failures[kinds[kind]] = n
	}
	if cause := c.Unavailable; cause != nil {
		part.Outages = []jobstatus.Outage{
			{Instance: s.Instance, Seconds: time.Since(c.Since).Seconds(), Kind: kinds[cause.Kind], Error: s.Describe(cause)},
		}
	}
	s.AddService(part)
}

// outageLogInterval is the least time between two warnings about one service.
const outageLogInterval = 30 * time.Second

// OutageLog logs when a service becomes unavailable and available again. One goroutine uses it.
type OutageLog struct {
	logger *slog.Logger
	// warned has the time of the last warning about each service.
	warned map[string]time.Time
	// began has the start of each outage that was logged and has not ended.
	began map[string]time.Time
}

// NewOutageLog returns an OutageLog that knows of no outage.
func NewOutageLog(logger *slog.Logger) *OutageLog {
	return &OutageLog{logger: logger, warned: map[string]time.Time{}, began: map[string]time.Time{}}
}

// Observe logs the outages among the services of this instance, each at most once per
// outageLogInterval. It also logs the end of each outage that it has logged. now is the current
// time.
func (l *OutageLog) Observe(services []jobstatus.Service, now time.Time) {
	for _, s := range services {
		began, logged := l.began[s.Operator]
		switch {
		case len(s.Outages) == 0 && logged:
			delete(l.began, s.Operator)
			l.logger.Info("the service is available again", "operator", s.Operator, "after", now.Sub(began).Round(time.Second))
		case len(s.Outages) > 0 && now.Sub(l.warned[s.Operator]) >= outageLogInterval:
			l.warn(s.Operator, s.Outages[0], now)
		}
	}
}

func (l *OutageLog) warn(operator string, o jobstatus.Outage, now time.Time) {
	lasted := time.Duration(o.Seconds * float64(time.Second))
	l.warned[operator], l.began[operator] = now, now.Add(-lasted)
	message := "the service is unavailable; Weir keeps trying"
	if o.Kind == jobstatus.CallMisconfigured {
		message = "the service is unavailable because of a configuration problem; Weir keeps trying"
	}
	l.logger.Warn(message, "operator", operator, "for", lasted.Round(time.Second), "error", o.Error)
}
