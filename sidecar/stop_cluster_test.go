package sidecar_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
)

// oneByOne as a gap between two stops means that each instance has ended before the next is told.
const oneByOne time.Duration = -1

// clusterStop is one way to stop all instances of a job.
type clusterStop struct {
	instances int
	ephemeral bool
	gap       time.Duration
	// leaderAt is the position of the coordinator in the order of the stops.
	leaderAt int
}

func clusterStops() (all []clusterStop) {
	if !testrun.Long() {
		return []clusterStop{
			{2, false, oneByOne, 0}, {3, false, oneByOne, 2}, {3, false, 0, 0}, {5, false, 5 * time.Millisecond, 4},
			{2, true, 0, 1}, {3, true, oneByOne, 0}, {3, true, 5 * time.Millisecond, 1},
		}
	}
	for _, n := range []int{2, 3, 5} {
		for _, gap := range []time.Duration{0, 5 * time.Millisecond, 50 * time.Millisecond, oneByOne} {
			for at := range n {
				all = append(all, clusterStop{n, false, gap, at}, clusterStop{n, true, gap, at})
			}
		}
	}
	return all
}

func TestAWholeClusterStopsAtACheckpoint(t *testing.T) {
	testrun.Slow(t)
	t.Parallel()
	for batch := range slices.Chunk(clusterStops(), 8) {
		var running sync.WaitGroup // the cases mostly wait for elections
		for _, c := range batch {
			running.Go(func() { t.Run(fmt.Sprintf("%+v", c), c.run) })
		}
		running.Wait()
	}
}

func (c clusterStop) run(t *testing.T) {
	g := newEnsemble(t, kafkatest.Fake(t, kfake.GroupMinSessionTimeout(time.Millisecond)).Endpoint,
		c.instances, 2).steady()
	for _, m := range g.members {
		m.settings.Checkpoint.Interval = 10 * time.Second // so that only the stops commit the input
		if s := m.settings.Cluster; c.ephemeral {
			s.Peers, s.Ephemeral, s.Group, s.GroupTimeout, s.RemoveAfter, s.ReformAfter =
				nil, true, "members", time.Second, time.Minute, time.Minute
		}
	}
	g.startAll()
	g.awaitVoters()
	leader := g.role(jobstatus.RoleCoordinator)
	order := slices.Insert(slices.DeleteFunc(slices.Clone(g.members), func(m *instance) bool { return m == leader }),
		c.leaderAt, leader)
	g.produce(200)
	g.e.Until("uncommitted results", func(context.Context) error {
		if n := len(g.e.ReadAll(g.copies)); n < 200 {
			return fmt.Errorf("%d of 200", n)
		}
		return nil
	})
	for _, m := range order {
		if c.gap == oneByOne {
			g.produce(100)
			m.stop()
			continue
		}
		m.job.Stop()
		time.Sleep(c.gap)
	}
	for _, m := range order {
		if m.job != nil {
			m.stop()
		}
	}
	g.wantNothingOpen()
	if written, committed := len(g.e.ReadAll(g.copies)), len(g.e.ReadCommitted(g.copies)); written != committed {
		t.Errorf("%d records were processed, and %d are committed", written, committed)
	}
}

// awaitVoters waits until every instance sees all of them as voters.
func (g *ensemble) awaitVoters() {
	g.t.Helper()
	for _, m := range g.members {
		m.cluster("all instances vote", func(c admin.Cluster) bool {
			return len(c.Servers) == len(g.members) &&
				!slices.ContainsFunc(c.Servers, func(s admin.ClusterServer) bool { return !s.Voter })
		})
	}
}

func (b *bench) wantNothingOpen() {
	b.t.Helper()
	txns, err := sidecar.OpenTransactions(b.t.Context(), b.settings)
	if err != nil {
		b.t.Fatal(err)
	}
	defer txns.Close()
	if list, err := txns.List(b.t.Context()); err != nil || len(list.Open()) > 0 {
		b.t.Fatalf("open transactions: %+v, %v", list, err)
	}
}

// TestASpareKeepsItsVoteForTheLastCheckpoint stops the spare first, without which the coordinator
// has no majority.
func TestASpareKeepsItsVoteForTheLastCheckpoint(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		g := newServiceEnsemble(t, 2, true)
		g.startAll()
		g.awaitWorkers(g.members...)
		spare, leader := g.role(jobstatus.RoleWorker), g.role(jobstatus.RoleCoordinator)
		g.setService(spare, false)
		g.produce(100) // subtasks move only while records wait
		g.awaitWorkers(leader)
		leader.ready()
		g.produce(100)
		spare.stop()
		leader.stop()
		g.wantNothingOpen()
	})
}
