package load

import (
	"context"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/task"
	"github.com/weirstream/weir/topology"
)

const (
	// sampleInterval divides no usual checkpoint interval, so samples fall into all its phases.
	sampleInterval = 97 * time.Millisecond
	// A window is the current period and those before it, about five seconds in all.
	periodSamples, windowPeriods = 10, 5
	// leastSamples is the smallest denominator of a share. Without it, one busy sample just after
	// the start would show as a large share.
	leastSamples = 2 * periodSamples
)

// Probe is what a Meter reads of a task.Probe.
type Probe interface {
	Activity() int
	Obstacle(chain int) task.Obstacle
}

// Subtask is a subtask of this instance.
type Subtask struct {
	Index int
	Steps []task.StepStats
	Probe Probe
}

// Traffic counts the records that an instance has read, by source, and written, by topic.
type Traffic struct{ Read, Written map[string]int64 }

// Meter measures the load of the nodes in the subtasks of one instance. Any goroutine may call Fill.
type Meter struct {
	nodes    []node
	plan     *topology.Plan
	subtasks []Subtask
	traffic  func() Traffic

	mu      sync.Mutex // guards periods
	periods []*period
}

// period holds consecutive samples, and the counters at its start.
type period struct {
	start   time.Time
	counts  []counts
	samples int
	// tallies has an element for each subtask.
	tallies []tally
}

// counts are the records of one node.
type counts struct{ in, out, rejected, late int64 }

// NewMeter returns a meter whose window starts now.
func NewMeter(g *topology.Graph, plan *topology.Plan, subtasks []Subtask, traffic func() Traffic) *Meter {
	m := &Meter{nodes: nodesOf(Describe(g), plan), plan: plan, subtasks: subtasks, traffic: traffic}
	m.beginPeriod()
	return m
}

// Run takes samples until ctx ends.
func (m *Meter) Run(ctx context.Context) {
	for sleep.For(ctx, time.Duration(1+m.skipIfIdle())*sampleInterval) == nil {
		if m.sample() == periodSamples {
			m.beginPeriod()
		}
	}
}

// skipIfIdle saves wake-ups in an idle job. If the two periods before a new one had no record, no
// work and no obstacle, it counts all samples of the new period but the last as asleep, without
// taking them. It returns the number of skipped samples.
func (m *Meter) skipIfIdle() int {
	const idlePeriods = 2
	m.mu.Lock()
	defer m.mu.Unlock()
	last := len(m.periods) - 1
	current := m.periods[last]
	if last < idlePeriods || current.samples > 0 {
		return 0
	}
	for _, p := range m.periods[last-idlePeriods : last] {
		if !slices.Equal(p.counts, current.counts) || slices.ContainsFunc(p.tallies, isActive) {
			return 0
		}
	}
	current.samples = periodSamples - 1
	return current.samples
}

// sample adds a sample to the current period, and returns how many that period now has.
func (m *Meter) sample() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	p := m.periods[len(m.periods)-1]
	for i, s := range m.subtasks {
		p.tallies[i].sample(s.Probe)
	}
	p.samples++
	return p.samples
}

// beginPeriod starts a new period, and drops those that no longer belong to the window.
func (m *Meter) beginPeriod() {
	p := &period{start: time.Now(), counts: m.count()}
	for range m.subtasks {
		p.tallies = append(p.tallies, newTally(m.plan))
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.periods = append(m.periods[max(0, len(m.periods)-windowPeriods):], p)
}

// count reads the counters of each node.
func (m *Meter) count() []counts {
	traffic, all := m.traffic(), make([]counts, len(m.nodes))
	for i := range m.nodes {
		n, c := &m.nodes[i], &all[i]
		if n.Kind == jobstatus.SourceNode {
			c.in, c.out = traffic.Read[n.Name], traffic.Read[n.Name]
		} else if n.writes() {
			c.in, c.out = traffic.Written[n.Topic], traffic.Written[n.Topic]
		}
		for _, s := range m.subtasks {
			c.add(n, s.Steps)
		}
	}
	return all
}

// add adds the counters that one subtask has for the steps of n.
func (c *counts) add(n *node, steps []task.StepStats) {
	// Of two identical operators, the planner may run only one. The other has no steps.
	if n.Kind == jobstatus.OperatorNode && n.steps != nil {
		c.out += steps[n.out].RecordsOut.Load()
		if len(n.entrances) == 0 {
			c.in += steps[n.in].RecordsIn.Load()
		}
	}
	for _, i := range n.parsers {
		c.out = max(0, c.out-steps[i].Rejected.Load()-steps[i].Late.Load())
	}
	for _, i := range n.entrances {
		c.in += steps[i].RecordsIn.Load()
	}
	for _, i := range n.steps {
		c.rejected, c.late = c.rejected+steps[i].Rejected.Load(), c.late+steps[i].Late.Load()
	}
}

// window returns the sum of the samples of all periods, with the start time and the counters of the
// oldest period.
func (m *Meter) window() period {
	m.mu.Lock()
	defer m.mu.Unlock()
	sum := period{start: m.periods[0].start, counts: m.periods[0].counts}
	for range m.subtasks {
		sum.tallies = append(sum.tallies, newTally(m.plan))
	}
	for _, p := range m.periods {
		sum.samples += p.samples
		for i := range p.tallies {
			sum.tallies[i].add(p.tallies[i])
		}
	}
	return sum
}

// Fill adds the load of each node to s, and sets Busy in its subtasks.
func (m *Meter) Fill(s *jobstatus.Status) {
	w := m.window()
	seconds := max(time.Since(w.start).Seconds(), sampleInterval.Seconds())
	// Rates and shares are rounded to two decimal places. The output of a source can fall, because a
	// record counts from when it is read until it is rejected.
	rate := func(records int64) float64 { return math.Round(float64(max(records, 0))/seconds*100) / 100 }
	share := func(samples int) float64 {
		return math.Round(float64(samples)/float64(max(w.samples, leastSamples))*100) / 100
	}
	for i, c := range m.count() {
		n := &m.nodes[i]
		s.AddLoad(jobstatus.Load{
			Node: n.ID, RecordsIn: c.in, RecordsOut: c.out, Rejected: c.rejected, Late: c.late,
			InPerSecond: rate(c.in - w.counts[i].in), OutPerSecond: rate(c.out - w.counts[i].out),
		})
		for _, t := range w.tallies {
			s.AddLoad(t.load(n, share))
		}
	}
	for i, subtask := range m.subtasks {
		if at := slices.IndexFunc(s.Subtasks, func(t jobstatus.Subtask) bool { return t.Subtask == subtask.Index }); at >= 0 {
			s.Subtasks[at].Busy = share(w.tallies[i].busy())
		}
	}
}
