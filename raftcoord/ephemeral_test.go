package raftcoord

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/weirstream/weir/internal/broker/rendezvous"
	"github.com/weirstream/weir/tests/ports"
	"github.com/weirstream/weir/tests/virtual"
)

// broker is a consumer group in memory, whose oldest member leads it.
type broker struct {
	sync.Mutex
	members []*groupMember
	// down makes all members lose their connection, and see an empty group.
	down bool
}

// groupMember implements Group. The broker's lock guards its fields.
type groupMember struct {
	*broker
	metadata []byte
	// lingers keeps the member in the group after its end, like one whose session has not expired.
	lingers bool
	// side is that of a split: a member sees only those on its own side.
	side int
}

func (b *broker) with(change func()) {
	b.Lock()
	defer b.Unlock()
	change()
}

func (m *groupMember) Run(ctx context.Context) error {
	m.with(func() { m.members = append(m.members, m) })
	<-ctx.Done()
	m.with(func() {
		m.members = slices.DeleteFunc(m.members, func(o *groupMember) bool { return o == m && !m.lingers })
	})
	return nil
}

func (m *groupMember) Publish(metadata []byte) { m.with(func() { m.metadata = metadata }) }

func (m *groupMember) View() (v rendezvous.View) {
	m.Lock()
	defer m.Unlock()
	if m.down || !slices.Contains(m.members, m) {
		return v
	}
	for _, o := range m.members {
		if o.side == m.side {
			v.Members = append(v.Members, o.metadata)
		}
	}
	v.Connected, v.Stable = true, true
	return v
}

// pods is a cluster of ephemeral instances.
type pods struct {
	*cluster
	broker
	created int
	// side is that of the next pods.
	side int
}

const reformAfter = 300 * time.Millisecond

// newPods starts size instances and waits until all vote. ReformAfter outlasts the test unless changes
// set it, so that a slow election dissolves no cluster.
func newPods(t *testing.T, size int, removeAfter time.Duration, changes ...func(*Options)) *pods {
	p := &pods{cluster: newCluster(t, 0)}
	p.change = func(o *Options) {
		o.Group, o.LostAfter, o.ReformAfter = &groupMember{broker: &p.broker, side: p.side}, removeAfter, time.Hour
		for _, change := range changes {
			change(o)
		}
	}
	p.add(size)
	p.settled()
	return p
}

func (p *pods) add(count int) (ids []string) {
	for range count {
		ids = append(ids, id(p.created))
		p.start(id(p.created), ports.Free(p.t))
		p.created++
	}
	return ids
}

// crash kills an instance, which stays in the group until expire.
func (p *pods) crash(id string) {
	m := p.instances[id].opts.Group.(*groupMember)
	p.with(func() { m.lingers = true })
	in := p.instances[id]
	delete(p.instances, id)
	in.stopServing()
	served := <-in.served
	in.fail(errors.New("killed")) // Run ends without leaving
	p.t.Logf("%s ends as by a crash: %v", id, errors.Join(<-in.done, served))
	in.cancel()
}

func (p *pods) expire() {
	p.with(func() { p.members = slices.DeleteFunc(p.members, func(m *groupMember) bool { return m.lingers }) })
}

// reopen does what the owner of a Node does after ErrRejoin.
func (p *pods) reopen() {
	for id, in := range p.instances {
		select {
		case err := <-in.done:
			if !errors.Is(err, ErrRejoin) {
				p.t.Fatalf("%s ended: %v", id, err)
			}
			in.cancel()
			in.stopServing()
			p.t.Logf("%s opens again: %v", id, errors.Join(err, <-in.served))
			p.start(id, in.port.Addr())
		default:
		}
	}
}

// settled waits until exactly the running instances vote in one cluster, and returns its ID.
func (p *pods) settled() (cluster string) {
	p.t.Helper()
	p.eventually("one cluster of the running instances", func() bool {
		p.reopen()
		cluster = ""
		for _, in := range p.instances {
			s := in.Status()
			stranger := slices.ContainsFunc(s.Servers, func(s Server) bool {
				other := p.instances[s.Instance]
				return other == nil || !s.Voter || other.self().Incarnation != s.Incarnation
			})
			if s.Leader == "" || len(s.Servers) != len(p.instances) || stranger || cluster != "" && s.Cluster != cluster {
				return false
			}
			cluster = s.Cluster
		}
		return true
	})
	return cluster
}

// rounds waits until an instance has looked at the group for longer than ReformAfter.
func (p *pods) rounds(id string) {
	<-time.After(2 * reformAfter) // what must not happen has no event to wait for
	select {
	case err := <-p.instances[id].done:
		p.t.Fatalf("%s ended: %v", id, err)
	default:
	}
}

func TestEphemeralLeadersLeaveAndTheClusterStays(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		p := newPods(t, 3, time.Hour)
		before, attempt := p.settled(), p.attempts(2)
		for range 3 {
			p.add(1)
			p.settled()
			leader, _ := p.leader()
			p.stop(leader)
			if after := p.settled(); after != before {
				t.Fatalf("cluster %s became %s", before, after)
			}
		}
		p.allAt(attempt)
	})
}

func TestEphemeralInstancesLeaveAtTheSameTime(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		p := newPods(t, 5, time.Hour)
		before := p.settled()
		leader, _ := p.leader()
		stays := p.other(leader)
		for id, in := range p.instances {
			if id != stays {
				in.cancel()
			}
		}
		for id := range p.instances {
			if id != stays {
				p.stop(id)
			}
		}
		if after := p.settled(); after != before {
			t.Errorf("cluster %s became %s", before, after)
		}
	})
}

// The leader is busy for longer than one request may take, as with many removals on a slow disk.
func TestInstancesWaitForABusyLeaderToRemoveThem(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		p := newPods(t, 2, time.Hour)
		before := p.settled()
		leader, in := p.leader()
		leaves := p.other(leader)
		in.admitting <- struct{}{}
		p.instances[leaves].cancel()
		<-time.After(askTimeout + askTimeout/10) // the duration of the fault
		<-in.admitting
		p.stop(leaves)
		if after := p.settled(); after != before {
			t.Errorf("cluster %s became %s", before, after)
		}
	})
}

func TestADepartureFitsIntoTheRestOfTheShutdown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		now := time.Now()
		for by, want := range map[time.Time]time.Duration{
			{}:                       leaveTimeout,
			now.Add(time.Minute):     leaveTimeout,
			now.Add(5 * time.Second): 5 * time.Second,
			now.Add(-time.Second):    askTimeout,
		} {
			if got := (Options{LeaveBy: func() time.Time { return by }}).leaveWithin(); got != want {
				t.Errorf("leave by %v at %v: %v, want %v", by, now, got, want)
			}
		}
	})
}

func TestAnInstanceWithoutTimeLeftDoesNotWaitForABusyLeader(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		p := newPods(t, 2, time.Hour, func(o *Options) { o.LeaveBy = time.Now })
		for _, in := range p.instances { // whichever leads
			in.admitting <- struct{}{}
			t.Cleanup(func() { <-in.admitting })
		}
		leader, _ := p.leader()
		began := time.Now()
		p.stop(leader)
		if took := time.Since(began); took < askTimeout || took >= leaveTimeout {
			t.Errorf("the stop took %v, want about %v", took, askTimeout)
		}
	})
}

func TestTheOnlyVoterDoesNotWaitForADeadNonVoter(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		p := newPods(t, 1, time.Hour, func(o *Options) { o.MaxVoters = 1 })
		leader, in := p.leader()
		spare := p.add(1)[0]
		p.eventually("a non-voter", func() bool { return len(in.servers()) == 2 })
		p.crash(spare)
		began := time.Now()
		p.stop(leader)
		if took := time.Since(began); took >= leaveTimeout || !in.log.has(errNoSuccessor.Error()) {
			t.Errorf("the stop took %v, and must end for lack of a successor", took)
		}
	})
}

func TestASilentInstanceIsRemovedAndRejoinsFromItsOldDirectory(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		p := newPods(t, 3, 200*time.Millisecond)
		leader, _ := p.leader()
		victim := p.other(leader)
		address, old := p.instances[victim].port.Addr(), p.instances[victim].self().Incarnation
		p.crash(victim)
		p.settled()
		p.start(victim, address)
		p.settled()
		if p.instances[victim].self().Incarnation == old {
			t.Error("a removed server is back")
		}
	})
}

func TestARemovedInstanceThatRunsRejoins(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		p := newPods(t, 3, time.Hour)
		leader, in := p.leader()
		victim := p.other(leader)
		old := p.instances[victim].self().Incarnation
		if err := in.Remove(t.Context(), victim); err != nil {
			t.Fatal(err)
		}
		p.settled()
		if p.instances[victim].self().Incarnation == old {
			t.Error("a removed server is back")
		}
	})
}

func TestARestartOnTheOldDirectoryRestoresTheQuorum(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		p := newPods(t, 1, time.Hour)
		before, attempt, address := p.settled(), p.attempts(1), p.instances[id(0)].port.Addr()
		p.crash(id(0))
		p.start(id(0), address)
		if after := p.settled(); after != before {
			t.Errorf("cluster %s became %s", before, after)
		}
		p.allAt(attempt)
	})
}

func TestReplacementsWaitForTheSessionsOfDeadInstances(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		p := newPods(t, 2, time.Hour)
		before := p.settled()
		p.crash(id(0))
		p.crash(id(1))
		fresh := p.add(2)
		p.rounds(fresh[0])
		if s := p.instances[fresh[0]].Status(); s.Cluster != "" {
			t.Errorf("a cluster was formed while the group listed another: %+v", s)
		}
		p.expire()
		if p.settled() == before {
			t.Error("the cluster has its old ID")
		}
	})
}

func TestAMinorityFormsANewClusterOnlyIfTheGroupLacksTheOthers(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		p := newPods(t, 3, time.Hour, func(o *Options) { o.ReformAfter = reformAfter })
		before := p.settled()
		p.crash(id(0))
		p.crash(id(1))
		p.eventually("no leader", func() bool { return p.instances[id(2)].Status().Leader == "" })
		p.rounds(id(2)) // the group lists them
		p.with(func() { p.down = true })
		p.expire()
		p.rounds(id(2)) // the group is unknown
		p.with(func() { p.down = false })
		if p.settled() == before {
			t.Error("the cluster has its old ID")
		}
	})
}

func TestReplacementsOfAMajorityDoNotWaitForReformAfter(t *testing.T) {
	for _, c := range []struct{ size, killed, added int }{{3, 2, 2}, {5, 3, 1}} {
		virtual.Subtest(t, fmt.Sprintf("%d of %d", c.killed, c.size), func(t *testing.T) {
			p := newPods(t, c.size, time.Hour)
			before := p.settled()
			p.machinesFail.Store(true)
			for i := range c.killed {
				p.crash(id(i))
			}
			p.add(c.added)
			p.expire()
			if p.settled() == before {
				t.Error("the cluster has its old ID")
			}
		})
	}
}

// The leader has not noticed yet that it has lost its majority, so it adds the replacement.
func TestAReplacementThatTheOldLeaderHasAddedCounts(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		p := newPods(t, 5, time.Hour, func(o *Options) {
			o.Heartbeat, o.Election, o.Lease = time.Second, time.Second, time.Second
		})
		before := p.settled()
		p.machinesFail.Store(true)
		leader, _ := p.leader()
		for range 3 {
			p.crash(p.other(leader))
		}

		added := p.instances[p.add(1)[0]]
		p.eventually("the replacement joins", added.bound)
		p.expire()
		if p.settled() == before {
			t.Error("the cluster has its old ID")
		}
	})
}

func TestAReplacementThatStartedBeforeTheLossCounts(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		p := newPods(t, 3, time.Hour, func(o *Options) { o.MaxVoters = 3 })
		before := p.settled()
		p.machinesFail.Store(true)
		added := p.instances[p.add(1)[0]]
		p.eventually("a non-voter", func() bool { return len(added.servers()) == 4 })

		p.crash(id(0))
		p.crash(id(1))
		p.expire()
		if p.settled() == before {
			t.Error("the cluster has its old ID")
		}
	})
}

// A listing without a process behind it is no replacement, so a voter can still return with its log.
func TestFalseMetadataDoesNotEndTheWaitForVoters(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		p := newPods(t, 2, time.Hour)
		before, address := p.settled(), p.instances[id(0)].port.Addr()
		p.crash(id(0))
		p.expire()
		p.with(func() {
			p.members = append(p.members, &groupMember{metadata: listing{Server: "liar/1", Address: ports.Free(t)}.encode()})
		})
		p.eventually("the listed address is asked", func() bool {
			return p.instances[id(1)].log.has("a peer does not answer")
		})
		p.start(id(0), address)
		if after := p.settled(); after != before {
			t.Errorf("cluster %s became %s", before, after)
		}
	})
}

func TestAServerThatCatchesUpLeavesTheJudgmentToTheOthers(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		p := newPods(t, 1, time.Hour)
		cluster := p.settled()
		p.with(func() { p.down = true }) // so that the new instance does not join
		late := p.instances[p.add(1)[0]]
		if err := late.adopt(cluster); err != nil {
			t.Fatal(err)
		}
		leader := p.instances[id(0)].self().server()
		p.eventually("a heartbeat binds the new server, which has no log", func() bool {
			header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(leader), Addr: []byte("gone")}
			own := late.self().server()
			_ = p.instances[id(0)].transport.AppendEntries(own, serverAddress(own, late.port.Addr()),
				// The condition shows the outcome.
				&raft.AppendEntriesRequest{RPCHeader: header, Term: 1}, &raft.AppendEntriesResponse{})
			return late.bound()
		})
		d := &discovery{Node: late.Node}
		if d.knowsVoters(roster{listings: []listing{{Address: "other:1", Cluster: cluster}}}) {
			t.Error("it judges a cluster whose voters it does not know")
		}
		if !d.knowsVoters(roster{listings: []listing{{Address: late.port.Addr(), Cluster: cluster}, {Address: "new:1"}}}) {
			t.Error("it waits although no other member of its cluster is left")
		}
	})
}

func TestWhenVotersCountAsReplaced(t *testing.T) {
	fresh := func(server string) reply { return reply{Server: server} }
	for name, c := range map[string]struct {
		voters  string
		replies []reply
		want    bool
	}{
		"two replacements":             {"abc", []reply{fresh("x"), fresh("y")}, true},
		"one makes a majority":         {"abc", []reply{fresh("x")}, true},
		"half of the voters":           {"ab", []reply{fresh("x")}, true},
		"no replacement":               {"abc", nil, false},
		"the new one is a non-voter":   {"abc", []reply{{Server: "spare", Cluster: "1"}}, true},
		"only the leader has added it": {"abc", []reply{{Server: "x", Cluster: "1"}}, true},
		"too few replacements":         {"abcde", []reply{fresh("x")}, false},
		"a voter has lost only Kafka":  {"abc", []reply{{Server: "b", Cluster: "1"}, fresh("x")}, false},
		"a voter knows a leader": {
			"abcde", []reply{{Server: "b", Cluster: "1", Leader: "c:1"}, fresh("x")}, false,
		},
		"the new one has joined another":     {"abc", []reply{{Server: "x", Cluster: "2"}}, false},
		"a new server has a voter's address": {"abc", []reply{fresh("b/2")}, true},
	} {
		servers := []raft.Server{{ID: "spare", Suffrage: raft.Nonvoter}}
		for _, id := range c.voters {
			servers = append(servers, raft.Server{ID: raft.ServerID(id), Suffrage: raft.Voter})
		}
		if got := replaced("1", servers, roster{listings: []listing{{Server: "a"}, {Server: "spare"}}},
			c.replies); got != c.want {
			t.Errorf("%s: replaced is %t", name, got)
		}
	}
}

// The successor must count at least the silence that its predecessor had counted. A fresh count
// would be shorter than that at the first look.
func TestANewLeaderContinuesToCountTheSilenceOfAServer(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		p := newPods(t, 3, time.Hour)
		leader, _ := p.leader()
		dead := p.other(leader)
		server := p.instances[dead].self().server()
		p.crash(dead)
		p.eventually("the leader misses "+dead, func() bool { return p.backdate(server, 30*time.Minute) })
		for range 2 {
			p.eventually("all voters have the report", func() bool {
				p.backdate(server, 30*time.Minute)
				return !slices.ContainsFunc(slices.Collect(maps.Values(p.instances)), func(in *instance) bool {
					in.contact.mu.Lock()
					defer in.contact.mu.Unlock()
					return in.contact.mu.reported[server] < 30*time.Minute
				})
			})
			old, in := p.leader()
			p.eventually("another leader", func() bool {
				_ = in.TransferLeadership(t.Context()) // the condition shows the outcome
				now, _ := p.leader()
				return now != old
			})
			var lost time.Duration
			p.eventually("the new leader misses "+dead, func() bool {
				_, in := p.leader()
				lost = in.contact.lostFor(server)
				return lost > 0
			})
			if lost < 30*time.Minute {
				t.Fatalf("the new leader counts %v", lost)
			}
		}
	})
}

// backdate has the leader believe that a silent server has been silent for the given time. It
// reports false if the leader does not miss the server yet.
func (p *pods) backdate(server raft.ServerID, silent time.Duration) bool {
	_, in := p.leader()
	in.contact.mu.Lock()
	defer in.contact.mu.Unlock()
	_, missed := in.contact.mu.since[server]
	if missed {
		in.contact.mu.since[server] = time.Now().Add(-silent)
	}
	return missed
}

func TestOnlyACurrentReportExtendsASilence(t *testing.T) {
	failed := raft.FailedHeartbeatObservation{PeerID: "a"}
	for name, c := range map[string]struct {
		then func(*contact)
		want time.Duration
	}{
		"after an election":    {func(*contact) { time.Sleep(time.Second) }, time.Minute + time.Second},
		"a message without it": {func(c *contact) { c.hear(nil) }, time.Minute},
		"it is old":            {func(*contact) { time.Sleep(reportValidity) }, 0},
		"it was withdrawn":     {func(c *contact) { c.hear(silence{}) }, 0},
		"the server answered": {
			func(c *contact) { c.note(failed); c.note(raft.ResumedHeartbeatObservation{PeerID: "a"}) }, 0,
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			contact := newContact()
			contact.hear(silence{"a": time.Minute})
			contact.note(raft.LeaderObservation{})
			if lost := contact.lostFor("a"); lost != 0 {
				t.Errorf("%s: silent for %v before any heartbeat has failed", name, lost)
			}
			c.then(contact)
			contact.note(failed)
			if contact.lostFor("a") != c.want {
				t.Errorf("%s: silent for %v, want %v", name, contact.lostFor("a"), c.want)
			}
		})
	}
}

// The report is about a server that has recovered, and its withdrawal has not arrived.
func TestALeaderForgetsAReportedServerThatAnswers(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		p := newPods(t, 2, time.Hour)
		leader, in := p.leader()
		server := p.instances[p.other(leader)].self().server()
		in.contact.hear(silence{server: 30 * time.Minute})
		p.eventually("the leader forgets the report", func() bool { return len(in.contact.report(in.otherServers())) == 0 })
		// A report that has merely expired is still stored.
		in.contact.mu.Lock()
		defer in.contact.mu.Unlock()
		if lasted := in.contact.mu.reported[server]; lasted >= 30*time.Minute {
			t.Errorf("a server that answers is reported as silent for %v", lasted)
		}
	})
}

func TestANewLeaderRepeatsAReportUntilItIsDisproved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		contact, servers := newContact(), []raft.Server{{ID: "dead"}, {ID: "back"}, {ID: "well"}}
		contact.hear(silence{"dead": time.Minute, "back": time.Minute, "removed": time.Minute})
		contact.note(raft.LeaderObservation{})
		contact.answered("back")
		time.Sleep(time.Second) // no heartbeat has failed yet
		if got, want := contact.report(servers), (silence{"dead": time.Minute + time.Second}); !maps.Equal(got, want) {
			t.Errorf("the report is %v, want %v", got, want)
		}
		time.Sleep(reportValidity)
		if got := contact.report(servers); len(got) > 0 {
			t.Errorf("an old report is repeated: %v", got)
		}
	})
}

func TestTwoClustersMergeIntoTheOlder(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		p := newPods(t, 2, time.Hour)
		older := p.settled()
		p.side = 1
		fresh := p.add(3)
		p.eventually("a second cluster", func() bool { return len(p.instances[fresh[2]].Status().Servers) == 3 })
		p.side = 0
		p.with(func() {
			for _, m := range p.members {
				m.side = 0
			}
		})
		if after := p.settled(); after != older {
			t.Errorf("cluster %s remains, want %s", after, older)
		}
	})
}

func TestFalseMetadataDoesNotDissolveACluster(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		p := newPods(t, 1, time.Hour)
		p.with(func() {
			older := listing{Server: "liar/1", Address: ports.Free(t), Cluster: "0"}
			p.members = append([]*groupMember{{metadata: []byte("\x00\x01")}, {metadata: older.encode()}}, p.members...)
		})
		before := p.settled()
		p.add(1)
		if after := p.settled(); after != before {
			t.Errorf("cluster %s became %s", before, after)
		}
	})
}

func TestDiscardingDeletesOnlyTheFilesOfRaft(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		p := newPods(t, 1, time.Hour)
		p.attempts(1)
		if err := p.instances[id(0)].raft.Snapshot().Error(); err != nil {
			t.Fatal(err)
		}
		p.crash(id(0))
		p.expire()
		dir := filepath.Join(p.dir, "renamed")
		foreign := filepath.Join(dir, "log", "syslog")
		if err := errors.Join(os.Rename(filepath.Join(p.dir, id(0)), dir), os.WriteFile(foreign, nil, 0o600)); err != nil {
			t.Fatal(err)
		}
		in := p.start("renamed", ports.Free(t))
		p.settled()
		if _, err := os.Stat(foreign); err != nil || in.State().Attempt != 0 {
			t.Errorf("attempt %d is left; the other file: %v", in.State().Attempt, err)
		}
	})
}

func TestDismissKeepsAQuorum(t *testing.T) {
	for _, c := range []struct {
		servers, silent, want []raft.ServerID
	}{
		{[]raft.ServerID{"a", "b"}, nil, nil},
		{[]raft.ServerID{"a", "leaves"}, nil, []raft.ServerID{"leaves"}},
		{[]raft.ServerID{"a", "b", "leaves"}, []raft.ServerID{"b"}, []raft.ServerID{"b", "leaves"}},
		{[]raft.ServerID{"a", "b", "c", "leaves"}, []raft.ServerID{"b"}, []raft.ServerID{"leaves"}},
	} {
		e := electorate{lost: func(id raft.ServerID) time.Duration { return time.Duration(slices.Index(c.silent, id) + 1) }}
		for _, id := range c.servers {
			e.servers = append(e.servers, raft.Server{ID: id, Suffrage: raft.Voter})
		}
		var removed []raft.ServerID
		for _, change := range e.dismiss("leaves") {
			removed = append(removed, change.id)
		}
		if !slices.Equal(removed, c.want) {
			t.Errorf("%+v: removed %v", c, removed)
		}
	}
}

// Instances of different versions read each other's listings.
const goldenListing = `{"server":"pod-1/00ff","address":"[fd00::1]:8471","cluster":"01a2"}`

func TestListingFormat(t *testing.T) {
	want := listing{Server: "pod-1/00ff", Address: "[fd00::1]:8471", Cluster: "01a2"}
	got, err := decodeListing([]byte(`{"later":1,` + goldenListing[1:]))
	if err != nil || got != want || string(want.encode()) != goldenListing {
		t.Errorf("decoded %+v, %v; encoded %s", got, err, want.encode())
	}
}

func FuzzListing(f *testing.F) {
	for _, seed := range []string{
		goldenListing, "", "null", `{"server":"a/b","address":"0.0.0.0:1"}`, `{"server":"a@b/c","address":"h:1"}`,
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		r, invalid := newRoster(rendezvous.View{Members: [][]byte{data}, Connected: true, Stable: true})
		if (invalid == nil) != (len(r.listings) == 1) {
			t.Fatalf("%+v with error %v", r, invalid)
		}
		for _, l := range r.listings {
			again, err := decodeListing(l.encode())
			server, address := splitAddress(serverAddress(raft.ServerID(l.Server), l.Address))
			if err != nil || again != l || string(server) != l.Server || address != l.Address {
				t.Fatalf("%+v became %+v, %v, and %s at %s", l, again, err, server, address)
			}
		}
	})
}
