package raftcoord

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/weirstream/weir/internal/remote/peer"
)

// question is a discovery or join request. An instance sends it to its peers until it is in a
// cluster, and to the leader while it is a non-voter. A peer refuses a field that it does not know.
type question struct {
	Server  string `json:"server"`
	Address string `json:"address"`
	// Cluster is the cluster in which the sender participates, or "". Fresh is true if the sender
	// has never been a member of one.
	Cluster string `json:"cluster"`
	Fresh   bool   `json:"fresh"`
	// Applied is the index of the last command that the asker has applied.
	Applied uint64 `json:"applied"`
	// Join asks the leader to add the sender. Form is sent by an instance that wants to bootstrap a
	// new cluster: it asks the receiver to promise that it takes part in no other bootstrap for
	// promiseTime.
	Join bool `json:"join"`
	Form bool `json:"form"`
	// Leave asks the leader to remove the asker. Only ephemeral instances send it.
	Leave bool `json:"leave,omitempty"`
	// Stopping announces that the asker stops gracefully.
	Stopping bool `json:"stopping,omitempty"`
	// Reform tells the receiver to give up Cluster for the one that the asker is about to form.
	Reform bool `json:"reform,omitempty"`
	// Silent tells for how long each unresponsive server has not answered the leader. Only the
	// leader of an ephemeral cluster sends it.
	Silent silence `json:"silent,omitzero"`
}

// reply answers a question.
type reply struct {
	Server  string `json:"server"`
	Address string `json:"address"`
	// Cluster is the one that the answerer takes part in, empty where none yet.
	Cluster string `json:"cluster"`
	// Leader is the host and port of the leader, empty where the answerer knows none.
	Leader string `json:"leader"`
	// Promised is the answer to Form, Joined the answer to Join: the asker is in the cluster.
	Promised bool `json:"promised"`
	Joined   bool `json:"joined"`
	// Left is the answer to Leave: the asker is not in the cluster.
	Left bool `json:"left,omitempty"`
	// Refused is the reason why the sender is permanently rejected, or "".
	Refused string `json:"refused"`
	// Silent is the same report as question.Silent, for the case that the answerer is the leader.
	Silent silence `json:"silent,omitzero"`
}

// caughtUp is the largest lag, in log entries, at which a non-voter may be promoted.
const caughtUp = 64

// ask puts a question to the instance at an address.
func (n *Node) ask(ctx context.Context, hostPort string, q question) (reply, error) {
	conn, err := n.opts.Peer.Dial(ctx, hostPort, peer.KindJoin, 0)
	if err != nil {
		return reply{}, err
	}
	defer conn.Close()
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	defer stop()
	if err := conn.SetDeadline(time.Now().Add(askTimeout)); err != nil {
		return reply{}, err
	}
	n.stream.meet(conn.Peer())
	q.Silent = n.silenceReport()
	if err := writeMessage(conn, q); err != nil {
		return reply{}, fmt.Errorf("peer %s: %w", hostPort, err)
	}
	var r reply
	if err := readMessage(conn, &r); err != nil {
		return reply{}, fmt.Errorf("peer %s: %w", hostPort, err)
	}
	if instanceOf(raft.ServerID(r.Server)) != conn.Peer().Instance {
		return reply{}, fmt.Errorf("peer %s: %w: instance %q speaks for server %q",
			hostPort, errInvalid, conn.Peer().Instance, r.Server)
	}
	n.addresses.hear(raft.ServerID(r.Server), conn.Peer().Address)
	n.contact.hear(r.Silent)
	return r, nil
}

// answer is the peer.Node's handler of questions.
func (n *Node) answer(conn *peer.Conn) {
	if err := conn.SetDeadline(time.Now().Add(askTimeout)); err != nil {
		return
	}
	var q question
	if err := readMessage(conn, &q); err != nil {
		n.log.Debug("cannot decode a peer's request", "from", conn.Peer().Instance, "error", err)
		if errors.Is(err, errInvalid) {
			conn.Refuse(peer.ReasonFrame, err)
		}
		return
	}
	if instanceOf(raft.ServerID(q.Server)) != conn.Peer().Instance {
		n.log.Warn("a peer claims the identity of another instance", "from", conn.Peer().Instance, "server", q.Server)
		return
	}
	n.addresses.hear(raft.ServerID(q.Server), conn.Peer().Address)
	n.contact.hear(q.Silent)
	n.stream.meet(conn.Peer())
	if q.Stopping {
		n.stops.note(raft.ServerID(q.Server), conn.Peer())
	}
	r := n.replyTo(q)
	r.Silent = n.silenceReport()
	if err := writeMessage(conn, r); err != nil {
		n.log.Debug("cannot respond to a peer's request", "from", conn.Peer().Instance, "error", err)
	}
	if q.Reform && n.opts.ephemeral() && n.bound() && q.Cluster == n.cluster() {
		n.fail(&reformError{nextCluster{Founder: conn.Peer().Address}})
	}
}

// replyTo returns this server's cluster and leader, and carries out the request in q: a promise, a
// removal or an admission. If this server has a leader, it refuses a sender that belongs to another
// cluster.
func (n *Node) replyTo(q question) reply {
	self := n.self()
	_, leader := n.Leader()
	r := reply{Server: string(self.server()), Address: n.opts.Peer.Addr(), Cluster: n.cluster(), Leader: leader}
	// A server without a leader rejects nobody, because it may itself be left over from an earlier
	// cluster.
	if leader != "" && r.Cluster != "" && q.Cluster != "" && q.Cluster != r.Cluster {
		r.Refused = fmt.Sprintf("instance %q belongs to another cluster of this job than instance %q, "+
			"perhaps one that was re-formed: clear the directory "+
			"of Raft of the one that is to join the other", instanceOf(raft.ServerID(q.Server)), self.Instance)
		return r
	}
	if q.Form {
		r.Promised = n.promises.give(q.Server, r.Cluster, time.Now())
	}
	if q.Leave {
		r.Left = n.dismiss(raft.ServerID(q.Server)) == nil
	}
	if q.Join {
		var refusal *RefusedError
		err := n.admit(q)
		if errors.As(err, &refusal) {
			r.Refused = refusal.Why
		} else if err != nil {
			n.log.Info("cannot add an instance to the cluster yet", "server", q.Server, "error", err)
		}
		r.Joined = err == nil
	}
	return r
}

// admit handles a request to join: it makes the changes of membership that electorate.admit decides
// on. It fails with ErrNotLeader unless this server is the leader.
func (n *Node) admit(q question) error {
	return n.reconfigure(func(e electorate) ([]change, error) {
		return e.admit(applicant{
			ID: raft.ServerID(q.Server), Address: serverAddress(raft.ServerID(q.Server), q.Address),
			Fresh: q.Fresh, CaughtUp: q.Applied+caughtUp >= n.raft.CommitIndex(),
		})
	})
}

// reconfigure makes the changes that decide returns, if this server is the leader. One call runs at
// a time.
func (n *Node) reconfigure(decide func(electorate) ([]change, error)) error {
	select {
	case n.admitting <- struct{}{}:
		defer func() { <-n.admitting }()
	case <-time.After(askTimeout):
		return ErrBusy
	}
	if n.raft.State() != raft.Leader {
		return ErrNotLeader
	}
	servers := n.servers()
	changes, err := decide(electorate{
		servers: servers, leader: n.self().server(), maxVoters: n.opts.MaxVoters,
		lost: n.contact.lostFor, lostAfter: n.opts.LostAfter, machines: n.stream.machines.ofMembers(servers, n.opts.Peer),
	})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), askTimeout)
	defer cancel()
	for _, c := range changes {
		if err := n.commitChange(ctx, c); err != nil {
			return err
		}
		n.log.Info("the cluster has changed", "server", c.id, "change", c.do)
	}
	return nil
}

// commitChange makes one change of the cluster and waits until it is committed.
func (n *Node) commitChange(ctx context.Context, c change) error {
	commit := func() error { return n.request(ctx, func() raft.Future { return n.change(c) }) }
	servers := n.servers()
	n.moves.keepOnly(servers)
	moved := func(s raft.Server) bool { return s.ID == c.id && s.Address != c.address }
	// Changing the address of an existing server triggers a data race in hashicorp/raft, which
	// n.moves prevents (see moveGate). All other changes are committed directly.
	if c.address == "" || !slices.ContainsFunc(servers, moved) {
		return commit()
	}
	// Raft accepts a change only when earlier ones are committed, and that may need responses from
	// the server whose address changes. So wait for those commits before n.moves holds them back.
	if err := n.request(ctx, func() raft.Future { return n.raft.Barrier(askTimeout) }); err != nil {
		return err
	}
	return n.moves.move(ctx, raft.Server{ID: c.id, Address: c.address}, commit)
}

// change begins a change of the cluster.
func (n *Node) change(c change) raft.Future {
	switch c.do {
	case remove:
		return n.raft.RemoveServer(c.id, 0, askTimeout)
	case demote:
		return n.raft.DemoteVoter(c.id, 0, askTimeout)
	case addSpare:
		return n.raft.AddNonvoter(c.id, c.address, 0, askTimeout)
	default:
		return n.raft.AddVoter(c.id, c.address, 0, askTimeout)
	}
}

// servers returns the latest configuration, committed or not. It returns a copy, because Raft
// shares its slice.
func (n *Node) servers() []raft.Server {
	f := n.raft.GetConfiguration()
	if f.Error() != nil { // hashicorp/raft never returns an error here
		return nil
	}
	return slices.Clone(f.Configuration().Servers)
}
