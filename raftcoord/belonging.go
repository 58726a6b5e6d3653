package raftcoord

import (
	"errors"
	"fmt"
	"slices"

	"github.com/hashicorp/raft"
)

// identify reads the identity of the disk, or creates one.
//
// A disk that Raft has not used yet keeps its identity. The bootstrapping instance may already have
// listed this server, and if a majority came back with new identities, no leader could be elected.
// A disk that has lost its log, which shows as an empty log although identity.Begun is set, has
// also lost its votes, and gets a new identity.
//
// A used disk without an identity, or without a cluster in it, is refused: nothing tells whose log
// it holds.
func (n *Node) identify(snapshots raft.SnapshotStore) error {
	used, err := n.used(snapshots)
	if err != nil {
		return fmt.Errorf("log of Raft: %w", err)
	}
	id, found, err := readIdentity(n.opts.Dir, n.opts.Job, n.opts.Peer.Instance())
	if err != nil {
		return err
	}
	if used && (!found || id.Cluster == "") {
		return fmt.Errorf("%w: %s has a Raft log but no identity file: "+
			"empty it to let the instance join as a new member", errForeignDisk, n.opts.Dir)
	}
	lost := !used && id.Begun
	if lost {
		n.log.Warn("the Raft log is missing: this instance joins as a new member", "dir", n.opts.Dir)
	}
	if !found || lost {
		id = newIdentity(n.opts.Job, n.opts.Peer.Instance())
	}
	id.Begun = used
	return n.become(func(i *identity) { *i = id })
}

// The names under which Raft keeps its present term, and that of its last vote.
const currentTerm, lastVoteTerm = "CurrentTerm", "LastVoteTerm"

// used reports whether the disk has a log entry, a vote or a snapshot. If not, it resets the term.
// A crash between the first two writes of a bootstrap leaves only a term, which no other server has
// seen. Keeping it would make the others wait for that cluster forever.
func (n *Node) used(snapshots raft.SnapshotStore) (bool, error) {
	last, err := n.store.LastIndex()
	if err != nil {
		return false, err
	}
	vote, err := n.store.GetUint64([]byte(lastVoteTerm))
	if err != nil && !errors.Is(err, errKeyNotFound) {
		return false, err
	}
	list, err := snapshots.List()
	if err != nil || last > 0 || vote > 0 || len(list) > 0 {
		return true, err
	}
	return false, n.store.SetUint64([]byte(currentTerm), 0)
}

// become changes the identity, first on disk and then in memory.
func (n *Node) become(change func(*identity)) error {
	n.belonging.Lock()
	defer n.belonging.Unlock()
	id := n.self()
	change(&id)
	if err := id.write(n.opts.Dir); err != nil {
		return fmt.Errorf("%w: %w", ErrDisk, err)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.mu.identity = id
	return nil
}

// noteMembership records on disk that this server has been a member of a cluster. If a later
// configuration lacks the server, it was removed and must not rejoin by itself.
func (n *Node) noteMembership(c raft.Configuration) {
	self := n.self()
	if !self.New || !slices.ContainsFunc(c.Servers, func(s raft.Server) bool { return s.ID == self.server() }) {
		return
	}
	if err := n.become(func(i *identity) { i.New = false }); err != nil {
		n.fail(err)
	}
}

func (n *Node) self() identity {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.mu.identity
}

// bound reports whether this server participates in its cluster: it has a log, or may have voted.
// Until then it has at most learned the ID of a cluster, which may no longer exist.
func (n *Node) bound() bool { return n.raft.CurrentTerm() > 0 || n.raft.LastIndex() > 0 }

// cluster returns the ID of the cluster in which this server participates, or "". An ID that it has
// only learned is not passed on. Otherwise instances could keep telling each other of a cluster
// that was never bootstrapped.
func (n *Node) cluster() string {
	if !n.bound() {
		return ""
	}
	return n.self().Cluster
}

// adopt makes this server accept Raft connections from cluster, unless it participates in another.
// Only the goroutine that looks for the cluster calls it: Node.form, or Node.discover in an
// ephemeral instance.
func (n *Node) adopt(cluster string) error {
	if n.self().Cluster == cluster || !n.release() {
		return nil
	}
	if err := n.become(func(i *identity) { i.Cluster = cluster }); err != nil {
		return err
	}
	n.belonging.refusing.Store(false)
	return nil
}

// release abandons a cluster whose ID this server has only learned. It returns false if the server
// already participates in that cluster, because mixing the logs of two clusters on one disk would
// corrupt both. An RPC that is under way can still make it participate, so release refuses new Raft
// connections, drains the pending RPCs, and checks again. After a result of true, connections stay
// refused until adopt has set the next cluster.
func (n *Node) release() bool {
	if n.bound() {
		return false
	}
	n.belonging.refusing.Store(true)
	if n.self().Cluster != "" {
		n.stream.drain()
	}
	if n.bound() {
		n.belonging.refusing.Store(false)
		return false
	}
	return true
}

// letsIn returns the cluster from which this server accepts Raft connections, or "".
func (n *Node) letsIn() string {
	if n.belonging.refusing.Load() {
		return ""
	}
	return n.self().Cluster
}
