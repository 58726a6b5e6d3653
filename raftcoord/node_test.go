package raftcoord

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/weirstream/weir/internal/remote/peer"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/tests/virtual"
)

func TestThreeElectOneAndAgree(t *testing.T) {
	virtual.TestUnlessRace(t, func(t *testing.T) {
		c := started(t, 3)
		c.allAt(c.attempts(3))
		_, in := c.leader()
		if s := in.State(); s.Cluster == "" || s.Cluster != in.Status().Cluster {
			t.Errorf("state of cluster %q, status of %q", s.Cluster, in.Status().Cluster)
		}
		err := in.Apply(t.Context(), NewAttempt{Attempt: 3, Leader: "x", Members: []string{"x"}})
		if !errors.Is(err, ErrStale) {
			t.Errorf("the third attempt again: %v, want ErrStale", err)
		}
	})
}

func TestALostLeaderIsReplaced(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		begun := time.Now()
		for i := range 3 {
			c.start(id(i), c.addresses[i])
		}
		old, in := c.leader()
		t.Logf("lead was called %v after the start of three", time.Since(begun).Round(time.Millisecond))
		attempt := c.attempts(1)
		c.voters(3)
		term := *in.leading.Load()
		begun = time.Now()
		c.kill(old)
		c.eventually("lead is called at another", func() bool {
			for _, in := range c.instances {
				if in.leading.Load() != nil {
					return true
				}
			}
			return false
		})
		t.Logf("lead was called %v after the loss of the leader", time.Since(begun).Round(time.Millisecond))
		if term.Err() == nil {
			t.Error("the old leader was not told")
		}
		if got := c.attempts(1); got != attempt+1 {
			t.Errorf("attempt %d after %d", got, attempt)
		}
		back := c.start(old, in.port.Addr())
		c.allAt(attempt + 1)
		if back.self() != in.self() {
			t.Errorf("came back as %+v, was %+v", back.self(), in.self())
		}
	})
}

// patient is a cluster of three whose timeouts do not pass within a test. Each change of
// its leader therefore has another cause.
func patient(t *testing.T) *cluster {
	c := newCluster(t, 3)
	c.change = func(o *Options) { o.Heartbeat, o.Election, o.Lease = 3*patience, 3*patience, 3*patience }
	for i := range 3 {
		c.start(id(i), c.addresses[i])
	}
	var former *instance
	c.eventually("one that has formed the cluster", func() bool {
		for _, in := range c.instances {
			if in.self().Cluster == "" {
				return false
			}
			if len(in.servers()) == 3 {
				former = in
			}
		}
		return former != nil
	})
	if err := former.stand(); err != nil {
		t.Fatal(err)
	}
	c.voters(3)
	return c
}

func TestALeaderWhoseProcessEndedIsReplacedAtOnce(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := patient(t)
		attempt := c.attempts(1)
		first, in := c.leader()
		c.allAt(attempt)
		c.kill(first)
		c.apply(newAttempt(attempt + 1))
		second, next := c.leader()
		if second == first || next.raft.CurrentTerm() != in.raft.CurrentTerm()+1 {
			t.Errorf("%s leads in term %d after %s in term %d: want another one, in the next term",
				second, next.raft.CurrentTerm(), first, in.raft.CurrentTerm())
		}
	})
}

// TestALeaderThatLosesItsConnectionsStays, for its port answers.
func TestALeaderThatLosesItsConnectionsStays(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := patient(t)
		attempt := c.attempts(1)
		leader, in := c.leader()
		term := in.raft.CurrentTerm()
		c.allAt(attempt)
		for other, follower := range c.instances {
			if other != leader {
				follower.stream.drain()
			}
		}
		c.allAt(c.attempts(1))
		if now, _ := c.leader(); now != leader || in.raft.CurrentTerm() != term {
			t.Errorf("%s leads in term %d, want %s in term %d", now, in.raft.CurrentTerm(), leader, term)
		}
	})
}

// TestAStopAnswersWhoeverWaits has a request under way at the stop, whose caller has gone.
func TestAStopAnswersWhoeverWaits(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := started(t, 1)
		_, in := c.leader()
		release, answer := make(chan struct{}), make(chan error, 1)
		gone, cancel := context.WithCancel(t.Context())
		cancel()
		err := in.request(gone, func() raft.Future {
			<-release
			f := in.raft.Barrier(askTimeout)
			answer <- f.Error()
			return f
		})
		if !errors.Is(err, context.Canceled) {
			t.Errorf("a request whose caller has gone: %v", err)
		}
		in.cancel()
		c.eventually("the stop refuses what comes next", func() bool {
			return errors.Is(in.Apply(t.Context(), newAttempt(9)), ErrUncertain)
		})
		close(release)
		if err := <-answer; err != nil {
			t.Errorf("what was asked before the stop: %v", err)
		}
		c.stop("weir-0")
	})
}

func TestAFollowerFarBehindGetsASnapshot(t *testing.T) {
	virtual.TestUnlessRace(t, func(t *testing.T) {
		c := started(t, 3)
		c.attempts(1)
		leader, _ := c.leader()
		behind := c.other(leader)
		address := c.instances[behind].port.Addr()
		c.kill(behind)
		last := c.attempts(4)
		_, in := c.leader()
		reload := in.raft.ReloadableConfig()
		reload.TrailingLogs = 1
		if err := in.raft.ReloadConfig(reload); err != nil {
			t.Fatal(err)
		}
		if err := in.raft.Snapshot().Error(); err != nil {
			t.Fatal(err)
		}
		back := c.start(behind, address)
		c.allAt(last)
		c.eventually("a snapshot at the follower", func() bool { return back.raft.Stats()["last_snapshot_index"] != "0" })
		c.allAt(c.attempts(1))
	})
}

func TestARestartOfAllKeepsTheState(t *testing.T) {
	virtual.TestUnlessRace(t, func(t *testing.T) {
		c := started(t, 3)
		attempt := c.attempts(5)
		for i := range 3 {
			c.stop(id(i))
		}
		for i := range 3 {
			c.start(id(i), c.addresses[i])
		}
		c.allAt(attempt)
		var err error
		c.eventually("an answer of a leader", func() bool {
			_, in := c.leader()
			err = in.Apply(t.Context(), newAttempt(attempt))
			return !errors.Is(err, ErrNotLeader) && !errors.Is(err, ErrUncertain)
		})
		if !errors.Is(err, ErrStale) {
			t.Errorf("the same attempt after a restart: %v, want ErrStale", err)
		}
	})
}

func TestAStopHandsLeadershipOver(t *testing.T) {
	virtual.TestUnlessRace(t, func(t *testing.T) {
		c := patient(t)
		leader, in := c.leader()
		delete(c.instances, leader)
		in.cancel() // its port stays open, so only a hand-over makes another leader
		c.leader()
		if err := c.result(in); err != nil {
			t.Error(err)
		}
	})
}

func TestALeaderThatGivesUpIsRelieved(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := started(t, 3)
		c.voters(3)
		leader, in := c.leader()
		in.resign <- errors.New("no luck here")
		c.eventually("another leader", func() bool {
			next, _ := c.leader()
			return next != leader
		})
	})
}

func TestALoneLeaderIsCalledAgain(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := started(t, 1)
		_, in := c.leader()
		first := in.leading.Load()
		in.resign <- nil
		c.eventually("lead is called again", func() bool { now := in.leading.Load(); return now != nil && now != first })
		c.attempts(1)
	})
}

func TestLeadershipIsTransferred(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := patient(t)
		leader, in := c.leader()
		if err := c.instances[c.other(leader)].TransferLeadership(t.Context()); !errors.Is(err, ErrNotLeader) {
			t.Errorf("a follower: %v, want ErrNotLeader", err)
		}
		term := *in.leading.Load()
		if err := in.TransferLeadership(t.Context()); err != nil {
			t.Fatal(err)
		}
		select {
		case <-term.Done():
		case <-time.After(patience):
			t.Fatal("lead was not told")
		}
		c.eventually("another leader", func() bool {
			next, _ := c.leader()
			return next != leader
		})
	})
}

// A voter that does not answer may have as much of the log as the others: it must not be the one that is chosen.
func TestLeadershipGoesToOneThatAnswers(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := patient(t)
		c.allAt(c.attempts(1))
		leader, in := c.leader()
		gone := in.successors()[0]
		c.kill(instanceOf(gone.ID))
		c.eventually("its loss is noticed", func() bool { return in.contact.lostFor(gone.ID) > 0 })
		if next := in.successors()[0]; next.ID == gone.ID {
			t.Errorf("the first to try is %s, which is gone", next.ID)
		}
		if err := in.TransferLeadership(t.Context()); err != nil {
			t.Fatal(err)
		}
		if next, _ := c.leader(); next == leader {
			t.Error("it leads still")
		}
	})
}

// Who runs the present attempt can go on with it: others may have been left out of it for a reason.
func TestLeadershipGoesToOneThatTakesPart(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := patient(t)
		leader, in := c.leader()
		for i := range 2 {
			last := in.successors()[1]
			attempt := newAttempt(record.Attempt(i + 1))
			attempt.Leader, attempt.Members = leader, []string{leader, instanceOf(last.ID)}
			if err := in.Apply(t.Context(), attempt); err != nil {
				t.Fatal(err)
			}
			if next := in.successors()[0]; next.ID != last.ID {
				t.Errorf("the first to try is %s, and %s takes part", next.ID, last.ID)
			}
		}
	})
}

func TestLeadershipGoesToTheInstanceThatLeadNames(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := patient(t)
		leader, in := c.leader()
		last := instanceOf(in.successors()[1].ID)
		in.resign <- fmt.Errorf("wrapped: %w", &HandOverError{To: last, Cause: errors.New("transferring leadership")})
		next := leader
		c.eventually("another leader", func() bool {
			next, _ = c.leader()
			return next != leader
		})
		if next != last {
			t.Errorf("%s leads, want %s", next, last)
		}
	})
}

func TestALoneLeaderCannotHandOver(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := started(t, 1)
		_, in := c.leader()
		if err := in.TransferLeadership(t.Context()); !errors.Is(err, ErrHandOver) {
			t.Errorf("error %v, want ErrHandOver", err)
		}
		c.attempts(1)
	})
}

func TestAFollowerDoesNotApply(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := started(t, 3)
		leader, _ := c.leader()
		follower := c.instances[c.other(leader)]
		if err := follower.Apply(t.Context(), newAttempt(1)); !errors.Is(err, ErrNotLeader) {
			t.Errorf("error %v, want ErrNotLeader", err)
		}
		if err := follower.Remove(t.Context(), leader); !errors.Is(err, ErrNotLeader) {
			t.Errorf("error %v, want ErrNotLeader", err)
		}
	})
}

func TestALeaderWithoutItsMajorityIsDeposed(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := started(t, 3)
		c.voters(3)
		leader, in := c.leader()
		term := *in.leading.Load()
		for i := range 3 {
			if id(i) != leader {
				c.kill(id(i))
			}
		}
		select {
		case <-term.Done():
		case <-time.After(patience):
			t.Fatal("a leader without a majority was not told")
		}
		if !errors.Is(context.Cause(term), errDeposed) {
			t.Errorf("the cause is %v", context.Cause(term))
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := in.Apply(ctx, newAttempt(1)); err == nil {
			t.Error("a command was applied without a majority")
		}
	})
}

func TestChangedTellsOfLeaderAndState(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := started(t, 3)
		leader, _ := c.leader()
		follower := c.instances[c.other(leader)]
		changed := follower.Changed()
		want := c.attempts(1)
		c.allAt(want)
		select {
		case <-changed:
		case <-time.After(patience):
			t.Error("a change of the state was not told")
		}
		changed = follower.Changed()
		c.kill(leader)
		select {
		case <-changed:
		case <-time.After(patience):
			t.Error("the loss of the leader was not told")
		}
	})
}

// faultyLog fails or holds its writes when it is told to.
type faultyLog struct {
	logStore
	fail atomic.Bool
	hold chan struct{}
	mu   sync.Mutex
}

var errFsync = errors.New("input/output error")

func (l *faultyLog) StoreLogs(logs []*raft.Log) error {
	l.mu.Lock()
	hold := l.hold
	l.mu.Unlock()
	if hold != nil {
		<-hold
	}
	if l.fail.Load() {
		return errFsync
	}
	return l.logStore.StoreLogs(logs)
}

// withFaultyLeader runs three instances, and returns the leader and its log.
func withFaultyLeader(t *testing.T, change func(*Options)) (*cluster, string, *faultyLog) {
	c := newCluster(t, 3)
	c.change = change
	logs := make(map[string]*faultyLog)
	for i := range 3 {
		c.startOn(id(i), c.addresses[i], func(dir string) (logStore, error) {
			log, err := openLog(dir)
			logs[id(i)] = &faultyLog{logStore: log}
			return logs[id(i)], err
		})
	}
	c.voters(3)
	leader, _ := c.leader()
	return c, leader, logs[leader]
}

func TestAFailedWriteIsFatal(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c, leader, log := withFaultyLeader(t, nil)
		in := c.instances[leader]
		delete(c.instances, leader)
		log.fail.Store(true)
		if err := in.Apply(t.Context(), newAttempt(1)); err == nil {
			t.Error("the command was applied without a disk")
		}
		if err := c.result(in); !errors.Is(err, ErrDisk) || !errors.Is(err, errFsync) {
			t.Errorf("Run returned %v, want ErrDisk", err)
		}
		c.leader()
	})
}

func TestAHungDiskEndsTheLeader(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c, leader, log := withFaultyLeader(t, func(o *Options) { o.DiskTimeout = 3 * time.Second })
		in := c.instances[leader]
		delete(c.instances, leader)
		hold := make(chan struct{})
		log.mu.Lock()
		log.hold = hold
		log.mu.Unlock()
		applied := make(chan error, 1)
		term := *in.leading.Load()
		go func() { applied <- in.Apply(term, newAttempt(1)) }()
		if err := c.result(in); !errors.Is(err, ErrDisk) {
			t.Errorf("Run returned %v, want ErrDisk", err)
		}
		if err := <-applied; err == nil {
			t.Error("the command was applied on a hung disk")
		}
		c.leader()
		c.attempts(1)
		close(hold) // a real process would have exited; release the goroutines
		c.eventually("the end of the hung server", func() bool { return in.raft.State() == raft.Shutdown })
	})
}

func TestOneProcessUsesADirectory(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := started(t, 1)
		c.leader()
		second := c.instances[id(0)].opts
		if _, err := Open(second); !errors.Is(err, errInUse) {
			t.Errorf("error %v, want that the directory is in use", err)
		}
	})
}

func TestADiskIsOneInstances(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := started(t, 1)
		c.attempts(1)
		c.stop(id(0))
		port, err := peer.Listen(peer.Options{
			Listen: "127.0.0.1:0", Job: "job", Instance: "other", Network: virtual.NetworkOf(t),
		})
		if err != nil {
			t.Fatal(err)
		}
		defer port.Close()
		dir := filepath.Join(c.dir, id(0))
		if _, err := Open(Options{Job: "job", Peer: port, Dir: dir, Peers: c.addresses}); !errors.Is(err, errForeignDisk) {
			t.Errorf("another instance: %v, want %v", err, errForeignDisk)
		}
		if err := os.Remove(filepath.Join(dir, identityFile)); err != nil {
			t.Fatal(err)
		}
		if _, err := Open(Options{Job: "job", Peer: port, Dir: dir, Peers: c.addresses}); !errors.Is(err, errForeignDisk) {
			t.Errorf("a log of nobody: %v, want %v", err, errForeignDisk)
		}
	})
}

func TestOptionsReportEveryFault(t *testing.T) {
	port, err := peer.Listen(peer.Options{Listen: "127.0.0.1:0", Job: "job", Instance: "a/b"})
	if err != nil {
		t.Fatal(err)
	}
	defer port.Close()
	_, err = Open(Options{Job: "job", Peer: port, Peers: []string{"nowhere"}, Expect: 2, Lease: time.Hour, MaxVoters: -1})
	if err == nil {
		t.Fatal("nothing was found")
	}
	for _, want := range []string{
		"no directory", "2 instances are expected of 1", "lease of 1h", "-1 voters", "nowhere", "a/b",
	} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("%q is not in %v", want, err)
		}
	}
}

func TestACommandOfALaterVersionEndsTheNode(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := started(t, 1)
		attempt := c.attempts(1)
		_, in := c.leader()
		delete(c.instances, id(0))
		later := []byte(`{"version":3,"kind":"unheard_of","body":{}}`)
		if f := in.raft.Apply(later, time.Second); f.Error() != nil || f.Response() == nil {
			t.Errorf("the command of a later version: %v, %v", f.Error(), f.Response())
		}
		if err := c.result(in); !errors.Is(err, ErrFormat) || !strings.Contains(err.Error(), "that wrote it") {
			t.Errorf("Run returned %v, want ErrFormat", err)
		}
		back := c.start(id(0), c.addresses[0]) // it is still in the log
		delete(c.instances, id(0))
		if err := c.result(back); !errors.Is(err, ErrFormat) {
			t.Errorf("Run returned %v after a restart, want ErrFormat", err)
		}
		if got := back.State().Attempt; got != attempt {
			t.Errorf("attempt %d, want %d", got, attempt)
		}
	})
}
