package probe

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/sidecar/control"
	"github.com/weirstream/weir/topology"
)

const (
	// maxInterval is the longest pause between two probes of a target.
	maxInterval = time.Second
	// minRetryLimit is the least time after which a probe that hangs during an outage is repeated.
	minRetryLimit = 5 * time.Second
)

// Monitor probes targets and keeps the results. Any goroutine may use it.
type Monitor struct {
	timeout time.Duration
	logger  *slog.Logger
	// services are probed all the time. They include the disk.
	services []*target
	// notify is the argument of Start.
	notify  func()
	running sync.WaitGroup

	mu struct {
		sync.Mutex
		// onDemand has the targets of the last call of Demand.
		onDemand []*target
		// results is replaced and never modified. changed is closed and replaced with it.
		results []control.Probe
		changed chan struct{}
	}
}

// Failure is an outage as the status shows it.
type Failure struct {
	// Name is that of the topology.Service.
	Name string
	// Since is the time of the first failed probe. Err is the error of the last one.
	Since time.Time
	Err   error
}

// New returns a Monitor for which an outage is lasting after timeout. With a timeout of 0 it ignores
// the services.
func New(services []topology.Service, timeout time.Duration, logger *slog.Logger) *Monitor {
	m := &Monitor{timeout: timeout, logger: logger}
	m.mu.changed = make(chan struct{})
	if timeout == 0 {
		return m
	}

	for _, s := range services {
		t := &target{Target: Target{Kind: KindOf(s.Name), Name: s.Name, Probe: s.Probe}, call: s.Call}
		t.reset()
		m.services = append(m.services, t)
	}
	m.mu.results = m.collect()
	return m
}

// Start probes the services until stop is called, and calls changed after each change of Results. It
// returns after the first probes, or after maxInterval if a service is slow.
func (m *Monitor) Start(ctx context.Context, changed func()) (stop func()) {
	m.notify = changed
	ctx, cancel := context.WithCancel(ctx)
	probed := make(chan struct{}, len(m.services))
	for _, t := range m.services {
		m.running.Go(func() {
			m.watch(ctx, t, sync.OnceFunc(func() { probed <- struct{}{} }))
			m.update(func() { t.err = nil })
		})
	}

	patience, done := context.WithTimeout(ctx, maxInterval)
	defer done()
	for range m.services {
		select {
		case <-probed:
		case <-patience.Done():
		}
	}

	return func() {
		cancel()
		m.running.Wait()
	}
}

// Demand replaces the brokers and destinations by those in all. The Monitor probes the ones that
// wanted selects, and those that have not recovered from a failure. Start must precede Demand, and
// ctx must end before the caller stops the Monitor.
func (m *Monitor) Demand(ctx context.Context, all []Target, wanted func(Target) bool) {
	m.update(func() {
		known := map[string]*target{}
		for _, t := range m.mu.onDemand {
			known[t.Name] = t
		}

		m.mu.onDemand = nil
		for _, described := range all {
			t := known[described.Name]
			if t == nil {
				t = new(target)
			}
			delete(known, described.Name)
			t.Target = described
			m.mu.onDemand = append(m.mu.onDemand, t)
			m.setProbing(ctx, t, wanted(described) || t.troubled())
		}

		for _, removed := range known {
			m.setProbing(ctx, removed, false)
		}
	})
}

// setProbing starts or stops the probes of t. The caller holds the lock.
func (m *Monitor) setProbing(ctx context.Context, t *target, on bool) {
	switch {
	case on && t.stop == nil:
		t.reset()
		probing, stop := context.WithCancel(ctx)
		t.stop = stop
		m.running.Go(func() { m.watch(probing, t, func() {}) })
	case !on && t.stop != nil:
		t.stop()
		t.stop = nil
	}
}

// Results returns the result of each target that is being probed, and a channel that is closed when
// they change. The caller must not modify them.
func (m *Monitor) Results() ([]control.Probe, <-chan struct{}) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.mu.results, m.mu.changed
}

// Outages returns the services that failed their last probe, and the channel of Results.
func (m *Monitor) Outages() (outages []control.Outage, changed <-chan struct{}) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, t := range m.services {
		if r := t.result; r.Error != "" {
			outages = append(outages, control.Outage{Name: t.Name, Call: t.call, Error: r.Error, Lasting: r.Steady})
		}
	}
	return outages, m.mu.changed
}

// Failures returns the services whose last probe failed. It returns none while no probes run.
func (m *Monitor) Failures() (failures []Failure) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, t := range m.services {
		if t.err != nil {
			failures = append(failures, Failure{Name: t.Name, Since: t.since, Err: t.err})
		}
	}
	return failures
}

// watch probes t until ctx ends. It calls probed after each probe.
func (m *Monitor) watch(ctx context.Context, t *target, probed func()) {
	for {
		m.note(ctx, t, m.probe(ctx, t))
		probed()

		if sleep.For(ctx, min(m.timeout/4, maxInterval)) != nil {
			return
		}
	}
}

// note records the result of a probe, unless ctx has ended.
func (m *Monitor) note(ctx context.Context, t *target, err error) {
	m.update(func() {
		switch {
		case ctx.Err() != nil:
		case err == nil:
			t.noteSuccess(m.timeout)
		case t.noteFailure(err, m.timeout):
			m.warn(t)
		}
	})
}

// probe sends one probe to t and returns its result. A target that is down, other than the disk, is
// probed through retry. If any other probe hangs for half the timeout, the target stops counting as
// steadily reachable.
func (m *Monitor) probe(ctx context.Context, t *target) error {
	m.mu.Lock()
	send, kind, last := t.Probe, t.Kind, t.err
	m.mu.Unlock()
	if last != nil && kind != control.TargetDisk { // probes of the disk must not overlap
		return m.retry(ctx, send, func() { m.note(ctx, t, last) })
	}

	delayed := time.AfterFunc(m.timeout/2, func() { m.update(t.noteDelay) })
	defer delayed.Stop()
	return send(ctx)
}

// retry probes a target that is down. It does not cut that probe short, because the target may only
// be slow. While the probe hangs, retry calls stillDown and sends short probes beside it.
//
// Without the short probes, this instance could miss the end of an outage that all instances share.
// Another instance would then reach the target steadily while this one still reports it as down,
// and subtasks would move for no reason.
func (m *Monitor) retry(ctx context.Context, send func(context.Context) error, stillDown func()) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	result := make(chan error, 1)
	m.running.Go(func() {
		result <- send(ctx)
		cancel()
	})

	limit := max(m.timeout/2, minRetryLimit)
	for pause := limit; sleep.For(ctx, pause) == nil; pause = maxInterval {
		stillDown()
		short, done := context.WithTimeout(ctx, limit)
		err := send(short)
		done()
		if err == nil {
			return nil
		}
	}
	return <-result
}

// warn logs that an outage has become lasting.
func (m *Monitor) warn(t *target) {
	switch {
	case t.Kind == control.TargetDisk:
		m.logger.Warn("the disk stays full; subtasks move if another instance has space", "for", m.timeout, "error", t.err)
	case t.Kind == control.TargetService:
		m.logger.Warn("a service stays unreachable; subtasks move only if another instance reaches it",
			"operator", t.Name, "for", m.timeout, "error", t.err)
	case !t.Unused:
		m.logger.Warn(t.Name+" stays unreachable; subtasks move only if another instance reaches it",
			"for", m.timeout, "error", t.err)
	}
}

// update calls change under the lock, and publishes the results if they differ afterwards.
func (m *Monitor) update(change func()) {
	m.mu.Lock()
	change()
	results := m.collect()
	differ := !slices.Equal(results, m.mu.results)
	if differ {
		m.mu.results = results
		close(m.mu.changed)
		m.mu.changed = make(chan struct{})
	}
	m.mu.Unlock()

	if differ {
		m.notify()
	}
}

// collect returns the current results. The caller holds the lock.
func (m *Monitor) collect() (results []control.Probe) {
	for _, t := range m.services {
		results = append(results, t.result)
	}
	for _, t := range m.mu.onDemand {
		// Leave out the targets that are not being probed, and the problems of those that this
		// instance does not use.
		sound := t.result.Error == "" && !t.result.Probation
		if t.stop != nil && (sound || !t.Unused) {
			results = append(results, t.result)
		}
	}
	return results
}
