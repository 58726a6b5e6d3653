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

// moveGate keeps Raft from changing a follower's address while it handles a response from that
// follower.
//
// hashicorp/raft 1.8.0 has a data race between the two. The leader keeps a record of each follower,
// a raft.Server with its ID and address, and its main loop replaces that record under a lock. The
// replication goroutine reads the record without the lock when it handles a response, in
// updateLastAppended and handleStaleTerm. It does not read the record after a failed request, so the
// gate avoids the race by turning a response into an error.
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

// replicate runs send, a request of the replication goroutine. If the server's address is being
// changed and the request went to the old address, replicate returns errMoving even though send has
// succeeded. A response from the new address is safe, because Raft can only have used that address
// after it replaced the record.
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

// handled notes that Raft has finished handling the server's last response. That is certain once the
// replication goroutine sends its next request.
func (g *moveGate) handled(id raft.ServerID) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if handling := g.mu.handling[id]; handling != nil {
		close(handling)
		delete(g.mu.handling, id)
	}
}

// move waits until Raft has finished handling the server's last response, and then calls change,
// which sets the new address. The wait ends with the next request to the server, which a leader
// sends at most twice Raft's CommitTimeout after a successful one. Only one move may run at a time.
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
