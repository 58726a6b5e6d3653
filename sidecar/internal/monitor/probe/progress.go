package probe

import (
	"slices"
	"sync"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/sidecar/control"
)

const (
	// lateSeconds is how late a commit or a delivery may be without counting as a stall.
	lateSeconds = 1
	// minStall is the shortest stall that counts. A status arrives each second.
	minStall = 2 * time.Second
)

// Progress tracks since when a job is stalled. All instances see the same statuses, so they begin to
// probe at the same time without a message. Between attempts there is no status, which counts as a
// stall. Any goroutine may use a Progress.
type Progress struct {
	mu sync.Mutex
	// worked is the time of the last status without any stall, and delivered that of the last one
	// without a stalled destination.
	worked, delivered time.Time
	// unreachable names the targets, such as brokers, that at least one instance cannot reach.
	unreachable []string
}

// NewProgress returns the Progress of a job that has just worked.
func NewProgress() *Progress { return &Progress{worked: time.Now(), delivered: time.Now()} }

// Observe takes the current status of the whole job. The job works if no delivery or source is
// stalled, no commit is late, and no call waits for a service.
func (p *Progress) Observe(job *jobstatus.Status) {
	p.mu.Lock()
	defer p.mu.Unlock()

	p.unreachable = nil
	for _, m := range job.Members {
		p.unreachable = append(p.unreachable, m.Unreachable...)
	}

	if !slices.ContainsFunc(job.Deliveries, destinationStalls) {
		p.delivered = time.Now()
	}
	if slices.ContainsFunc(job.Deliveries, deliveryStalls) {
		return
	}

	if !slices.ContainsFunc(job.Sources, sourceStalls) && !commitIsLate(job) && !job.WaitsForService() {
		p.worked = time.Now()
	}
}

// sourceStalls reports whether a source partition has an error or an overdue fetch. If a broker
// that serves only sources stops responding, commits go on, and the fetch fails only after
// kafka.request_timeout. Counting an overdue fetch lets the probes begin before that.
func sourceStalls(s jobstatus.SourcePartition) bool { return s.Error != "" || s.FetchOverdue }

// deliveryStalls reports whether a partition of a sink has an error, or has waited too long for a
// write. It ignores a refused record, which no other instance could deliver.
func deliveryStalls(d jobstatus.Delivery) bool {
	return d.Refused == "" && (d.Error != "" || d.WaitSeconds > lateSeconds)
}

// destinationStalls is deliveryStalls for a destination other than a service, such as a database.
func destinationStalls(d jobstatus.Delivery) bool { return d.Destination != "" && deliveryStalls(d) }

// commitIsLate reports whether the next commit is overdue by more than lateSeconds. Before the
// first commit, the time counts from the start of the attempt.
func commitIsLate(job *jobstatus.Status) bool {
	last := job.AttemptStarted
	if c := job.Checkpoints.Committed; c != nil {
		last = c.CurrentAt()
	}
	return time.Since(last).Seconds() > job.Checkpoints.IntervalSeconds+lateSeconds
}

// Stalled reports whether commits, a source, a call or a sink have been stalled for d.
func (p *Progress) Stalled(d time.Duration) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return time.Since(p.worked) >= max(d, minStall)
}

// NeedsProbes reports whether a broker or a destination should be probed now. A broker is probed
// during any stall, and a destination only while a destination stalls. Either is also probed while
// some instance cannot reach it, so that there are results to compare.
func (p *Progress) NeedsProbes(kind control.TargetKind, name string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()

	since := p.worked
	if kind == control.TargetDestination {
		since = p.delivered
	}
	return time.Since(since) >= minStall || slices.Contains(p.unreachable, name)
}
