package sidecar_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/raftcoord"
	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
)

// wipe empties the directory of Raft's log.
func (m *instance) wipe() {
	m.e.t.Helper()
	if err := os.RemoveAll(m.settings.Cluster.Dir); err != nil {
		m.e.t.Fatal(err)
	}
}

// refused waits until an instance that runs has ended because the cluster does not want it.
func (m *instance) refused() {
	m.e.t.Helper()
	err := <-m.done
	var refused *raftcoord.RefusedError
	if !errors.As(err, &refused) {
		m.e.t.Errorf("%s: Run returned %v, want a refusal", m.settings.Instance, err)
	}
	m.job = nil
}

// cluster waits until an instance's picture of the cluster is as it should be.
func (m *instance) cluster(what string, ok func(admin.Cluster) bool) (c admin.Cluster) {
	m.e.t.Helper()
	m.e.e.Until(what, func(context.Context) error {
		var there bool
		c, there = m.job.Cluster()
		if !there || !ok(c) {
			return fmt.Errorf("%s sees %+v", m.settings.Instance, c)
		}
		return nil
	})
	return c
}

// remove asks an instance to remove another, and compares what it says.
func (m *instance) remove(other *instance, want admin.Reason, says string) (r admin.Removal) {
	m.e.t.Helper()
	r, err := m.job.Remove(m.e.t.Context(), other.settings.Instance)
	var change *admin.ChangeError
	switch {
	case want == "" && err != nil:
		m.e.t.Fatal(err)
	case want != "" && (!errors.As(err, &change) || change.Reason != want || !strings.Contains(change.Text, says)):
		m.e.t.Fatalf("removing %s: %v, want %s that says %q", other.settings.Instance, err, want, says)
	}
	return r
}

// leads waits until an instance leads the cluster of the given number of voters that answer.
func (g *ensemble) leads(voters int) *instance {
	g.t.Helper()
	m := g.role(jobstatus.RoleCoordinator)
	m.cluster(fmt.Sprintf("it leads %d voters", voters), func(c admin.Cluster) bool {
		n := 0
		for _, s := range c.Servers {
			if s.Voter && s.LostSeconds != nil && *s.LostSeconds == 0 {
				n++
			}
		}
		return n == voters && n == len(c.Servers)
	})
	return m
}

// others are the members other than one.
func (g *ensemble) others(than *instance) (all []*instance) {
	for _, m := range g.members {
		if m != than {
			all = append(all, m)
		}
	}
	return all
}

func TestInstancesAreTakenOutOfAClusterForGood(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		testrun.Slow(t)
		g := newEnsemble(t, kafkatest.Fake(t).Endpoint, 3, 3).steady()
		g.produce(200)
		g.startAll()
		g.awaitCopies()
		leader := g.leads(3)
		workers := g.others(leader)
		gone, stays := workers[0], workers[1]

		c := stays.cluster("a picture with a checkpoint", func(c admin.Cluster) bool {
			return c.Committed > 0 && len(c.Servers) == 3
		})
		if c.Leader != leader.settings.Instance || c.Role != "follower" || c.Servers[0].LostSeconds != nil ||
			len(c.Participants) != 3 {
			t.Errorf("a worker sees %+v", c)
		}
		stays.remove(gone, admin.NotCoordinator, "instance "+leader.settings.Instance+", at "+leader.settings.Cluster.Listen)
		leader.remove(&instance{settings: sidecar.Settings{Instance: "weir-9"}}, admin.NotMember,
			"only weir-0, weir-1, weir-2")

		gone.crash()
		leader.cluster("the crash is noticed", func(c admin.Cluster) bool {
			for _, s := range c.Servers {
				if s.Instance == gone.settings.Instance {
					return s.LostSeconds != nil && *s.LostSeconds > 0
				}
			}
			return false
		})
		leader.remove(stays, admin.NoQuorum, gone.settings.Instance+" has not responded for")
		leader.remove(leader, admin.NoQuorum, "a quorum of 2, and only 1 reachable")
		if r := leader.remove(gone, "",
			""); r != (admin.Removal{Instance: gone.settings.Instance, Voters: 2, Quorum: 2, Answering: 2}) {
			t.Errorf("left: %+v", r)
		}
		gone.start()
		gone.refused()
		g.produce(200)
		g.awaitCopies()

		leader.remove(leader, admin.NotCoordinator, "instance "+stays.settings.Instance)
		stays.cluster("it leads", func(c admin.Cluster) bool { return c.Role == "leader" })
		if r := stays.remove(leader, "", ""); r.Voters != 1 || r.Quorum != 1 {
			t.Errorf("left: %+v", r)
		}
		leader.refused() // while it works
		stays.remove(stays, admin.NoQuorum, "only voter")
		g.produce(200)
		g.awaitCopies()

		gone.wipe()
		gone.start()
		g.leads(2)
		g.produce(200)
		g.awaitCopies()
		g.check()
	})
}

// TestAJobGoesOnFromOneInstance loses two of three instances permanently, the coordinator among
// them.
func TestAJobGoesOnFromOneInstance(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		g := newEnsemble(t, kafkatest.Fake(t).Endpoint, 3, 3)
		for _, m := range g.members {
			m.settings.Cluster.Wait = time.Second // for those that will not come back
		}
		g.produce(200)
		g.startAll()
		g.awaitCopies()
		left := g.role(jobstatus.RoleWorker)
		if _, err := sidecar.Reform(&left.settings); err == nil || !strings.Contains(err.Error(), "in use") {
			t.Fatalf("while it runs: %v", err)
		}
		before := left.cluster("a committed checkpoint", func(c admin.Cluster) bool { return c.Committed > 0 })
		for _, m := range g.others(left) {
			m.crash()
		}
		left.cluster("there is no leader", func(c admin.Cluster) bool { return c.Leader == "" })
		left.remove(left, admin.NotCoordinator, "no instance coordinates")
		left.crash()
		g.produce(200)

		formed, err := sidecar.Reform(&left.settings)
		// One may have begun between the two crashes.
		if err != nil || int64(formed.Committed) < before.Committed || int64(formed.Attempt) < before.Attempt {
			t.Fatalf("%+v, %v; before %+v", formed, err, before)
		}
		left.start()
		g.awaitCopies()
		after := left.cluster("it leads alone", func(c admin.Cluster) bool {
			return c.Role == "leader" && len(c.Servers) == 1
		})
		if after.Cluster == before.Cluster || after.Attempt <= int64(formed.Attempt) {
			t.Errorf("after %+v, before %+v", after, before)
		}
		for _, m := range g.others(left) {
			m.start()
			m.refused()
			m.wipe()
			m.start()
		}
		g.produce(200)
		g.leads(3)
		g.awaitCopies()
		g.check()
	})
}

func TestReformWantsTheFolderOfAnInstance(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		g := newEnsemble(t, kafkatest.Fake(t).Endpoint, 1, 1)
		m := g.members[0]
		for name, c := range map[string]struct {
			dir   string
			holds int
		}{
			"empty":            {t.TempDir(), 0},
			"not there":        {m.settings.Cluster.Dir + "/nothing", 0},
			"something else's": {m.settings.State.Dir, 1},
		} {
			if err := os.WriteFile(m.settings.State.Dir+"/file", nil, 0o600); err != nil {
				t.Fatal(err)
			}
			m.settings.Cluster.Dir = c.dir
			if _, err := sidecar.Reform(&m.settings); err == nil ||
				!strings.Contains(err.Error(), "it has no log of an instance") {
				t.Errorf("%s: %v", name, err)
			}
			if entries, _ := os.ReadDir(c.dir); len(entries) > c.holds {
				t.Errorf("%s: there is more now: %v", name, entries)
			}
		}
	})
}
