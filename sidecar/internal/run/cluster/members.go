package cluster

import (
	"slices"
	"time"

	"github.com/weirstream/weir/raftcoord"
	"github.com/weirstream/weir/record"
)

// This file holds the coordinator's decisions about participants, as pure functions.

// memberStatus describes an instance that is connected to the coordinator.
//   - taken is true if it is a worker of the current attempt.
//   - leaves is true if it wants to leave the job.
//   - other is true if it cannot take part: its pipeline differs from the coordinator's, it is on
//     the blocklist, or it cannot reach something that the job needs.
type memberStatus struct {
	id                   string
	taken, leaves, other bool
}

// expectedMembers returns the other instances that a coordinator waits for before an attempt.
// Instances that are not expected may still join.
//
// coordinated is the last attempt that this process coordinated. If that is the latest attempt, all
// live instances are already connected, so none is expected. Otherwise this coordinator is new. If
// it took part in the last attempt, it expects the other participants. If it did not, as at the
// start of a job, other live instances may be missing from that list too, so it expects all servers.
// It never expects the previous coordinator (state.Leader), which is presumed gone.
func expectedMembers(own string, coordinated record.Attempt, state raftcoord.State, servers []string) []string {
	var ids []string
	switch {
	case state.Attempt == coordinated:
		return nil
	case !tookPart(own, state):
		ids = slices.Clone(servers)
	default:
		// A worker that has left the cluster does not come back.
		ids = slices.DeleteFunc(slices.Clone(state.Participants),
			func(id string) bool { return !slices.Contains(servers, id) })
	}
	return slices.DeleteFunc(ids, func(id string) bool { return id == own || id == state.Leader })
}

// tookPart says whether an instance took part in the last attempt.
func tookPart(id string, state raftcoord.State) bool { return slices.Contains(state.Participants, id) }

// allConnected says whether every expected instance is in here, the list of connected ones.
func allConnected(expected []string, here []memberStatus) bool {
	return !slices.ContainsFunc(expected, func(id string) bool {
		return !slices.ContainsFunc(here, func(p memberStatus) bool { return p.id == id })
	})
}

// needsRebalance reports whether an attempt should end gracefully to change its workers: a worker
// wants to leave, or joinAtOnce is set and a new instance can take part.
func needsRebalance(here []memberStatus, joinAtOnce bool) bool {
	return slices.ContainsFunc(here, func(p memberStatus) bool {
		return p.leaves && p.taken || !p.leaves && !p.taken && !p.other && joinAtOnce
	})
}

// pickWorkers returns up to limit instances that can take part. Workers of the last attempt have
// priority, because they hold the state. The others remain spares.
func pickWorkers(here []memberStatus, state raftcoord.State, limit int) []string {
	var former, others []string
	for _, m := range here {
		switch {
		case m.other:
		case tookPart(m.id, state):
			former = append(former, m.id)
		default:
			others = append(others, m.id)
		}
	}
	all := append(former, others...)
	return all[:min(len(all), limit)]
}

// maxJoinDelays bounds the wait of the first of a series of joins, in multiples of the delay.
const maxJoinDelays = 4

// joinDeadline returns when one rebalance admits the instances that joined at the given times. That
// is delay after the last join, but at most maxJoinDelays times delay after the first.
func joinDeadline(joined []time.Time, delay time.Duration) time.Time {
	quiet := slices.MaxFunc(joined, time.Time.Compare).Add(delay)
	if latest := slices.MinFunc(joined, time.Time.Compare).Add(maxJoinDelays * delay); latest.Before(quiet) {
		return latest
	}
	return quiet
}
