package raftcoord

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// drawElectorate returns five voters and some non-voters, which all answer, on a few machines.
func drawElectorate(r *rand.Rand) *electorate {
	e := &electorate{maxVoters: 5, lostAfter: time.Hour, machines: map[string]string{}}
	e.lost = func(raft.ServerID) time.Duration { return 0 }
	machines := 1 + r.IntN(6)
	for i := range 6 + r.IntN(10) {
		s := raft.Server{ID: raft.ServerID(id(i) + "/disk"), Address: "address", Suffrage: raft.Nonvoter}
		if i < e.maxVoters {
			s.Suffrage = raft.Voter
		}
		e.servers = append(e.servers, s)
		e.machines[id(i)] = fmt.Sprint("node-", r.IntN(machines))
	}
	e.leader = e.servers[r.IntN(e.maxVoters)].ID
	return e
}

// moveVotes carries out changes, and checks that the leader and the number of voters stay.
func (e *electorate) moveVotes(t *testing.T, changes []change) {
	t.Helper()
	for _, c := range changes {
		at := slices.IndexFunc(e.servers, func(s raft.Server) bool { return s.ID == c.id })
		e.servers[at].Suffrage = map[operation]raft.ServerSuffrage{demote: raft.Nonvoter, addVoter: raft.Voter}[c.do]
		if voters(e.servers) < e.maxVoters {
			t.Fatalf("%v passes through fewer voters", changes)
		}
	}
	if voters(e.servers) != e.maxVoters || !isVoter(e.servers, string(e.leader)) {
		t.Fatalf("%v under %s leads to %v", changes, e.leader, e.servers)
	}
}

// offerAll lets each server ask for a vote once, and returns the number of changes.
func (e *electorate) offerAll(t *testing.T) (n int) {
	for i := range e.servers {
		s := e.servers[i]
		changes := e.keep(s, applicant{ID: s.ID, Address: s.Address, CaughtUp: true})
		e.moveVotes(t, changes)
		n += len(changes)
	}
	return n
}

func TestVotersAreSpreadOverMachines(t *testing.T) {
	for seed := range uint64(500) {
		e := drawElectorate(rand.New(rand.NewPCG(seed, 0)))
		for rounds := 0; e.offerAll(t) > 0; rounds++ {
			if rounds > e.maxVoters {
				t.Fatalf("seed %d: the votes keep moving", seed)
			}
		}

		votes, servers, most := map[string]int{}, map[string]int{}, 0
		for _, s := range e.servers {
			machine := e.machines[instanceOf(s.ID)]
			servers[machine]++
			votes[machine] += voters([]raft.Server{s})
			most = max(most, votes[machine])
		}
		room := 0 // for voters, if each machine had fewer than most
		for _, n := range servers {
			room += min(n, most-1)
		}
		if room >= e.maxVoters {
			t.Fatalf("seed %d: the machines have the votes %v and the servers %v", seed, votes, servers)
		}
	}
}

func TestVotesStayWithoutMachinesOrWhileAVoterIsSilent(t *testing.T) {
	for seed := range uint64(50) {
		unnamed, troubled := drawElectorate(rand.New(rand.NewPCG(seed, 0))), drawElectorate(rand.New(rand.NewPCG(seed, 0)))
		clear(unnamed.machines)
		troubled.lost = func(raft.ServerID) time.Duration { return time.Second }
		if n := unnamed.offerAll(t) + troubled.offerAll(t); n > 0 {
			t.Fatalf("seed %d: %d changes", seed, n)
		}
	}
}

func TestTheNextLeaderGetsTheVoteOfASilentServer(t *testing.T) {
	e := drawElectorate(rand.New(rand.NewPCG(1, 0)))
	silent, next := e.otherVoters()[2], e.servers[5].ID
	e.lost = func(s raft.ServerID) time.Duration { return map[raft.ServerID]time.Duration{silent: time.Second}[s] }
	e.moveVotes(t, e.enfranchise(instanceOf(next)))
	if !isVoter(e.servers, string(next)) || isVoter(e.servers, string(silent)) {
		t.Errorf("the servers are %v", e.servers)
	}
	if changes := slices.Concat(e.enfranchise(instanceOf(next)), e.enfranchise(instanceOf(silent))); changes != nil {
		t.Errorf("a voter or a silent server gets a vote: %v", changes)
	}
}

// mostOnOneMachine returns how many votes the loss of one machine can cost.
func (e *electorate) mostOnOneMachine() (most int) {
	votes := map[string]int{}
	for _, s := range e.servers {
		machine := e.machines[instanceOf(s.ID)]
		votes[machine] += voters([]raft.Server{s})
		most = max(most, votes[machine])
	}
	return most
}

func TestTheNextLeaderCrowdsNoMachine(t *testing.T) {
	for seed := range uint64(500) {
		e := drawElectorate(rand.New(rand.NewPCG(seed, 0)))
		// Two votes on one machine are unavoidable if the next leader runs beside the present one.
		limit := max(e.mostOnOneMachine(), 2)
		e.moveVotes(t, e.enfranchise(id(5)))
		if most := e.mostOnOneMachine(); most > limit {
			t.Fatalf("seed %d: one machine has %d votes, want at most %d", seed, most, limit)
		}
	}
}

// The leader may be unable to reach a server whose own requests arrive.
func TestASilentServerTakesNoVote(t *testing.T) {
	for seed := range uint64(50) {
		e := drawElectorate(rand.New(rand.NewPCG(seed, 0)))
		e.lost = func(s raft.ServerID) time.Duration {
			return map[bool]time.Duration{false: time.Second}[isVoter(e.servers, string(s))]
		}
		if n := e.offerAll(t); n > 0 {
			t.Fatalf("seed %d: %d changes", seed, n)
		}
	}
}

// The voters that name no machine may be on any.
func TestVotersOnUnknownMachinesAreNotCrowded(t *testing.T) {
	for seed := range uint64(500) {
		e := drawElectorate(rand.New(rand.NewPCG(seed, 0)))
		actual, before := maps.Clone(e.machines), e.mostOnOneMachine()
		for i := range 3 {
			delete(e.machines, id(i))
		}
		e.offerAll(t)
		e.machines = actual
		if after := e.mostOnOneMachine(); after > before {
			t.Fatalf("seed %d: one machine has %d votes instead of %d", seed, after, before)
		}
	}
}
