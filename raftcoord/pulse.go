package raftcoord

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/weirstream/weir/internal/base/sleep"
)

// beatsPerLease is the number of heartbeats that a follower gets within the leader's lease.
// The lease is how long a leader stays in office without contact to a majority.
const beatsPerLease = 4

// pulse delays the leader's heartbeats, so that each follower gets at most one in each period, and
// the delayed ones leave together when the next period begins. Raft alone sends five to ten in each
// heartbeat timeout, at random times. Waking up for them is a large part of the cost of an idle
// cluster.
type pulse struct {
	period time.Duration
	mu     struct {
		sync.Mutex
		// served are the followers that have had a heartbeat in the period that ends at tick.
		served map[raft.ServerID]bool
		tick   time.Time
	}
}

func newPulse(lease time.Duration) *pulse {
	p := &pulse{period: lease / beatsPerLease}
	p.mu.served = map[raft.ServerID]bool{}
	return p
}

// admit returns 0 for the first heartbeat of a follower in a period, and otherwise the rest of the period.
func (p *pulse) admit(id raft.ServerID, now time.Time) (wait time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !now.Before(p.mu.tick) {
		clear(p.mu.served)
		p.mu.tick = sleep.NextTick(now, p.period)
	}

	if p.mu.served[id] {
		return p.mu.tick.Sub(now)
	}
	p.mu.served[id] = true
	return 0
}

// await waits until a follower is due a heartbeat, or until the stream is closed.
func (p *pulse) await(id raft.ServerID, s *stream) {
	for {
		wait := p.admit(id, time.Now())
		if wait == 0 || !s.pause(wait) {
			return
		}
	}
}
