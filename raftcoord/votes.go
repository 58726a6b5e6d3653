package raftcoord

import (
	"cmp"
	"maps"
	"slices"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/weirstream/weir/internal/remote/peer"
)

// A cluster with more servers than Options.MaxVoters must choose which of them vote. This file has
// the reasons for which a leader moves a vote from one running server to another.
//
// The promotion always comes first. Two of five voters may have died without the leader knowing yet,
// and the demotion of a third would then leave no majority.

// enfranchise returns the changes that give an instance a vote, so that it can become the leader. It
// returns none if the instance has a vote or does not answer. If there is no room for another voter,
// the one that has been silent for longest loses its vote, or else the oldest on the machine that
// would have the most voters.
func (e electorate) enfranchise(instance string) []change {
	at := slices.IndexFunc(e.servers, func(s raft.Server) bool {
		return instanceOf(s.ID) == instance && e.lost(s.ID) == 0
	})
	if at < 0 || e.servers[at].Suffrage == raft.Voter {
		return nil
	}

	promote := change{addVoter, e.servers[at].ID, e.servers[at].Address}
	others := e.otherVoters()
	if voters(e.servers) < e.maxVoters || len(others) == 0 {
		return []change{promote}
	}
	sharing := e.sharingMachine(append(e.voterIDs(), promote.id))
	yields := slices.MaxFunc(others, func(a, b raft.ServerID) int {
		return cmp.Or(cmp.Compare(e.lost(a), e.lost(b)), cmp.Compare(sharing(a), sharing(b)))
	})
	return []change{promote, {demote, yields, ""}}
}

// spread returns the changes with which a non-voter takes the vote of a server on the machine with the
// most voters. The loss of one machine then costs as few votes as possible. It returns none unless
// that machine has at least two more voters than the non-voter's. The non-voter and all voters must
// also answer and have named their machines, or the move might make things worse.
func (e electorate) spread(promote change) []change {
	inDoubt := func(id raft.ServerID) bool { return e.lost(id) > 0 || e.machines[instanceOf(id)] == "" }
	all, others := e.voterIDs(), e.otherVoters()
	if len(others) == 0 || inDoubt(promote.id) || slices.ContainsFunc(all, inDoubt) {
		return nil
	}

	sharing := e.sharingMachine(all)
	crowded := slices.MaxFunc(others, func(a, b raft.ServerID) int { return cmp.Compare(sharing(a), sharing(b)) })
	if sharing(crowded) < sharing(promote.id)+2 {
		return nil
	}
	return []change{promote, {demote, crowded, ""}}
}

// sharingMachine returns a function that tells how many of the servers are on the machine of a given
// one. That is 0 if its machine is not known.
func (e electorate) sharingMachine(servers []raft.ServerID) func(raft.ServerID) int {
	counts := map[string]int{}
	for _, id := range servers {
		counts[e.machines[instanceOf(id)]]++
	}
	delete(counts, "")
	return func(id raft.ServerID) int { return counts[e.machines[instanceOf(id)]] }
}

// voterIDs returns the voters in the order in which they have joined.
func (e electorate) voterIDs() (ids []raft.ServerID) {
	for _, s := range e.servers {
		if s.Suffrage == raft.Voter {
			ids = append(ids, s.ID)
		}
	}
	return ids
}

// otherVoters is voterIDs without the leader.
func (e electorate) otherVoters() []raft.ServerID {
	return slices.DeleteFunc(e.voterIDs(), func(id raft.ServerID) bool { return id == e.leader })
}

// machineBook has the machine from the last hello of each instance. The zero value is ready, and any
// goroutine may use it.
type machineBook struct {
	mu sync.Mutex
	of map[string]string
}

func (b *machineBook) hear(hello peer.Hello) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.of == nil || len(b.of) > 2*maxMembers { // only a leader prunes it
		b.of = map[string]string{}
	}
	b.of[hello.Instance] = hello.Machine
}

// ofMembers returns the machines of the servers, one of which has the port own. It forgets all others.
func (b *machineBook) ofMembers(servers []raft.Server, own *peer.Node) map[string]string {
	b.mu.Lock()
	defer b.mu.Unlock()
	machines := map[string]string{}
	for _, s := range servers {
		machines[instanceOf(s.ID)] = b.of[instanceOf(s.ID)]
	}
	machines[own.Instance()] = own.Machine()
	b.of = maps.Clone(machines)
	return machines
}
