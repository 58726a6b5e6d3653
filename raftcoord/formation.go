package raftcoord

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/remote/peer"
)

const (
	// askTimeout limits one discovery request, and each membership change that it causes.
	askTimeout = 3 * time.Second
	// askEvery is the interval between discovery rounds of an instance outside a cluster.
	// spareEvery is the interval for a member, such as a non-voter that awaits promotion.
	askEvery   = 100 * time.Millisecond
	spareEvery = time.Second
	// lonelyAfter is how long a member knows no leader before it asks its peers for one.
	lonelyAfter = 3 * time.Second
	// maxPeers limits the addresses taken from a DNS name.
	maxPeers = 1000
	// maxAsking limits concurrent discovery requests.
	maxAsking = 16
)

// form keeps this instance in a cluster until ctx ends. It finds or bootstraps the cluster, joins
// it, requests promotion while it is a non-voter, and keeps its address current. It returns only
// errors that need an administrator.
func (n *Node) form(ctx context.Context) error {
	// led is the time from which lonelyAfter counts: the last round in which this server knew a
	// leader, or was not a member yet. It starts at zero, so that a member without a leader asks its
	// peers at once after a start. All members may have restarted at new addresses.
	var led time.Time
	for ctx.Err() == nil {
		wait := spareEvery
		server, member := n.membership()
		_, leader := n.Leader()
		if leader != "" {
			led = time.Now()
		}
		var err error
		switch own := serverAddress(n.self().server(), n.opts.Peer.Addr()); {
		case !member:
			wait, led = askEvery, time.Now()
			err = n.find(ctx)
		case leader == "" && time.Since(led) > lonelyAfter:
			// Nobody tells a server that it was removed, that its cluster was re-formed without it,
			// or that the others have moved.
			err = n.find(ctx)
		case server.Suffrage != raft.Voter || server.Address != own:
			err = n.joinAt(ctx, leader)
		}
		if err != nil {
			return err
		}
		_ = sleep.For(ctx, wait)
	}
	return nil
}

// membership returns this server's entry in the configuration.
func (n *Node) membership() (raft.Server, bool) {
	id := n.self().server()
	servers := n.servers()
	at := slices.IndexFunc(servers, func(s raft.Server) bool { return s.ID == id })
	if at < 0 {
		return raft.Server{}, false
	}
	return servers[at], true
}

// find asks all peers once, and joins what they belong to or forms a cluster with them.
func (n *Node) find(ctx context.Context) error {
	replies, err := n.askAll(ctx, n.question())
	if err != nil {
		return err
	}
	found := n.bound()
	for _, r := range replies {
		if r.Cluster == "" {
			continue // that peer has no cluster either
		}
		if err := n.adopt(r.Cluster); err != nil {
			return err
		}
		if r.Leader != "" {
			return n.joinAt(ctx, r.Leader)
		}
		found = true
	}
	if found { // wait for the cluster's members to return
		n.waiting.Warn(n.log, "waiting for the cluster to have a leader", "cluster", n.self().Cluster)
		return nil
	}
	return n.bootstrap(ctx, replies)
}

// question returns a question that describes this server. The caller adds a request such as Join.
func (n *Node) question() question {
	return question{
		Server: string(n.self().server()), Address: n.opts.Peer.Addr(), Cluster: n.cluster(),
		Fresh: n.raft.LastIndex() == 0 || n.self().New, Applied: n.raft.AppliedIndex(),
	}
}

// joinAt asks the leader to add this server, promote it to voter, or update its address. The leader
// may be this server.
func (n *Node) joinAt(ctx context.Context, leader string) error {
	if leader == "" {
		return nil
	}
	q := n.question()
	q.Join = true
	if leader == n.opts.Peer.Addr() {
		if err := n.admit(q); err != nil {
			n.asking.Warn(n.log, "the cluster does not have this instance's address yet", "error", err)
		}
		return nil
	}
	r, err := n.ask(ctx, leader, q)
	switch {
	// The leader has announced that it stops, so no warning is needed. A later round asks the new one.
	case err != nil && n.stops.hasAddress(leader):
	case err != nil:
		n.asking.Warn(n.log, "the leader did not answer", "leader", leader, "error", err)
	case r.Refused != "":
		return &RefusedError{Why: r.Refused}
	}
	return nil
}

// askAll sends q to every other peer, and returns the replies sorted by server ID. It returns only
// errors that need an administrator.
func (n *Node) askAll(ctx context.Context, q question) ([]reply, error) {
	addresses, err := n.peers(ctx)
	if err != nil {
		n.asking.Warn(n.log, "the peers are not known", "dns", n.opts.DNS, "error", err)
		return nil, nil
	}
	return n.askEach(ctx, addresses, q)
}

// askEach sends q to the given addresses concurrently, and returns the replies.
func (n *Node) askEach(ctx context.Context, addresses []string, q question) ([]reply, error) {
	var mu sync.Mutex
	var replies []reply
	var refusals []error
	var running sync.WaitGroup
	slots := make(chan struct{}, maxAsking)
	for _, address := range addresses {
		slots <- struct{}{}
		running.Go(func() {
			defer func() { <-slots }()
			r, err := n.ask(ctx, address, q)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				refusals = append(refusals, n.unanswered(address, err))
				return
			}
			if r.Refused != "" {
				refusals = append(refusals, &RefusedError{Why: r.Refused})
			}
			replies = append(replies, r)
		})
	}
	running.Wait()
	slices.SortFunc(replies, func(a, b reply) int { return strings.Compare(a.Server, b.Server) })
	replies = slices.CompactFunc(replies, func(a, b reply) bool { return a.Server == b.Server })
	return replies, errors.Join(refusals...)
}

// unanswered handles a failed request, and returns an error only if it needs an administrator. That
// is the case if two instances share an ID and this one has no cluster yet that could decide
// between them.
func (n *Node) unanswered(address string, err error) error {
	var refusal *peer.RefusedError
	switch {
	// The address is this instance's own, or that of an instance that has announced its stop. Neither
	// deserves a warning.
	case errors.As(err, &refusal) && refusal.Reason == peer.ReasonSelf, n.stops.hasAddress(address):
		return nil
	case errors.As(err, &refusal) && refusal.Reason == peer.ReasonDuplicate && !n.bound():
		return &RefusedError{Why: refusal.Detail}
	}
	n.asking.Warn(n.log, "a peer does not answer", "peer", address, "error", err)
	return nil
}

// peers returns the addresses to ask.
func (n *Node) peers(ctx context.Context) ([]string, error) {
	if n.opts.DNS == "" {
		return n.opts.Peers, nil
	}
	host, port, err := net.SplitHostPort(n.opts.DNS)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	found, err := net.DefaultResolver.LookupHost(ctx, host)
	if err != nil {
		return nil, err
	}
	found = found[:min(len(found), maxPeers)]
	addresses := make([]string, len(found))
	for i, ip := range found {
		addresses[i] = net.JoinHostPort(ip, port)
	}
	return addresses, nil
}

// bootstrap creates a cluster if Options.Expect instances without a cluster are present, and this
// server has the lowest ID among them. Only that server bootstraps, so that only one cluster
// results. The others find it in their next discovery round.
//
// Two servers may see different peers, and both believe that they have the lowest ID. So each future
// member, this server included, must first promise to take part in no other bootstrap for
// promiseTime; see type promises.
func (n *Node) bootstrap(ctx context.Context, replies []reply) error {
	own := reply{Server: string(n.self().server()), Address: n.opts.Peer.Addr()}
	all := append(slices.Clone(replies), own)
	if len(all) < n.opts.Expect {
		n.waiting.Warn(n.log, "waiting for instances to form a cluster", "here", len(all), "expected", n.opts.Expect)
		return nil
	}
	slices.SortFunc(all, func(a, b reply) int { return strings.Compare(a.Server, b.Server) })
	if one, other, found := sameInstance(all); found {
		n.twins.Warn(n.log,
			"two instances have the same id: give each an id of its own, the cluster is not formed before", "instance",
			instanceOf(raft.ServerID(one.Server)), "one", one.Address, "other", other.Address)
		return nil
	}
	all = all[:n.opts.Expect]
	if all[0].Server != own.Server {
		return nil
	}
	asked := time.Now()
	if !n.promises.give(own.Server, "", asked) {
		return nil
	}
	// The promises must not be close to their expiry, or a server might join another bootstrap too.
	if !n.gather(ctx, all[1:]) || time.Since(asked) > promiseTime/2 {
		return nil
	}
	// A crash between adopt and BootstrapCluster leaves the equivalent of an empty disk, because no
	// peer learns of the cluster in between.
	if err := n.adopt(newID()); err != nil {
		return err
	}
	n.log.Info("this instance forms the cluster", "instances", len(all))
	return n.request(ctx, func() raft.Future { return n.raft.BootstrapCluster(n.firstConfiguration(all)) })
}

// sameInstance finds two servers with the same instance ID. servers must be sorted by ID.
func sameInstance(servers []reply) (one, other reply, found bool) {
	for i := 1; i < len(servers); i++ {
		one, other = servers[i-1], servers[i]
		if instanceOf(raft.ServerID(one.Server)) == instanceOf(raft.ServerID(other.Server)) {
			return one, other, true
		}
	}
	return reply{}, reply{}, false
}

// firstConfiguration returns the configuration of a new cluster. The first MaxVoters servers vote.
func (n *Node) firstConfiguration(all []reply) (c raft.Configuration) {
	for _, r := range all {
		server := raft.Server{
			ID: raft.ServerID(r.Server), Address: serverAddress(raft.ServerID(r.Server), r.Address), Suffrage: raft.Voter,
		}
		if len(c.Servers) >= n.opts.MaxVoters {
			server.Suffrage = raft.Nonvoter
		}
		c.Servers = append(c.Servers, server)
	}
	return c
}

// gather asks each server for its bootstrap promise, and reports whether all have given it.
func (n *Node) gather(ctx context.Context, from []reply) bool {
	q := n.question()
	q.Form = true
	for _, r := range from {
		got, err := n.ask(ctx, r.Address, q)
		if err != nil || !got.Promised || got.Server != r.Server {
			return false // the next round asks again
		}
	}
	return true
}
