package cluster

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/raftcoord"
	"github.com/weirstream/weir/record"
)

// The job runs the pipeline of its coordinator, so a leader with another pipeline must not
// coordinate while a worker of the last attempt still has the job's pipeline. The Raft log names
// those workers, but not their pipeline, and a worker may have been restarted with another file.
// Only a process that ran the attempt itself knows that it has the job's pipeline. Every other
// leader offers the leadership to the workers whose pipeline differs from its own.

var errTransfer = errors.New("this instance has a different pipeline than a worker of the last attempt; transferring leadership")

// transferIfExcluded returns a *raftcoord.HandOverError if another instance should coordinate. It
// returns nil only after the workers of the last attempt have connected, or cluster.wait has passed.
func (c *Node) transferIfExcluded(ctx context.Context) error {
	c.waited = 0
	state := c.raft.State()
	if c.ranLastAttempt(state) {
		return nil
	}
	c.transfers.resetAfterCommit(state.Committed)
	expected, began := c.expected(), time.Now()
	if len(expected) > 0 {
		c.opts.Status.SetState(admin.Recovering, "waiting for other instances")
	}
	all, err := c.gather(ctx, c.settings.Wait, func(all []*remote) bool {
		here := memberStatuses(all, nil)
		if next := c.transfers.next(state, here); next != "" && c.transfers.to[next] == 0 {
			return true
		}
		return allConnected(expected, here) && (!c.reaches(state.Leader) || allConnected([]string{state.Leader}, here))
	})
	if err != nil {
		return err
	}
	c.waited = time.Since(began)
	next := c.transfers.next(state, memberStatuses(all, nil))
	if next == "" || !c.transfers.add(next, len(c.raft.Status().Servers)) {
		return nil
	}
	return &raftcoord.HandOverError{To: next, Cause: errTransfer}
}

// ranLastAttempt reports whether this process, and not an earlier one with its ID, was a worker of
// the last attempt. A process that has run any attempt was alive when the last one began.
func (c *Node) ranLastAttempt(state raftcoord.State) bool {
	return tookPart(c.port.Instance(), state) && (c.coordinated > 0 || c.follower.current() != nil)
}

// reaches reports whether instance is another server that has not failed this leader's heartbeats.
func (c *Node) reaches(instance string) bool {
	return instance != c.port.Instance() && slices.ContainsFunc(c.raft.Status().Servers, func(s raftcoord.Server) bool {
		return s.Instance == instance && s.Lost == 0
	})
}

// transfers counts the leadership transfers to instances with another pipeline.
type transfers struct {
	// since is the last committed checkpoint when the count began.
	since record.CheckpointID
	to    map[string]int
	total int
}

// resetAfterCommit starts a new count if the job has made progress.
func (t *transfers) resetAfterCommit(committed record.CheckpointID) {
	if t.to == nil || t.since != committed {
		*t = transfers{since: committed, to: map[string]int{}}
	}
}

// next returns the connected worker of the last attempt that has another pipeline and has had the
// fewest transfers, or "" if there is none.
func (t *transfers) next(state raftcoord.State, here []memberStatus) string {
	workers := slices.DeleteFunc(slices.Clone(here), func(m memberStatus) bool { return !m.other || m.leaves || !tookPart(m.id, state) })
	if len(workers) == 0 {
		return ""
	}
	return slices.MinFunc(workers, func(a, b memberStatus) int { return cmp.Compare(t.to[a.id], t.to[b.id]) }).id
}

// add counts a transfer and reports whether it is allowed. Each instance gets one. Further ones end
// at limit, so that the job runs even if no instance keeps the leadership.
func (t *transfers) add(to string, limit int) bool {
	if t.to[to] > 0 && t.total >= limit {
		return false
	}
	t.to[to]++
	t.total++
	return true
}
