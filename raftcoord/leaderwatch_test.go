package raftcoord

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/weirstream/weir/tests/virtual"
)

// longTimeouts sets the timeouts of a fleet.
func longTimeouts(o *Options) {
	o.Heartbeat, o.Election, o.Lease = 3*time.Second, 3*time.Second, 3*time.Second
}

// addSpares starts instances for which no vote is left, and waits until all know them.
func (p *pods) addSpares(count int) {
	p.add(count)
	p.eventually("all know the non-voters", func() bool {
		for _, in := range p.instances {
			if len(in.servers()) != len(p.instances) {
				return false
			}
		}
		return true
	})
}

func TestLongTimeoutsDoNotDelayASecondElection(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		p := newPods(t, 5, time.Hour, longTimeouts)
		leader, in := p.leader()
		// Fast failover is held up, as if its election had failed.
		for _, other := range p.instances {
			other.succeeding.Lock()
			defer other.succeeding.Unlock()
			other.refusedLeader.Store(&refusedLeader{in.self().server(), time.Now()})
		}
		began := time.Now()
		p.crash(leader)
		p.leader()
		if took := time.Since(began); took > 2*maxPace {
			t.Errorf("the cluster had no leader for %v", took)
		}
	})
}

func TestAVoterThatAloneMissesTheLeaderStartsNoElection(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		p := newPods(t, 3, time.Hour, longTimeouts)
		leader, in := p.leader()
		term, doubter := in.raft.CurrentTerm(), p.instances[p.other(leader)]
		doubter.refusedLeader.Store(&refusedLeader{in.self().server(), time.Now().Add(5 * time.Second)})
		p.eventually("the voter misses the leader", func() bool { return doubter.Status().Leader == "" })
		p.eventually("its heartbeats prove that the leader lives", func() bool { return doubter.Status().Leader != "" })
		if now := in.raft.CurrentTerm(); now != term {
			t.Errorf("term %d became %d", term, now)
		}
	})
}

// During a roll that raises the timeouts, some instances have the defaults.
func TestAPatientLeaderKeepsImpatientFollowers(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		p := newPods(t, 1, time.Hour, func(o *Options) {
			if o.Peer.Instance() == id(0) {
				longTimeouts(o)
			}
		})
		follower := p.instances[p.add(2)[0]]
		p.settled()
		for end := time.Now().Add(10 * time.Second); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
			if silent := time.Since(follower.raft.LastContact()); silent > maxPace*3/5 {
				t.Fatalf("the leader has been silent for %v", silent)
			}
		}
	})
}

// The group goes on listing the dead voters.
func TestEndedVotersAreReplacedWithoutTheGroup(t *testing.T) {
	for _, c := range []struct {
		killed     int
		withLeader bool
	}{{2, false}, {2, true}, {3, true}} {
		virtual.Subtest(t, fmt.Sprintf("%+v", c), func(t *testing.T) {
			p := newPods(t, 3, time.Hour, longTimeouts, func(o *Options) { o.MaxVoters = 3 })
			before := p.settled()
			p.addSpares(2)
			_, leader := p.leader()
			victims := leader.successors()
			if c.withLeader { // last, since the crash of a follower waits for its fast failover
				victims = slices.Insert(victims, c.killed-1, raft.Server{ID: leader.self().server()})
			}
			for _, s := range victims[:c.killed] {
				p.crash(instanceOf(s.ID))
			}

			began := time.Now()
			if after, took := p.settled(), time.Since(began); after == before || took > 4*maxPace {
				t.Errorf("cluster %s became %s after %v", before, after, took)
			}
		})
	}
}

func TestTheGroupTakesOverFromALostFounder(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		p := newPods(t, 3, time.Hour, longTimeouts)
		before := p.settled()
		leader, founder := p.leader()
		q := founder.question()
		q.Reform = true
		for _, s := range founder.otherServers() {
			if _, err := founder.ask(t.Context(), founder.addressOf(s), q); err != nil {
				t.Fatal(err)
			}
		}
		p.crash(leader)
		p.expire()
		if p.settled() == before {
			t.Error("the cluster has its old ID")
		}
	})
}

func TestEndedVotersWithoutReplacementsMayReturn(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		p := newPods(t, 3, time.Hour, longTimeouts)
		before, address := p.settled(), p.instances[id(0)].port.Addr()
		p.crash(id(0))
		p.crash(id(1))
		p.eventually("no leader", func() bool { return p.instances[id(2)].Status().Leader == "" })
		p.rounds(id(2))
		p.start(id(0), address)
		if _, in := p.leader(); in.cluster() != before {
			t.Errorf("cluster %s became %s", before, in.cluster())
		}
	})
}
