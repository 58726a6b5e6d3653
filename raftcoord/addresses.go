package raftcoord

import (
	"sync"

	"github.com/hashicorp/raft"
)

// addressBook holds the host:port that each server last advertised. It takes precedence over Raft's
// configuration, which only a leader can change. Otherwise no leader could be elected after all
// instances restart at new addresses.
type addressBook struct {
	mu struct {
		sync.Mutex
		heard map[raft.ServerID]string
	}
}

func newAddressBook() *addressBook {
	b := &addressBook{}
	b.mu.heard = make(map[raft.ServerID]string)
	return b
}

// hear records the address that a server advertises.
func (b *addressBook) hear(id raft.ServerID, hostPort string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.mu.heard) >= maxMembers && b.mu.heard[id] == "" {
		clear(b.mu.heard) // drops obsolete servers; live ones will advertise again
	}
	b.mu.heard[id] = hostPort
}

// find returns the advertised address of a server, or else the configured one.
func (b *addressBook) find(id raft.ServerID, configured string) string {
	b.mu.Lock()
	defer b.mu.Unlock()
	if heard := b.mu.heard[id]; heard != "" {
		return heard
	}
	return configured
}

// missed forgets an advertised address that did not respond, so that the next call uses the
// configured one.
func (b *addressBook) missed(id raft.ServerID, hostPort string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.mu.heard[id] == hostPort {
		delete(b.mu.heard, id)
	}
}
