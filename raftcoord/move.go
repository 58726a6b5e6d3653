package raftcoord

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"

	"github.com/hashicorp/raft"
)

// errMoving makes Raft repeat a request that it sent while the server's address changed.
var errMoving = errors.New("the address of the server is being changed")

// moveGate keeps the change of a follower's address apart from the handling of its responses.
//
// hashicorp/raft 1.8.0 has a data race between the two. The leader's loop replaces the follower's
// record under a lock. The replication goroutine reads that record without the lock, in
// updateLastAppended and handleStaleTerm. It does not read the record after a failed request.
type moveGate struct {
	mu struct {
		sync.Mutex
		// moving is the server whose address is being changed, with its new address.
		moving raft.Server
		// handling has a channel for each server whose last response Raft may still be handling. The
		// next request to that server closes the channel.
		handling map[raft.ServerID]chan struct{}
	}
}

func newMoveGate() *moveGate {
	g := &moveGate{}
	g.mu.handling = make(map[raft.ServerID]chan struct{})
	return g
}

// replicate runs send, a request of the replication goroutine. It returns errMoving in place of a
// response that Raft must not handle now. A request to the new address passes, because it shows that
// Raft has replaced the record.
func (g *moveGate) replicate(id raft.ServerID, to raft.ServerAddress, send func() error) error {
	g.handled(id)
	if err := send(); err != nil {
		return err
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.mu.moving.ID == id && g.mu.moving.Address != to {
		return errMoving
	}
	if g.mu.handling[id] == nil {
		g.mu.handling[id] = make(chan struct{})
	}
	return nil
}

func (g *moveGate) handled(id raft.ServerID) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if handling := g.mu.handling[id]; handling != nil {
		close(handling)
		delete(g.mu.handling, id)
	}
}

// move runs change once Raft handles no response from the server's old address. The wait is short,
// because a leader sends a request within two commit timeouts of a successful one. Only one move may
// run at a time.
func (g *moveGate) move(ctx context.Context, to raft.Server, change func() error) error {
	handling := g.setMoving(to)
	defer g.setMoving(raft.Server{})
	if handling != nil {
		select {
		case <-handling:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return change()
}

func (g *moveGate) setMoving(s raft.Server) (handling <-chan struct{}) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.mu.moving = s
	return g.mu.handling[s.ID]
}

// keepOnly forgets the servers that have left the cluster.
func (g *moveGate) keepOnly(servers []raft.Server) {
	g.mu.Lock()
	defer g.mu.Unlock()
	maps.DeleteFunc(g.mu.handling, func(id raft.ServerID, _ chan struct{}) bool {
		return !slices.ContainsFunc(servers, func(s raft.Server) bool { return s.ID == id })
	})
}
