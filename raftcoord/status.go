package raftcoord

import (
	"context"
	"fmt"
	"time"

	"github.com/hashicorp/raft"
)

// Status is what `weir cluster status` shows, as this instance sees it.
type Status struct {
	Instance string `json:"instance"`
	Cluster  string `json:"cluster"`
	// Role is Leader, Follower, Candidate or Shutdown.
	Role string `json:"role"`
	// Leader is the instance that leads, empty where none is known.
	Leader string `json:"leader"`
	Term   uint64 `json:"term"`
	// Committed and Applied are indices of the log.
	Committed uint64   `json:"committed"`
	Applied   uint64   `json:"applied"`
	Servers   []Server `json:"servers"`
	// MaxVoters is the largest number of servers that may have a vote.
	MaxVoters int   `json:"max_voters"`
	State     State `json:"state"`
}

// Server is one member of the cluster.
type Server struct {
	Instance string `json:"instance"`
	// Incarnation is a random ID that the instance generates whenever it starts with an empty disk.
	Incarnation string `json:"incarnation"`
	Address     string `json:"address"`
	Voter       bool   `json:"voter"`
	// Lost is how long the server has been unresponsive. Only the leader knows, and other instances
	// report 0.
	Lost time.Duration `json:"lost"`
}

// Status returns the cluster as this instance sees it.
func (n *Node) Status() Status {
	leader, _ := n.Leader()
	self := n.self()
	s := Status{
		Instance: self.Instance, Cluster: self.Cluster, Role: n.raft.State().String(), Leader: leader,
		Term:      n.raft.CurrentTerm(),
		Committed: n.raft.CommitIndex(), Applied: n.raft.AppliedIndex(), State: n.State(),
		MaxVoters: n.opts.MaxVoters,
	}
	leads := n.raft.State() == raft.Leader
	for _, r := range n.servers() {
		server := Server{Instance: instanceOf(r.ID), Address: hostPortOf(r.Address), Voter: r.Suffrage == raft.Voter}
		server.Incarnation = string(r.ID[min(len(r.ID), len(server.Instance)+1):])
		if leads {
			server.Lost = n.contact.lostFor(r.ID)
		}
		s.Servers = append(s.Servers, server)
	}
	return s
}

// Remove permanently removes an instance from the cluster, which rejects it if it returns with the
// same disk. Only the leader can remove an instance. Asked to remove itself, it transfers
// leadership and returns ErrNotLeader, and the caller must ask the new leader.
func (n *Node) Remove(ctx context.Context, instance string) error {
	select {
	case n.admitting <- struct{}{}:
		defer func() { <-n.admitting }()
	case <-ctx.Done():
		return ErrBusy
	}
	if n.raft.State() != raft.Leader {
		return ErrNotLeader
	}
	if instance == n.self().Instance {
		if err := n.TransferLeadership(ctx); err != nil {
			return err
		}
		return fmt.Errorf("%w: it was the leader itself and has handed over", ErrNotLeader)
	}
	found := false
	for _, s := range n.servers() {
		if instanceOf(s.ID) == instance {
			found = true
			if err := n.request(ctx, func() raft.Future { return n.raft.RemoveServer(s.ID, 0, askTimeout) }); err != nil {
				return err
			}
		}
	}
	if !found {
		return fmt.Errorf("%w: instance %q is not in the cluster", errInvalid, instance)
	}
	return n.Apply(ctx, RemoveMember{instance})
}
