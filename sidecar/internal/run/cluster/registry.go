package cluster

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/weirstream/weir/internal/remote/peer"
	"github.com/weirstream/weir/raftcoord"
	"github.com/weirstream/weir/sidecar/control"
	"github.com/weirstream/weir/sidecar/internal/instance/revision"
)

// registry holds the instances that are connected to this one while it coordinates.
type registry struct {
	// silence is how long an instance may send nothing before its connection counts as lost.
	silence time.Duration
	// member says whether an instance is in the cluster.
	member func(instance string) bool
	logger *slog.Logger
	// pipeline is the digest of this instance's pipeline.
	pipeline  string
	blocklist blocklist
	mu        struct {
		sync.Mutex
		// term is the time for which this instance coordinates, nil while it does not.
		term    context.Context
		remotes map[string]*remote
		// changed is closed and replaced by announce.
		changed chan struct{}
		// seen are the members that have connected during the term.
		seen map[string]bool
		// alarm calls announce. It is nil until announceAfter sets it.
		alarm *time.Timer
	}
}

func newRegistry(silence time.Duration, member func(instance string) bool, logger *slog.Logger) *registry {
	r := &registry{silence: silence, member: member, logger: logger}
	r.mu.changed = make(chan struct{})
	r.mu.remotes, r.mu.seen = map[string]*remote{}, map[string]bool{}
	return r
}

// open lets the others connect until ctx ends.
func (r *registry) open(ctx context.Context) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.mu.term = ctx
	clear(r.mu.seen)
}

func (r *registry) close() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.mu.term = nil
}

// errNoMember rejects an instance that is not in the Raft configuration.
var errNoMember = errors.New("the instance is not a member of the cluster")

// serve is the coordinator's end of the control connection to an instance, and returns when that
// connection ends. If this instance does not coordinate, it returns at once. The other instance
// then tries again, here or elsewhere.
func (r *registry) serve(c *peer.Conn) {
	ctx := r.term()
	if ctx == nil || ctx.Err() != nil {
		return
	}
	hello := c.Peer()
	if !r.member(hello.Instance) {
		c.Refuse(peer.ReasonMember, errNoMember)
		return
	}
	m := newRemote(hello.Instance, hello.Address, control.NewConn(c, r.silence))
	m.changed, m.other, m.views.enqueue = r.announce, hello.Pipeline != r.pipeline, m.send
	m.revision, m.version = revision.Short(hello.Pipeline), hello.Build
	r.blocklist.connected(m.id, hello.Process)
	r.add(m)
	err := m.serve(ctx)
	r.remove(m)
	if errors.Is(err, control.ErrMessage) {
		c.Refuse(peer.ReasonFrame, err)
	}
	switch {
	case ctx.Err() != nil, r.term() != ctx: // the instance goes to the next coordinator
	case m.leaves() && m.present() == nil: // it has asked to leave, and has no subtasks left
		r.logger.Info("an instance has stopped gracefully", "instance", m.id)
	default:
		r.logger.Warn("an instance has disconnected", "instance", m.id, "because", err)
	}
}

func (r *registry) term() context.Context {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.mu.term
}

// add registers a connected instance, and ends its earlier connection if there is one.
func (r *registry) add(m *remote) {
	r.mu.Lock()
	before := r.mu.remotes[m.id]
	r.mu.remotes[m.id], r.mu.seen[m.id] = m, true
	r.mu.Unlock()
	if before != nil {
		before.end(errReplaced)
	}
	r.logger.Info("an instance is connected", "instance", m.id, "address", m.address)
	r.announce()
}

// remove forgets m, unless a newer connection of the same instance has replaced it.
func (r *registry) remove(m *remote) {
	r.mu.Lock()
	if r.mu.remotes[m.id] == m {
		delete(r.mu.remotes, m.id)
	}
	r.mu.Unlock()
	r.announce()
}

// announce wakes all who wait on the channel of present. It is called whenever a decision of the
// coordinator may change, as when an instance connects, reports, asks to leave or disconnects.
func (r *registry) announce() {
	r.mu.Lock()
	defer r.mu.Unlock()
	close(r.mu.changed)
	r.mu.changed = make(chan struct{})
}

// announceAfter calls announce after d, in place of an earlier such request.
func (r *registry) announceAfter(d time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.mu.alarm != nil {
		r.mu.alarm.Stop()
	}
	r.mu.alarm = time.AfterFunc(d, r.announce)
}

// missing counts the servers other than own that are not connected. A server counts as
// connecting, and so is worth waiting for, if it answers Raft's heartbeats and has not connected yet
// during this term. The others count as absent.
func (r *registry) missing(own string, servers []raftcoord.Server, connected []*remote) (connecting, absent int) {
	answers := map[string]bool{} // an instance has two servers while a new disk replaces an old one
	for _, s := range servers {
		answers[s.Instance] = answers[s.Instance] || s.Lost == 0
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.mu.seen, func(id string, _ bool) bool { _, member := answers[id]; return !member })
	delete(answers, own)
	for _, m := range connected {
		delete(answers, m.id)
	}
	for id, alive := range answers {
		// An instance has just come if it has connected since the caller made its list.
		if justCame := r.mu.remotes[id] != nil; justCame || alive && !r.mu.seen[id] {
			connecting++
		} else {
			absent++
		}
	}
	return connecting, absent
}

// present returns the instances that are connected, by id, and a channel that is closed when that changes.
func (r *registry) present() ([]*remote, <-chan struct{}) {
	r.mu.Lock()
	defer r.mu.Unlock()
	all := slices.Collect(maps.Values(r.mu.remotes))
	slices.SortFunc(all, func(a, b *remote) int { return strings.Compare(a.id, b.id) })
	return all, r.mu.changed
}

// recheckInterval is how often gather evaluates its condition without a change of the connections.
// Raft reports failed heartbeats only when asked.
const recheckInterval = 20 * time.Millisecond

// gather returns the instances that take part in the next attempt. It waits until the function
// enough returns true for the connected instances, or until wait has elapsed. An instance that wants
// to leave is told that it may, and is left out.
func (r *registry) gather(ctx context.Context, wait time.Duration, enough func([]*remote) bool) ([]*remote, error) {
	timeout := time.NewTimer(wait)
	defer timeout.Stop()
	for {
		all, changed := r.present()
		stay := slices.DeleteFunc(all, (*remote).releaseIfLeaving)
		if enough(stay) {
			return stay, nil
		}
		select {
		case <-changed:
		case <-time.After(recheckInterval):
		case <-timeout.C:
			return stay, nil
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

// endJob tells all connected instances why the job ends. It tells them at the same time, because
// this instance loses its leadership and its connections once a majority has exited.
func (r *registry) endJob(f control.Fault) {
	all, _ := r.present()
	var telling sync.WaitGroup
	for _, m := range all {
		telling.Go(func() { m.endJob(f) })
	}
	telling.Wait()
}
