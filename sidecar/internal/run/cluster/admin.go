package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/raftcoord"
)

// This file serves the commands weir cluster status and weir cluster remove.

// Describe returns the Raft view of the cluster. The bool tells that the job has a cluster, and so
// is always true here.
func (c *Node) Describe() (admin.Cluster, bool) {
	s := c.status()
	doc := admin.Cluster{
		Job: c.opts.Settings.Job, Instance: s.Instance, Cluster: s.Cluster, Role: strings.ToLower(s.Role),
		Leader: s.Leader, Term: s.Term,
		LogCommitted: s.Committed, LogApplied: s.Applied,
		Attempt: int64(s.State.Attempt), Coordinator: s.State.Leader, Participants: s.State.Participants,
		Committed: int64(s.State.Committed),
	}
	for _, p := range s.State.Prepared {
		doc.Prepared = append(doc.Prepared, int64(p.Checkpoint))
	}
	leads := s.Leader == s.Instance
	for _, of := range s.Servers {
		server := admin.ClusterServer{
			Instance: of.Instance, Incarnation: of.Incarnation, Address: of.Address, Voter: of.Voter,
		}
		// Only the leader knows how long a server has been unresponsive.
		if lost := of.Lost.Seconds(); leads {
			server.LostSeconds = &lost
		}
		doc.Servers = append(doc.Servers, server)
	}
	return doc, true
}

// status returns this instance's view of the cluster. A candidate reports no leader. Raft may still
// name the previous one if its heartbeat arrived between a leadership transfer and the election.
func (c *Node) status() raftcoord.Status {
	s := c.raft.Status()
	if s.Role == "Candidate" { // see raftcoord.Status.Role
		s.Leader = ""
	}
	return s
}

// Remove removes an instance from the cluster permanently. Only the coordinator can do that. If the
// removed instance is running, it exits with a message.
func (c *Node) Remove(ctx context.Context, instance string) (admin.Removal, error) {
	select {
	case c.removing <- struct{}{}: // one removal at a time, so that the quorum check holds
		defer func() { <-c.removing }()
	case <-ctx.Done():
		return admin.Removal{}, admin.NewChangeError(admin.NotReady, "another instance is being removed: try again")
	}
	now := c.status()
	if now.Leader != c.port.Instance() {
		return admin.Removal{}, c.notCoordinator(instance)
	}
	if _, err := without(now.Servers, instance); err != nil {
		return admin.Removal{}, err
	}
	if err := c.raft.Remove(ctx, instance); err != nil {
		return admin.Removal{}, c.notRemoved(instance, err)
	}
	c.log().Warn("an instance was permanently removed from the cluster on request", "instance", instance)
	left := c.raft.Status().Servers
	return removal(instance, left), nil
}

// notRemoved returns the error for a failed removal.
func (c *Node) notRemoved(instance string, err error) error {
	switch {
	case errors.Is(err, raftcoord.ErrBusy):
		return admin.NewChangeError(admin.NotReady, "%v", err)
	// A leader that is asked to remove itself only transfers the leadership. Wait for the new leader,
	// so that the error can tell the user where to repeat the command.
	case instance == c.port.Instance() && errors.Is(err, raftcoord.ErrNotLeader):
		c.awaitSuccessor()
		return c.notCoordinator(instance)
	case errors.Is(err, raftcoord.ErrNotLeader):
		return c.notCoordinator(instance)
	}
	return fmt.Errorf("removing instance %s: %w; weir cluster status shows whether it is still a member", instance, err)
}

// notCoordinator returns an error that names the coordinator, if there is one.
func (c *Node) notCoordinator(instance string) error {
	_, address := c.raft.Leader()
	switch leader := c.status().Leader; leader {
	case "", c.port.Instance():
		return admin.NewChangeError(admin.NotCoordinator,
			"no instance coordinates the job now: wait until a majority of the voters is reachable, or, if they are "+
				"lost permanently, see weir cluster recover --help")
	default:
		return admin.NewChangeError(admin.NotCoordinator,
			"instance %s, at %s, coordinates the job, not this one, %s: run weir cluster remove %s on its machine",
			leader, address, c.port.Instance(), instance)
	}
}

// without returns the servers that remain after removing instance. It fails if they would lack a
// quorum, which only a manual recovery could fix.
func without(servers []raftcoord.Server, instance string) ([]raftcoord.Server, error) {
	left := slices.DeleteFunc(slices.Clone(servers), func(s raftcoord.Server) bool { return s.Instance == instance })
	after := removal(instance, left)
	switch {
	case len(left) == len(servers):
		return nil, admin.NewChangeError(admin.NotMember, "the cluster has no instance %s, only %s",
			instance, strings.Join(instances(servers), ", "))
	case after.Voters == 0:
		return nil, admin.NewChangeError(admin.NoQuorum,
			"instance %s is the only voter: without it there is no cluster. To end the job, stop it", instance)
	case after.Answering < after.Quorum:
		silent := slices.MaxFunc(left, func(a, b raftcoord.Server) int { return cmp.Compare(silence(a), silence(b)) })
		return nil, admin.NewChangeError(admin.NoQuorum, "without %s there would be %d voters with a quorum of %d, "+
			"and only %d reachable: %s has not responded for %v. "+
			"Bring that instance back, or remove it first",
			instance, after.Voters, after.Quorum, after.Answering, silent.Instance,
			duration.Format(silent.Lost.Round(time.Second)))
	}
	return left, nil
}

// silence returns how long a voter has not answered. It returns 0 for a server without a vote.
func silence(s raftcoord.Server) time.Duration {
	if !s.Voter {
		return 0
	}
	return s.Lost
}

// removal describes the quorum of the servers that are left after instance is removed.
func removal(instance string, left []raftcoord.Server) admin.Removal {
	r := admin.Removal{Instance: instance}
	for _, s := range left {
		if s.Voter {
			r.Voters++
		}
		if s.Voter && s.Lost == 0 {
			r.Answering++
		}
	}
	r.Quorum = admin.Majority(r.Voters)
	return r
}

// instances returns the sorted names of the servers' instances, each once.
func instances(servers []raftcoord.Server) (names []string) {
	for _, s := range servers {
		names = append(names, s.Instance)
	}
	return slices.Compact(slices.Sorted(slices.Values(names)))
}
