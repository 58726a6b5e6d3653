package raftcoord

import (
	"errors"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/weirstream/weir/internal/remote/peer"
	"github.com/weirstream/weir/tests/ports"
	"github.com/weirstream/weir/tests/virtual"
)

// The resolver needs the wall clock. A single server cannot lose an election.
func TestAClusterFormsByDNS(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 0)
	c.addresses = []string{"127.0.0.1:0"}
	c.change = func(o *Options) {
		_, port, err := net.SplitHostPort(o.Peer.Addr())
		if err != nil {
			t.Fatal(err)
		}
		o.Peers, o.DNS, o.Expect = nil, net.JoinHostPort("localhost", port), 1
	}
	c.start(id(0), c.addresses[0])
	c.attempts(1)
}

func TestTwoFormACluster(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := started(t, 2)
		c.allAt(c.attempts(2))
		leader, _ := c.leader()
		c.stop(leader)
		c.start(leader, c.addresses[slices.Index([]string{id(0), id(1)}, leader)])
		c.allAt(c.attempts(1))
	})
}

// seen waits until an instance has responses from the given number of others. None of them may be
// in a cluster.
func (c *cluster) seen(by string, others int) {
	c.t.Helper()
	c.eventually(by+" sees the others", func() bool {
		replies, err := c.instances[by].askAll(c.t.Context(), c.instances[by].question())
		for _, r := range replies {
			if r.Cluster != "" {
				c.t.Fatalf("%s is told of cluster %s by %s", by, r.Cluster, r.Server)
			}
		}
		return err == nil && len(replies) == others
	})
}

func TestNoClusterWithoutAllThatAreExpected(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		c.start(id(0), c.addresses[0])
		c.start(id(1), c.addresses[1])
		c.seen(id(0), 1)
		c.seen(id(1), 1)
		for i := range 2 {
			if cluster := c.instances[id(i)].self().Cluster; cluster != "" {
				t.Errorf("two of three have formed cluster %s", cluster)
			}
		}
		c.start(id(2), c.addresses[2])
		c.voters(3)
		c.leader()
	})
}

func TestACrashWhileFormingLosesNothing(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		a := c.start(id(0), c.addresses[0])
		c.start(id(1), c.addresses[1])
		if err := a.adopt("half formed"); err != nil { // what bootstrap does before it writes the log
			t.Fatal(err)
		}
		c.seen(id(1), 1)
		c.kill(id(0))
		c.start(id(0), c.addresses[0])
		c.start(id(2), c.addresses[2])
		c.voters(3)
		if _, in := c.leader(); in.Status().Cluster == "half formed" {
			t.Error("the cluster is one that was never formed")
		}
	})
}

// TestMostCrashAsSoonAsTheClusterIsFormed, before they know of it. It was formed of them as they were.
func TestMostCrashAsSoonAsTheClusterIsFormed(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		var all []reply
		for i := range 3 {
			in := c.start(id(i), c.addresses[i])
			all = append(all, reply{Server: string(in.self().server()), Address: c.addresses[i]})
			c.kill(id(i))
		}
		former := c.start(id(0), c.addresses[0])
		if err := former.adopt("formed"); err != nil {
			t.Fatal(err)
		}
		if err := former.raft.BootstrapCluster(former.firstConfiguration(all)).Error(); err != nil {
			t.Fatal(err)
		}
		c.start(id(1), c.addresses[1])
		c.start(id(2), c.addresses[2])
		c.voters(3)
		c.leader()
	})
}

// TestACrashBetweenTheFirstTwoWrites of the server that forms the cluster leaves a term without an
// entry, and no cluster to wait for.
func TestACrashBetweenTheFirstTwoWrites(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		if err := c.start(id(0), c.addresses[0]).adopt("half formed"); err != nil {
			t.Fatal(err)
		}
		c.kill(id(0))
		log, err := openLog(filepath.Join(c.dir, id(0)))
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(log.SetUint64([]byte(currentTerm), 1), log.Close()); err != nil {
			t.Fatal(err)
		}
		for i := range 3 {
			c.start(id(i), c.addresses[i])
		}
		c.voters(3)
		c.leader()
	})
}

// TestTheLastMomentOfACluster that is given up: what its servers have made this one write is noted as theirs.
func TestTheLastMomentOfACluster(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		in := c.start(id(0), c.addresses[0])
		if err := in.adopt("heard of"); err != nil || !in.release() {
			t.Fatal("it takes part already", err)
		}
		if err := in.store.Set([]byte("LastVoteCand"), []byte("somebody")); err != nil {
			t.Fatal(err)
		}
		kept, _, err := readIdentity(filepath.Join(c.dir, id(0)), "job", id(0))
		if err != nil || kept.Cluster != "heard of" || !kept.Begun || in.letsIn() != "" {
			t.Errorf("the disk is that of %+v, %v, and servers of cluster %q are let in", kept, err, in.letsIn())
		}
	})
}

func TestWhoHasOnlyHeardOfAClusterJoinsAnother(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		for i := range 3 {
			if err := c.start(id(i), c.addresses[i]).adopt("gone with its only disk"); err != nil {
				t.Fatal(err)
			}
		}
		c.voters(3)
		c.allAt(c.attempts(1))
		if _, in := c.leader(); in.Status().Cluster == "gone with its only disk" {
			t.Error("the cluster is one that is gone")
		}
	})
}

func TestAServerOfOneClusterDoesNotAdoptAnother(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := started(t, 1)
		_, in := c.leader()
		before := in.self().Cluster
		if err := in.adopt("another"); err != nil || in.self().Cluster != before {
			t.Errorf("it was in cluster %s, now is in %s, %v", before, in.self().Cluster, err)
		}
	})
}

// What came by the connections of the cluster that is given up must be done before the next is adopted.
func TestGivingUpAClusterEndsItsConnections(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		a := c.start(id(0), c.addresses[0])
		b := c.start(id(1), c.addresses[1])
		for _, in := range []*instance{a, b} {
			if err := in.adopt("x"); err != nil {
				t.Fatal(err)
			}
		}
		conn, err := b.stream.Dial(raft.ServerAddress(a.stream.Addr().String()), patience)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		if !a.release() {
			t.Fatal("nothing came by the connection, and the cluster cannot be given up")
		}
		if err := conn.SetReadDeadline(time.Now().Add(patience / 4)); err != nil {
			t.Fatal(err)
		}
		if _, err := conn.Read(make([]byte, 1)); errors.Is(err, os.ErrDeadlineExceeded) {
			t.Error("the connection of the old cluster is open")
		}
		if _, err := b.stream.Dial(raft.ServerAddress(a.stream.Addr().String()), patience); err == nil ||
			!strings.Contains(err.Error(), `cluster "x" is meant`) {
			t.Errorf("a call of the old cluster: %v", err)
		}
	})
}

func TestTwoInstancesOfOneIDFormNoCluster(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		first := c.start("a", c.addresses[0])
		one := c.start("b", c.addresses[1])
		delete(c.instances, "b")
		c.change = func(o *Options) { o.Dir = filepath.Join(c.dir, "other") }
		other := c.start("b", c.addresses[2])
		delete(c.instances, "b")
		at := func(x, y *instance) string {
			return `is in use at ` + x.port.Addr() + ` and at ` + y.port.Addr() + `: give each instance an id of its own`
		}
		c.eventually("both say why", func() bool {
			return (one.log.has(at(one, other)) || one.log.has(at(other, one))) &&
				(other.log.has(at(one, other)) || other.log.has(at(other, one)))
		})
		// Who calls the other ends. The other goes on where it has not called in time.
		c.eventually("one ends", func() bool { return len(one.done)+len(other.done) > 0 })
		for _, in := range []*instance{one, other} {
			in.cancel()
			var refusal *RefusedError
			if err := c.result(in); err != nil && !errors.As(err, &refusal) {
				t.Errorf("Run returned %v, want a refusal", err)
			}
		}
		if s := first.Status(); len(s.Servers) > 0 {
			t.Errorf("a cluster of %+v was formed", s.Servers)
		}
	})
}

func TestWhoSeesTwoOfOneIDFormsNoCluster(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := newCluster(t, 1)
		c.expect = 3
		c.addresses = append(c.addresses, ports.Free(t), ports.Free(t))
		a := c.start("a", c.addresses[0])
		twice := []reply{{Server: "b/1", Address: "b:1"}, {Server: "b/2", Address: "c:1"}}
		if err := a.bootstrap(t.Context(), twice); err != nil || a.bound() {
			t.Errorf("error %v, formed: %v", err, a.bound())
		}
		if !a.log.has("two instances have the same id") {
			t.Error("nobody is told why")
		}
	})
}

func TestOnlyACertainDuplicateIsForTheOperator(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		fresh := c.start(id(0), c.addresses[0])
		var refusal *RefusedError
		for reason, want := range map[peer.Reason]bool{
			peer.ReasonDuplicate: true, peer.ReasonInUse: false, peer.ReasonSelf: false, peer.ReasonJob: false,
		} {
			err := fresh.unanswered("b:1", &peer.RefusedError{Reason: reason, Detail: "the reason"})
			if got := errors.As(err, &refusal); got != want {
				t.Errorf("%s: %v", reason, err)
			}
		}
	})
}

func TestAllMayMoveAtOnce(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := started(t, 3)
		begun := c.attempts(1)
		c.voters(3)
		for i := range 3 {
			c.stop(id(i))
		}
		for i := range 3 {
			c.addresses[i] = ports.Free(t)
		}
		for i := range 3 {
			c.start(id(i), c.addresses[i])
		}
		if got := c.attempts(1); got != begun+1 {
			t.Errorf("attempt %d after %d", got, begun)
		}
		c.eventually("the cluster has the new addresses", func() bool {
			for _, in := range c.instances {
				for _, s := range in.Status().Servers {
					if s.Address != c.instances[s.Instance].port.Addr() {
						return false
					}
				}
			}
			return true
		})
	})
}

func TestAddressBook(t *testing.T) {
	b := newAddressBook()
	find := func(want string) {
		t.Helper()
		if got := b.find("a/1", "configured:1"); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
	find("configured:1")
	b.hear("a/1", "heard:1")
	find("heard:1")
	b.missed("a/1", "configured:1")
	find("heard:1")
	b.missed("a/1", "heard:1")
	find("configured:1")
	b.hear("a/1", "heard:1")
	for i := range maxMembers {
		b.hear(raft.ServerID(id(i)), "x:1")
	}
	if len(b.mu.heard) > maxMembers {
		t.Errorf("%d addresses are kept", len(b.mu.heard))
	}
}
