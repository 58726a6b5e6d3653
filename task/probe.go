package task

import (
	"slices"
	"sync/atomic"

	"github.com/weirstream/weir/exchange"
)

// Obstacle is what keeps a chain from taking records.
type Obstacle int32

// The obstacles. If several apply, the one that is furthest downstream counts.
const (
	NoObstacle Obstacle = iota
	// FullSink means that the brokers have not acknowledged enough of the earlier results.
	FullSink
	// FullChannel means that a later chain does not take records fast enough.
	FullChannel
	// StalledState means that keyed state waits for a checkpoint to store its changes.
	StalledState
	// PendingCalls means that the asynchronous step waits for replies, or a step for a retry.
	PendingCalls
)

// Activities are the results of Probe.Activity other than the index of a step.
const (
	// Sleeping means that the subtask has nothing that it can do.
	Sleeping = -2
	// Reading means that the subtask takes records from its sources.
	Reading = -1
)

// Probe shows what a subtask is doing, so that another goroutine can sample it. Sampling spares the
// subtask the cost of timing its own work. A subtask that has not started is Sleeping.
type Probe struct {
	// activity is the result of Activity minus Sleeping, so that its zero value means Sleeping.
	activity  atomic.Int32
	obstacles []atomic.Int32
	// obstructed is true while a chain has an obstacle. The subtask's goroutine owns it.
	obstructed bool
}

// Probe returns the probe of the subtask.
func (s *Subtask) Probe() *Probe { return &s.probe }

// Activity returns Sleeping, Reading, or the index of the step that was called last. Routing and
// writing the results of a step therefore count as its work.
func (p *Probe) Activity() int { return int(p.activity.Load()) + Sleeping }

// Obstacle returns the obstacle of a chain.
func (p *Probe) Obstacle(chain int) Obstacle { return Obstacle(p.obstacles[chain].Load()) }

func (p *Probe) enter(activity int) {
	if p != nil && p.Activity() != activity {
		p.activity.Store(int32(activity - Sleeping))
	}
}

// noteObstacles publishes the obstacle of each chain.
func (p *Probe) noteObstacles(s *Subtask) {
	p.obstructed = false
	for i, c := range s.chains {
		o := c.obstacle()
		// Chain 0 reads the sources, which can wait for further reasons. A later chain counts as
		// obstructed if the sources wait because its queue of calls to a service is full.
		if i == 0 && o == NoObstacle {
			o = sourceObstacle(s)
		} else if o == NoObstacle && s.intake.waitsFor(c) {
			o = PendingCalls
		}
		if p.Obstacle(i) != o {
			p.obstacles[i].Store(int32(o))
		}
		p.obstructed = p.obstructed || o != NoObstacle
	}
}

// obstacle returns what keeps c from taking records. Unlike chain.blocked, it never gives a passing
// barrier as the reason, but names what that barrier waits for.
func (c *chain) obstacle() Obstacle {
	switch {
	case c.sink != nil && c.sink.Full():
		return FullSink
	case slices.ContainsFunc(c.out, (*exchange.Channel).Full):
		return FullChannel
	case slices.ContainsFunc(c.states, State.Stalls) || slices.ContainsFunc(c.states, State.Full):
		return StalledState
	case c.asyncFull() || c.awaitsReplies() || c.paused > 0:
		return PendingCalls
	}
	return NoObstacle
}

// sourceObstacle covers the cases in which the sources wait although their own channels have room:
// a step waits for a retry, a later chain cannot take records, a state is at its dirty limit, an
// operator has yet to emit results that the watermark has released, or the queue of calls to a
// service is full. All are shown as FullChannel.
func sourceObstacle(s *Subtask) Obstacle {
	if s.paused > 0 || s.wouldQueue() || s.keyed.full() || s.time.behind() || s.intake.waitsFor(nil) {
		return FullChannel
	}
	return NoObstacle
}
