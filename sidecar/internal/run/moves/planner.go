package moves

import (
	"math"
	"slices"
	"time"
)

// Planner plans the moves of one coordinator's term.
type Planner struct {
	// JoinAtOnce, Standbys and Timeout are cluster.join, cluster.standbys and cluster.preload_timeout.
	JoinAtOnce, Standbys bool
	Timeout              time.Duration

	// since is when the pending move began, or zero.
	since time.Time
	// stopping are the workers that want to stop, and heirs the instances that take their subtasks.
	stopping, heirs []string
	// released is the last instance that was allowed to stop.
	released string
	// admitted are the instances of a move that waits no longer.
	admitted []string
}

// Plan is what the instances should do now.
type Plan struct {
	// Preload has the subtasks whose files each instance keeps, ascending. Gains has those of them
	// for which a move waits.
	Preload, Gains map[string][]int
	// Release are the stopping instances that may begin their shutdown.
	Release []string
	// Rebalance is true if the attempt may end for a join or for another revision.
	Rebalance bool
}

// Plan returns the plan for a running attempt.
func (p *Planner) Plan(c Cluster, now time.Time) Plan {
	p.admitted = nil
	members := p.nextMembers(c)
	if len(members) == 0 { // nobody could preload
		return Plan{Release: c.ids(Instance.stops), Rebalance: len(p.stopping) == 0}
	}

	var plan Plan
	losesWorker := slices.ContainsFunc(c.Owners, func(id string) bool { return !slices.Contains(members, id) })
	if p.JoinAtOnce || losesWorker {
		plan.Gains = c.gains(members)
	}

	due := p.due(c, plan.Gains, now)
	if due {
		p.admitted = members
	}

	plan.Preload = p.preloads(c, plan.Gains)
	plan.Release = p.release(c, due)
	plan.Rebalance = due && len(p.stopping) == 0 // otherwise the leave restarts the job
	return plan
}

// nextMembers returns the instances among which the next attempt should divide the subtasks. An
// instance that joins while a worker stops waits for the move after that one. Its download would
// otherwise begin late in the worker's grace period.
func (p *Planner) nextMembers(c Cluster) []string {
	stopping := c.ids(func(in Instance) bool { return in.Stopping && c.works(in.ID) })
	heirs := c.ids(func(in Instance) bool { return in.stays() && slices.Contains(p.heirs, in.ID) })
	if len(stopping) == 0 || len(heirs) == 0 || !slices.Equal(stopping, p.stopping) {
		heirs = c.ids(Instance.stays)
	}

	p.stopping, p.heirs = stopping, heirs
	return heirs
}

// due reports whether a move is pending and need not wait any longer.
func (p *Planner) due(c Cluster, gains map[string][]int, now time.Time) bool {
	if len(gains) == 0 {
		p.since = time.Time{}
		return false
	}

	if p.since.IsZero() {
		p.since = now
	}
	return now.Sub(p.since) >= p.Timeout || c.lacking(gains, func(in Instance) []int { return in.Ready }) == 0
}

// preloads returns Plan.Preload. During a move, complete copies stay and no new standby begins.
func (p *Planner) preloads(c Cluster, gains map[string][]int) map[string][]int {
	var standbys map[string][]int
	if p.Standbys && len(gains) == 0 {
		standbys = c.standbys()
	}

	preloads := map[string][]int{}
	for _, in := range c.Instances {
		subtasks := standbys[in.ID]
		if len(gains) > 0 {
			subtasks = slices.Concat(gains[in.ID], in.Current)
		}

		for subtask, owner := range c.Owners {
			if owner != in.ID && slices.Contains(subtasks, subtask) {
				preloads[in.ID] = append(preloads[in.ID], subtask)
			}
		}
	}
	return preloads
}

// release returns the instance that may stop now. Instances that wait for the same move leave one
// after the other, so that Raft does not lose their votes at once.
func (p *Planner) release(c Cluster, due bool) []string {
	if slices.Contains(c.ids(Instance.stops), p.released) {
		return []string{p.released}
	}

	p.released = ""
	for _, id := range c.ids(Instance.stops) {
		if due || !c.works(id) {
			p.released = id
			return []string{id}
		}
	}
	return nil
}

// Workers returns the instances that get subtasks in a new attempt. An attempt may begin in the
// middle of a move, as after a crash. A joining instance then remains a spare, and a stopping one
// works on, if that saves downloads.
func (p *Planner) Workers(c Cluster) []string {
	prepared := func(in Instance) bool {
		return !p.JoinAtOnce || c.works(in.ID) || len(in.Current) > 0 || slices.Contains(p.admitted, in.ID)
	}

	var best []string
	fewest := math.MaxInt
	for _, members := range [][]string{
		c.ids(Instance.stays),
		c.ids(func(in Instance) bool { return in.stays() && prepared(in) }),
		c.ids(func(in Instance) bool { return in.Eligible && prepared(in) }),
	} {
		downloads := c.lacking(c.gains(members), func(in Instance) []int { return in.Current })
		if len(members) > 0 && downloads < fewest {
			best, fewest = members, downloads
		}
	}

	if p.admitted != nil {
		p.since = time.Time{}
	}

	given := c.assign(best)
	return slices.DeleteFunc(best, func(id string) bool { return len(given[id]) == 0 })
}
