package raftcoord

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/weirstream/weir/tests/ports"
	"github.com/weirstream/weir/tests/virtual"
)

func server(name string, voter bool) raft.Server {
	s := raft.Server{ID: raft.ServerID(name + "/1"), Suffrage: raft.Nonvoter}
	s.Address = serverAddress(s.ID, name+":1")
	if voter {
		s.Suffrage = raft.Voter
	}
	return s
}

func TestAdmit(t *testing.T) {
	three := []raft.Server{server("a", true), server("b", true), server("c", true)}
	spare := append(slices.Clone(three), server("d", false))
	asks := func(id, hostPort string, change func(*applicant)) applicant {
		a := applicant{ID: raft.ServerID(id), Address: serverAddress(raft.ServerID(id), hostPort), CaughtUp: true}
		if change != nil {
			change(&a)
		}
		return a
	}
	fresh := func(a *applicant) { a.Fresh = true }
	for name, test := range map[string]struct {
		servers []raft.Server
		voters  int
		lost    string
		who     applicant
		want    string
		refused string
	}{
		"new": {
			three, 5, "", asks("d/1", "d:1", fresh), "added as a spare d/1 at d/1@d:1", "",
		},
		"voter":            {three, 5, "", asks("a/1", "a:1", nil), "", ""},
		"voter that moved": {three, 5, "", asks("a/1", "x:1", nil), "given a vote a/1 at a/1@x:1", ""},
		"spare":            {spare, 5, "", asks("d/1", "d:1", nil), "given a vote d/1 at d/1@d:1", ""},
		"spare that moved": {
			spare, 5, "", asks("d/1", "x:1", nil), "added as a spare d/1 at d/1@x:1", "",
		},
		"spare behind": {
			spare, 5, "", asks("d/1", "d:1", func(a *applicant) { a.CaughtUp = false }), "", "",
		},
		"enough voters": {spare, 3, "", asks("d/1", "d:1", nil), "", ""},
		"a voter is lost": {
			spare, 3, "b/1", asks("d/1", "d:1", nil), "vote taken b/1 at , given a vote d/1 at d/1@d:1", "",
		},
		"a spare is lost": {spare, 3, "d/1", asks("d/1", "d:1", nil), "", ""},
		"wiped disk": {
			three, 5, "c/1", asks("c/2", "c:1", fresh), "removed c/1 at , added as a spare c/2 at c/2@c:1", "",
		},
		"wiped disk that moved": {
			three, 5, "c/1", asks("c/2", "x:1", fresh), "removed c/1 at , added as a spare c/2 at c/2@x:1", "",
		},
		"duplicate that says the same address": {three, 5, "", asks("c/2", "c:1", fresh), "", "answers still"},
		"duplicate id":                         {three, 5, "", asks("c/2", "x:1", fresh), "", "in use at c:1"},
		"moved before its loss is certain":     {three, 5, "just c/1", asks("c/2", "x:1", fresh), "", "answers still"},
		"removed":                              {three, 5, "", asks("z/1", "z:1", nil), "", "was removed"},
		"replaced disk is back": {
			append(slices.Clone(three[:2]), raft.Server{ID: "c/2"}), 5, "", asks("c/1", "c:1", nil), "", "was removed",
		},
		"not a prefix of the id": {
			three, 5, "", asks("c2/1", "x:1", fresh), "added as a spare c2/1 at c2/1@x:1", "",
		},
	} {
		t.Run(name, func(t *testing.T) {
			e := electorate{servers: test.servers, maxVoters: test.voters, lostAfter: time.Second,
				lost: func(id raft.ServerID) time.Duration {
					switch test.lost {
					case string(id):
						return time.Minute
					case "just " + string(id):
						return time.Millisecond
					}
					return 0
				}}
			changes, err := e.admit(test.who)
			if (err != nil) != (test.refused != "") || err != nil && !strings.Contains(err.Error(), test.refused) {
				t.Fatalf("refused: %v, want %q", err, test.refused)
			}
			if refusal := (*RefusedError)(nil); err != nil && errors.As(err, &refusal) == errors.Is(err, errAnswers) {
				t.Errorf("%v is for good: %v", err, refusal != nil)
			}
			var got []string
			for _, c := range changes {
				got = append(got, fmt.Sprintf("%v %s at %s", c.do, c.id, c.address))
			}
			if s := strings.Join(got, ", "); s != test.want {
				t.Errorf("changes %q, want %q", s, test.want)
			}
		})
	}
}

func TestPromisesAreOneAtATime(t *testing.T) {
	var p promises
	now := time.Now()
	if !p.give("a", "", now) || p.give("b", "", now) || !p.give("a", "", now) {
		t.Error("a promise is for one, who may ask again")
	}
	if !p.give("b", "", now.Add(promiseTime)) {
		t.Error("a promise must end")
	}
	if p.give("b", "cluster", now.Add(promiseTime)) {
		t.Error("who has a cluster cannot promise to form one")
	}
}

func TestALaterInstanceJoinsAndGetsAVote(t *testing.T) {
	virtual.TestUnlessRace(t, func(t *testing.T) {
		c := started(t, 3)
		want := c.attempts(1)
		c.start("weir-9", ports.Free(t))
		c.voters(4)
		c.allAt(want)
	})
}

func TestTheRestAreSparesUntilAVoterIsLost(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		c.change = func(o *Options) { o.MaxVoters, o.LostAfter = 3, 300*time.Millisecond }
		for i := range 3 {
			c.start(id(i), c.addresses[i])
		}
		c.voters(3)
		c.start("spare", ports.Free(t))
		has := func(instance string, voter bool) func() bool {
			return func() bool {
				_, in := c.leader()
				return slices.ContainsFunc(in.Status().Servers, func(s Server) bool {
					return s.Instance == instance && s.Voter == voter
				})
			}
		}
		c.eventually("the fourth is a spare", has("spare", false))
		leader, _ := c.leader()
		lost := ""
		for i := range 3 {
			if id(i) != leader {
				lost = id(i)
			}
		}
		c.kill(lost)
		c.eventually("the spare has the vote", has("spare", true))
		c.eventually("the lost one has none", has(lost, false))
	})
}

func TestAWipedDiskJoinsAsNew(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := started(t, 3)
		c.voters(3)
		want := c.attempts(1)
		leader, _ := c.leader()
		wiped := c.other(leader)
		in := c.instances[wiped]
		before := in.self()
		c.kill(wiped)
		if err := os.RemoveAll(filepath.Join(c.dir, wiped)); err != nil {
			t.Fatal(err)
		}
		back := c.start(wiped, in.port.Addr())
		if back.self().server() == before.server() {
			t.Fatal("a wiped disk is the same server as before")
		}
		c.eventually("the old server is out, the new one votes", func() bool {
			servers := c.instances[leader].Status().Servers
			return len(servers) == 3 && slices.ContainsFunc(servers, func(s Server) bool {
				return s.Incarnation == back.self().Incarnation && s.Voter
			})
		})
		c.allAt(want)
	})
}

// A server that has lost its disk must not vote in the place of the one it was: it has forgotten whom it voted for.
func TestAWipedDiskDoesNotVoteAsBefore(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := started(t, 3)
		c.voters(3)
		leader, _ := c.leader()
		wiped := c.other(leader)
		address := c.instances[wiped].port.Addr()
		old := c.instances[wiped].self().server()
		c.kill(wiped)
		if err := os.RemoveAll(filepath.Join(c.dir, wiped)); err != nil {
			t.Fatal(err)
		}
		// Only what calls it is left to reach it: it knows no peers to ask.
		c.addresses, c.expect = []string{address, ports.Free(t), ports.Free(t)}, 3
		back := c.start(wiped, address)
		in := c.instances[leader]
		request := raft.RequestVoteRequest{
			RPCHeader: raft.RPCHeader{
				ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(in.self().server()), Addr: []byte(in.stream.Addr().String()),
			},
			Term: in.raft.CurrentTerm() + 1, LastLogIndex: 1000, LastLogTerm: 1000, LeadershipTransfer: true,
		}
		var vote raft.RequestVoteResponse
		err := in.transport.RequestVote(old, serverAddress(old, address), &request, &vote)
		if err == nil {
			t.Errorf("the wiped disk answered %+v to a request for the old server's vote", vote)
		}
		if term := back.raft.CurrentTerm(); term != 0 {
			t.Errorf("the wiped disk is in term %d", term)
		}
	})
}

func TestARemovedInstanceIsRefused(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := started(t, 3)
		c.voters(3)
		c.allAt(c.attempts(1)) // it knows that it is in the cluster
		leader, _ := c.leader()
		gone := c.other(leader)
		removed := c.instances[gone]
		delete(c.instances, gone)
		c.eventually("it is removed, by whoever leads", func() bool {
			if removed.raft.State() == raft.Leader {
				_ = removed.TransferLeadership(t.Context()) // the next look shows the outcome
			}
			for _, in := range c.instances {
				if err := in.Remove(t.Context(), gone); err == nil || errors.Is(err, errInvalid) { // the answer may have been lost
					return true
				}
			}
			return false
		})
		var refusal *RefusedError
		if err := c.result(removed); !errors.As(err, &refusal) || !strings.Contains(err.Error(), "was removed") {
			t.Errorf("Run returned %v, want that it was removed", err)
		}
		c.voters(2)
		c.eventually("it cannot be removed again", func() bool {
			_, in := c.leader()
			return errors.Is(in.Remove(t.Context(), gone), errInvalid)
		})
	})
}

// TestWhoWasLetInForAMomentIsLetInAgain: the leader was deposed before the others had heard of the
// new instance, which has a log by then.
func TestWhoWasLetInForAMomentIsLetInAgain(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := started(t, 3)
		c.voters(3)
		c.allAt(c.attempts(1))
		leader, in := c.leader()
		dir := filepath.Join(c.dir, id(3))
		late := newIdentity("job", id(3))
		late.Cluster, late.Begun = in.self().Cluster, true
		log, err := openLog(dir)
		if err != nil {
			t.Fatal(err)
		}
		last, err := in.store.LastIndex()
		if err != nil {
			t.Fatal(err)
		}
		var entry raft.Log
		for i := uint64(1); i <= last; i++ {
			if err := errors.Join(in.store.GetLog(i, &entry), log.StoreLog(&entry)); err != nil {
				t.Fatal(err)
			}
		}
		address := ports.Free(t)
		added := raft.Server{ID: late.server(), Address: serverAddress(late.server(), address), Suffrage: raft.Nonvoter}
		entry = raft.Log{
			Index: last + 1, Term: entry.Term, Type: raft.LogConfiguration,
			Data: raft.EncodeConfiguration(raft.Configuration{Servers: append(in.servers(), added)}),
		}
		if err := errors.Join(log.StoreLog(&entry), log.SetUint64([]byte(currentTerm), entry.Term), log.Close(),
			late.write(dir)); err != nil {
			t.Fatal(err)
		}
		c.kill(leader)
		c.leader()
		c.start(id(3), address)
		c.eventually("it is in the cluster", func() bool {
			_, in := c.leader()
			return slices.ContainsFunc(in.servers(), func(s raft.Server) bool { return s.ID == late.server() })
		})
	})
}

func TestALeaderRemovesItselfByHandingOver(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := patient(t)
		leader, in := c.leader()
		if err := in.Remove(t.Context(), leader); !errors.Is(err, ErrNotLeader) {
			t.Errorf("error %v, want ErrNotLeader", err)
		}
		c.eventually("another leader", func() bool {
			next, _ := c.leader()
			return next != leader
		})
	})
}

func TestRecoverGoesOnAlone(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := started(t, 3)
		c.voters(3)
		begun := c.attempts(4)
		c.allAt(begun)
		for i := range 3 {
			c.stop(id(i))
		}
		dir := filepath.Join(c.dir, id(0))
		s, err := Recover(RecoverOptions{Job: "job", Instance: id(0), Address: c.addresses[0], Dir: dir})
		if err != nil || s.Attempt != begun {
			t.Fatalf("attempt %d, %v, want %d", s.Attempt, err, begun)
		}
		// Raft names a snapshot by term, index and millisecond. Only the last differs the second time.
		first := time.Now().UnixMilli()
		c.eventually("the next millisecond", func() bool { return time.Now().UnixMilli() > first })
		if _, err := Recover(RecoverOptions{Job: "job", Instance: id(0), Address: c.addresses[0], Dir: dir}); err != nil {
			t.Fatalf("a second time: %v", err)
		}
		in := c.start(id(0), c.addresses[0])
		if leader, _ := c.leader(); leader != id(0) || len(in.Status().Servers) != 1 {
			t.Fatalf("%s leads %+v", leader, in.Status())
		}
		if got := c.attempts(1); got != begun+1 {
			t.Errorf("attempt %d after %d", got, begun)
		}
		// A member of the old cluster returns. It is refused, and joins once its directory is cleared.
		old := c.start(id(1), c.addresses[1])
		delete(c.instances, id(1))
		var refusal *RefusedError
		if err := c.result(old); !errors.As(err, &refusal) || !strings.Contains(err.Error(), "another cluster") {
			t.Errorf("one of the old cluster: %v", err)
		}
		if err := os.RemoveAll(filepath.Join(c.dir, id(1))); err != nil {
			t.Fatal(err)
		}
		c.start(id(1), c.addresses[1])
		c.voters(2)
		c.allAt(begun + 1)
	})
}

func TestRecoverNeedsALog(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "photo.jpg"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, wrong := range []string{dir, filepath.Join(dir, "none")} {
		_, err := Recover(RecoverOptions{Job: "job", Instance: "a", Address: "a:1", Dir: wrong})
		if !errors.Is(err, errNothing) {
			t.Errorf("error %v, want %v", err, errNothing)
		}
	}
	if entries, err := os.ReadDir(dir); err != nil || len(entries) != 1 {
		t.Errorf("a folder that is no instance's has %v (%v)", entries, err)
	}
}
