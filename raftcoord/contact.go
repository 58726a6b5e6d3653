package raftcoord

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// contact is what the leader hears of its followers: since when one does not answer.
type contact struct {
	mu struct {
		sync.Mutex
		since map[raft.ServerID]time.Time
	}
}

// note takes an observation of Raft's.
func (c *contact) note(data any) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch o := data.(type) {
	case raft.FailedHeartbeatObservation:
		if _, known := c.mu.since[o.PeerID]; !known {
			c.mu.since[o.PeerID] = time.Now()
		}
	case raft.ResumedHeartbeatObservation:
		delete(c.mu.since, o.PeerID)
	case raft.PeerObservation:
		if o.Removed {
			delete(c.mu.since, o.Peer.ID)
		}
	case raft.LeaderObservation: // what an earlier leadership heard is old
		c.mu.since = make(map[raft.ServerID]time.Time)
	}
}

// lostFor returns for how long a server has not answered.
func (c *contact) lostFor(id raft.ServerID) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	if since, lost := c.mu.since[id]; lost {
		return time.Since(since)
	}
	return 0
}

func newContact() *contact {
	c := &contact{}
	c.mu.since = make(map[raft.ServerID]time.Time)
	return c
}

// promiseTime is how long a promise holds. Whoever has gathered promises must use them within half of it.
const promiseTime = 5 * time.Second

// promises are the word of an instance without a cluster to take part in one forming at a time.
type promises struct {
	mu struct {
		sync.Mutex
		to    string
		until time.Time
	}
}

// give promises a server, unless another has the promise or this instance has a cluster already.
func (p *promises) give(server, cluster string, now time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if cluster != "" || p.mu.to != server && now.Before(p.mu.until) {
		return false
	}
	p.mu.to, p.mu.until = server, now.Add(promiseTime)
	return true
}
