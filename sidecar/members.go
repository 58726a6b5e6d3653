package sidecar

import (
	"slices"

	"github.com/weirstream/weir/raftcoord"
	"github.com/weirstream/weir/record"
)

// Here is what a coordinator decides about who takes part. It depends on nothing but its arguments.

// presence is an instance that is connected to the coordinator. taken says that it takes part in the present attempt, leaves
// that it wants to leave the job, other that it has another pipeline than the coordinator, and so cannot take part.
type presence struct {
	id                   string
	taken, leaves, other bool
}

// expectedMembers are the other instances that a coordinator waits for before an attempt: all servers at the beginning of a
// job, later those that took part in the last attempt, but for its coordinator, which is gone. One that took no part itself expects all
// servers again, for it may not be the only one. Who is not expected is welcome all the same. coordinated is the last attempt that this process has coordinated: in further ones those that are connected are
// all there are.
func expectedMembers(own string, coordinated record.Attempt, state raftcoord.State, servers []string) []string {
	var ids []string
	switch {
	case state.Attempt == coordinated:
		return nil
	case !tookPart(own, state):
		ids = slices.Clone(servers)
	default:
		ids = slices.Clone(state.Participants)
	}
	return slices.DeleteFunc(ids, func(id string) bool { return id == own || id == state.Leader })
}

// tookPart says whether an instance took part in the last attempt.
func tookPart(id string, state raftcoord.State) bool { return slices.Contains(state.Participants, id) }

// yielding says whether a new coordinator that took no part in the last attempt should leave the job to one that did: the pipeline that
// the job runs with is that one's, and another than its own.
func yielding(own string, state raftcoord.State, here []presence) bool {
	return !tookPart(own, state) && slices.ContainsFunc(here, func(p presence) bool { return p.other && !p.leaves && tookPart(p.id, state) })
}

// allHere says whether all that are expected are connected.
func allHere(expected []string, here []presence) bool {
	return !slices.ContainsFunc(expected, func(id string) bool {
		return !slices.ContainsFunc(here, func(p presence) bool { return p.id == id })
	})
}

// restaffing says whether an attempt should end in order for the sake of other workers: one that takes part wants to leave, or
// there is a new one that can take part, and joinAtOnce.
func restaffing(here []presence, joinAtOnce bool) bool {
	return slices.ContainsFunc(here, func(p presence) bool {
		return p.leaves && p.taken || !p.leaves && !p.taken && !p.other && joinAtOnce
	})
}
