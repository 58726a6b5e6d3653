// Package probe checks whether an instance can reach the services of its pipeline. It works
// independently of subtasks, so it also covers an instance that has none.
package probe

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/weirstream/weir/internal/sleep"
	"github.com/weirstream/weir/sidecar/control"
	"github.com/weirstream/weir/topology"
)

// maxInterval is the longest pause between two probes of a service.
const maxInterval = time.Second

// Monitor probes services and keeps their outages. Any goroutine may use it.
type Monitor struct {
	services []topology.Service
	timeout  time.Duration
	logger   *slog.Logger
	mu       struct {
		sync.Mutex
		// outages has an element for each service, which is the zero value while it answers.
		outages []control.Outage
		// changed is closed and replaced when an outage begins, becomes lasting, or ends.
		changed chan struct{}
	}
}

// New returns a Monitor for which an outage is lasting after timeout. A timeout of 0 disables it.
func New(services []topology.Service, timeout time.Duration, logger *slog.Logger) *Monitor {
	m := &Monitor{timeout: timeout, logger: logger}
	if timeout > 0 {
		m.services = services
	}
	for _, s := range m.services {
		m.mu.outages = append(m.mu.outages, control.Outage{Name: s.Name, Call: s.Call, Error: "it has not answered yet"})
	}
	m.mu.changed = make(chan struct{})
	return m
}

// Start probes until stop is called, and calls changed after each change of Outages. It returns
// after the first probes, or after maxInterval if a service is slow.
func (m *Monitor) Start(ctx context.Context, changed func()) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	probed := make(chan struct{}, len(m.services))
	for i := range m.services {
		running.Go(func() { m.watch(ctx, i, changed, sync.OnceFunc(func() { probed <- struct{}{} })) })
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
		running.Wait()
	}
}

// Outages returns the services that failed their last probe, and a channel that is closed when the
// result changes.
func (m *Monitor) Outages() ([]control.Outage, <-chan struct{}) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(m.mu.outages), func(o control.Outage) bool { return o.Name == "" }), m.mu.changed
}

// watch probes service i until ctx ends. It calls probed after each probe.
func (m *Monitor) watch(ctx context.Context, i int, changed, probed func()) {
	s, answered := m.services[i], time.Now()
	for {
		var outage control.Outage
		switch err := s.Probe(ctx); {
		case ctx.Err() != nil:
			return
		case err != nil:
			outage = control.Outage{Name: s.Name, Call: s.Call, Error: err.Error(), Lasting: time.Since(answered) >= m.timeout}
		default:
			answered = time.Now()
		}
		if m.set(i, outage) {
			changed()
		}
		probed()
		if sleep.For(ctx, min(m.timeout/4, maxInterval)) != nil {
			return
		}
	}
}

// set stores the result of a probe, and reports whether it differs from the previous one.
func (m *Monitor) set(i int, now control.Outage) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	before := m.mu.outages[i]
	if now == before {
		return false
	}
	if now.Lasting && !before.Lasting {
		m.logger.Warn("a service stays unreachable; subtasks move only if another instance reaches it",
			"operator", now.Name, "for", m.timeout, "error", now.Error)
	}
	m.mu.outages[i] = now
	close(m.mu.changed)
	m.mu.changed = make(chan struct{})
	return true
}
