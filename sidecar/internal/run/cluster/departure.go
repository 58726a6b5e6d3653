package cluster

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"
)

// A checkpoint needs a Raft majority, and instances that stop take their votes with them. Three
// rules let a whole cluster stop without losing its last checkpoint:
//
//  1. Every connected instance asks before it leaves. If the remaining voters would be no majority,
//     the coordinator drains the attempt before it releases a spare.
//  2. No attempt begins unless the voters that stay are a majority.
//  3. The coordinator tells the workers that an attempt is drained. They are settled from then until
//     the next attempt begins, and a settled instance needs no coordinator to stop.

// errStopping ends the wait for workers of a coordinator that has nothing to drain.
var errStopping = errors.New("shutdown was requested before the attempt began")

// stopsSettled reports whether a shutdown is requested and all records that this instance has
// processed are committed.
func (c *Node) stopsSettled() bool { return c.opts.Shutdown.Requested() && c.opts.Host.Settled() }

// gather returns the connected instances once the predicate enough is true for them, or after the
// duration wait. It gives up with errStopping once a shutdown is requested and all records that this
// instance has processed are committed.
func (c *Node) gather(ctx context.Context, wait time.Duration, enough func([]*remote) bool) ([]*remote, error) {
	all, err := c.registry.gather(ctx, wait, func(here []*remote) bool { return c.stopsSettled() || enough(here) })
	if err == nil && c.stopsSettled() {
		return nil, errStopping
	}
	return all, err
}

// gatherWorkers is gather with a second wait: until the voters that stay are a majority, and each
// instance has sent its first report on the services that it can reach. If the voters of such a
// majority have stopped, this instance loses its leadership during that wait. The wait has a limit,
// because a voter may take part in Raft without being connected to the coordinator as an instance.
// The limit leaves time to notice a silent instance (MemberTimeout), and for a leader without a
// majority to step down (Lease, Raft's leader lease).
func (c *Node) gatherWorkers(ctx context.Context, wait time.Duration, enough func([]*remote) bool) ([]*remote, error) {
	// From now until the attempt ends, releaseSpares lets a spare go only if a majority stays.
	c.needsMajority.Store(true)
	canBegin := func(here []*remote) bool {
		return c.majorityStays(here) && !slices.ContainsFunc(here, (*remote).awaitsReport)
	}
	all, err := c.gather(ctx, wait, enough)
	if err != nil || canBegin(all) {
		return all, err
	}
	return c.gather(ctx, c.settings.MemberTimeout+2*c.settings.Lease, canBegin)
}

// majorityStays reports whether a majority of the voters will keep running. It counts this
// instance, and the given connected instances that have not asked to leave.
func (c *Node) majorityStays(here []*remote) bool {
	voters, staying := 0, 0
	for _, s := range c.raft.Status().Servers {
		if !s.Voter {
			continue
		}
		voters++
		if s.Instance == c.port.Instance() ||
			slices.ContainsFunc(here, func(m *remote) bool { return m.id == s.Instance && !m.leaves() }) {
			staying++
		}
	}
	return staying > voters/2
}

// losesMajority reports whether the attempt must be drained before the leaving instances may go.
func (c *Node) losesMajority(here []*remote) bool {
	return slices.ContainsFunc(here, (*remote).leaves) && !c.majorityStays(here)
}

// releaseSpares lets instances without subtasks leave as soon as no attempt needs their votes. It
// runs until the returned function is called.
func (c *Node) releaseSpares() (stop func()) {
	done := make(chan struct{})
	var running sync.WaitGroup
	running.Go(func() {
		for {
			all, changed := c.registry.present()
			for _, m := range all {
				// Release a leaving instance that has no part in an attempt (m.present is nil),
				// unless an attempt needs its vote. m.leaves comes first, so that majorityStays
				// already counts m as leaving.
				if m.leaves() && m.present() == nil && (!c.needsMajority.Load() || c.majorityStays(all)) {
					m.releaseIfLeaving()
				}
			}
			select {
			case <-changed:
			case <-done:
				return
			}
		}
	})
	return func() {
		close(done)
		running.Wait()
		c.needsMajority.Store(false)
	}
}

// resign ends the term of a coordinator that stops. result is a gracefulStop or a failure. It
// first waits until each instance knows that the last attempt is drained (rule 3 above). If other
// instances stay, this one remains until one of them has taken over.
func (c *Node) resign(ctx context.Context, result error) {
	all, _ := c.registry.present()
	for _, m := range all {
		m.awaitConfirmation(ctx)
	}
	// If Raft elects this instance again, Node.lead finds the result here, and ends with it.
	c.resigned.Store(&result)
	all, _ = c.registry.present()
	if !slices.ContainsFunc(all, func(m *remote) bool { return !m.leaves() }) {
		c.end(result)
	}
}

// stopUnconnected ends an instance that stops while it neither leads nor has a connection to the
// leader. leader is the one that Raft reports, or "". lost is the leader whose connection has
// ended. It returns false if the leader may have changed, and must be called again then.
//
// A settled instance ends at once, unless it has resigned as the coordinator and must stay for the
// election of its successor. Otherwise the instance first waits to learn whether another one leads.
// The shutdown fails only if none does and the instance has uncommitted records.
func (c *Node) stopUnconnected(ctx context.Context, leader, lost string) bool {
	resigned, settled := c.resigned.Load() != nil, c.opts.Host.Settled()
	switch {
	case settled && !resigned:
		c.end(gracefulStop(endingSettled))
	case leader != "" && leader == lost:
		c.awaitLeaderChange(ctx, lost)
		return false
	// led waits for up to two election periods, and reports whether a leader has appeared.
	case leader == "" && c.led(ctx):
		return false
	case leader == "" && settled:
		c.end(gracefulStop(EndingDrained))
	case leader == "":
		c.end(c.undrained())
	case settled:
		c.end(gracefulStop(endingLeft))
	default:
		c.end(gracefulStop(endingUndrained))
	}
	return true
}
