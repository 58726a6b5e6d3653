package raftcoord

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/weirstream/weir/internal/base/sleep"
)

const (
	// leaveEvery is the time between two requests of a server that leaves.
	leaveEvery = 10 * time.Millisecond
	// maxLeaveGrace bounds how long a server that becomes the leader while it is leaving waits before
	// it transfers the leadership. The previous leader may be leaving too, and needs that time to get
	// removed. Without the wait, the two would pass the leadership back and forth.
	maxLeaveGrace = time.Second
	// leaveTimeout bounds a departure. Servers that leave together are removed one at a time, and each
	// removal and each transfer of leadership waits for the disks.
	leaveTimeout = 10 * time.Second
)

// errLast means that no other server could continue the cluster.
var errLast = errors.New("this is the last server of the cluster")

// errNoSuccessor means that this server is the only voter, and that no non-voter is reachable that
// could be promoted and become the leader.
var errNoSuccessor = errors.New("no other server votes, and none answers")

// depart removes this server from its cluster, so that its vote no longer counts. A leader transfers
// leadership first. Discovery, the loop that keeps this server in a cluster (formation.go), must
// have ended, or it would try to join again.
//
// A server that gives up remains a voter, and may cost the others their majority. So depart keeps
// trying for leaveWithin, unless the cluster has had no leader for askTimeout or nobody can take over.
func (n *Node) depart(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, n.opts.leaveWithin())
	defer cancel()
	var leaderless timer
	// patience is how long a leader keeps its leadership before it transfers it. The first try does
	// not wait. Later ones do, for the reason given at maxLeaveGrace.
	for patience := time.Duration(0); ; patience = min(n.opts.pace()/2, maxLeaveGrace) {
		err := n.requestRemoval(ctx, patience)
		if err == nil {
			break
		}
		_, leader := n.Leader()
		final := errors.Is(err, errLast) || errors.Is(err, errNoSuccessor)
		if final || leaderless.exceeds(leader == "", askTimeout) || sleep.For(ctx, leaveEvery) != nil {
			return fmt.Errorf("leave the cluster: %w", err)
		}
	}
	n.log.Info("this instance has left the cluster")
	return nil
}

// leaveWithin returns how long a departure that begins now may take: until Options.LeaveBy, but at
// least long enough for one request and at most leaveTimeout.
func (o Options) leaveWithin() time.Duration {
	if o.LeaveBy != nil {
		if by := o.LeaveBy(); !by.IsZero() {
			return min(max(time.Until(by), askTimeout), leaveTimeout)
		}
	}
	return leaveTimeout
}

// requestRemoval makes one try to leave, and returns nil once this server is not in the cluster. A
// follower asks the leader to remove it. A leader waits for the duration patience, transfers the
// leadership, and returns an error, so that the next try asks its successor.
func (n *Node) requestRemoval(ctx context.Context, patience time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, patience+askTimeout)
	defer cancel()
	others := n.otherServers()
	_, member := n.membership()
	_, leader := n.Leader()
	switch {
	case len(others) == 0 && member:
		return errLast
	case n.raft.State() == raft.Leader && !slices.ContainsFunc(others, n.maySucceed):
		return errNoSuccessor
	case n.raft.State() == raft.Leader:
		_ = sleep.For(ctx, patience)
		// Called for the leader itself, Remove only transfers the leadership. It first waits for the
		// removals that others have asked for, so that it picks no successor that is about to leave.
		return n.Remove(ctx, n.self().Instance)
	case !member:
		// This server is not in its own copy of the configuration, but the leader may have added it
		// without having replicated that yet. So ask once. A failure does no harm, because the leader
		// removes a server that stays silent.
		_ = n.askRemoval(ctx, cmp.Or(leader, n.appliedAt))
		return nil
	case leader == "":
		leader = n.findLeader(ctx)
	}
	return n.askRemoval(ctx, leader)
}

// otherServers returns the newest configuration without this server.
func (n *Node) otherServers() []raft.Server {
	own := n.self().server()
	return slices.DeleteFunc(n.servers(), func(s raft.Server) bool { return s.ID == own })
}

// maySucceed reports whether a server could become the leader. A non-voter counts if it answers
// heartbeats, because a running non-voter keeps asking the leader to promote it to a voter.
func (n *Node) maySucceed(s raft.Server) bool {
	return s.Suffrage == raft.Voter || n.contact.lostFor(s.ID) < n.opts.Heartbeat
}

// findLeader asks the other members of the group for the leader's address, because a removed server
// gets no heartbeats. It returns "" if they know none.
func (n *Node) findLeader(ctx context.Context) string {
	r, _ := newRoster(n.opts.Group.View())
	own := n.cluster()
	replies, _ := n.askEach(ctx,
		r.addresses(func(l listing) bool { return l.Cluster == own && l.Address != n.opts.Peer.Addr() }), n.question())
	led, _ := oldestLed(replies)
	return led.Leader
}

func (n *Node) askRemoval(ctx context.Context, leader string) error {
	if leader == "" {
		return ErrNotLeader
	}
	q := n.question()
	q.Leave = true
	r, err := n.ask(ctx, leader, q)
	if err == nil && !r.Left {
		return ErrNotLeader
	}
	return err
}

// dismiss removes a server at its own request.
func (n *Node) dismiss(id raft.ServerID) error {
	return n.reconfigure(func(e electorate) ([]change, error) { return e.dismiss(id), nil })
}

// removeSilent removes the servers that have not answered for Options.LostAfter, whenever this
// server leads. It returns when ctx ends.
func (n *Node) removeSilent(ctx context.Context) {
	for sleep.For(ctx, n.opts.LostAfter/20) == nil {
		if n.raft.State() != raft.Leader {
			continue
		}
		if err := n.reconfigure(func(e electorate) ([]change, error) { return e.expired(), nil }); err != nil {
			n.log.Info("cannot remove a silent instance from the cluster yet", "error", err)
		}
	}
}

// reportSilent keeps the other voters informed of the silent servers, whenever this server leads.
// When all servers answer again, it sends one empty report, and then nothing until a server falls
// silent. It returns when ctx ends.
func (n *Node) reportSilent(ctx context.Context) {
	told := false // whether the voters hold a report of silent servers, from whichever leader
	for sleep.ForTick(ctx, min(n.opts.LostAfter/20, n.opts.Heartbeat)) == nil {
		silent := n.contact.report(n.otherServers())
		due := told || len(silent) > 0
		told = len(silent) > 0
		if !due || n.raft.State() != raft.Leader {
			continue
		}
		n.contact.hear(silent) // keep the report here too, in case this server is elected again
		var addresses []string
		for _, s := range n.successors() {
			if _, lost := silent[s.ID]; !lost {
				addresses = append(addresses, n.addressOf(s))
			}
		}
		_, _ = n.askEach(ctx, addresses, n.question()) // each question carries the report; the next one repeats it
	}
}

// silenceReport returns the report that a message to a peer carries, or nil.
func (n *Node) silenceReport() silence {
	if !n.opts.ephemeral() || n.raft.State() != raft.Leader {
		return nil
	}
	return n.contact.report(n.otherServers())
}

// dismiss returns the changes that remove a server. If the voters that remain would lack a quorum,
// the silent ones are removed first, while the leaving server's vote still counts.
func (e electorate) dismiss(id raft.ServerID) (changes []change) {
	rest := slices.DeleteFunc(slices.Clone(e.servers), func(s raft.Server) bool { return s.ID == id })
	if len(rest) == len(e.servers) {
		return nil
	}
	for _, s := range rest {
		if s.Suffrage == raft.Voter && e.lost(s.ID) > 0 {
			changes = append(changes, change{remove, s.ID, ""})
		}
	}
	// The silent voters are a minority of those that remain, so they can stay.
	if 2*len(changes) < voters(rest) {
		changes = nil
	}
	return append(changes, change{remove, id, ""})
}

// expired returns the changes that remove the servers that have been silent for too long.
func (e electorate) expired() (changes []change) {
	for _, s := range e.servers {
		if e.lost(s.ID) >= e.lostAfter {
			changes = append(changes, change{remove, s.ID, ""})
		}
	}
	return changes
}
