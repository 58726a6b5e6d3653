package sidecar_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/spectest"
	"github.com/weirstream/weir/tests/virtual"
	"github.com/weirstream/weir/topology"
)

// revised returns the pipeline of the bench after a change.
func (b *bench) revised(change func(*topology.Spec)) *topology.Graph {
	b.t.Helper()
	spec := topology.Spec{
		Job:       b.settings.Job,
		Sources:   []topology.SourceSpec{{Name: "src", Topic: b.in, Format: "raw"}},
		Operators: []topology.OperatorSpec{counter("count")},
		Sinks: []topology.SinkSpec{
			{Name: "counts", Topic: b.counts, From: []string{"count"}, Format: "int64"},
			{Name: "copies", Topic: b.copies, From: []string{"src"}},
		},
	}
	change(&spec)
	graph, faults := topology.Compile(spec)
	if len(faults) > 0 {
		b.t.Fatal(faults)
	}
	return graph
}

func counter(name string) topology.OperatorSpec {
	return topology.OperatorSpec{
		Name: name, From: []string{"src"}, Key: "key", Args: spectest.Aggregate("count", "count()"),
	}
}

// alsoCopyingTo returns a revision that the bench's own can replace again without a loss of state.
func (b *bench) alsoCopyingTo(topic string) *topology.Graph {
	return b.revised(func(s *topology.Spec) {
		s.Sinks = append(s.Sinks, topology.SinkSpec{Name: "more", Topic: topic, From: []string{"src"}})
	})
}

// newRoll returns n instances, of which the first three have processed some records.
func newRoll(t *testing.T, n, subtasks int, prepare func(*ensemble)) *ensemble {
	t.Helper()
	g := newEnsemble(t, kafkatest.Fake(t).Endpoint, n, subtasks).steady()
	for _, m := range g.members {
		m.settings.Cluster.Expect, m.settings.Version = 3, "1.2.3"
	}
	prepare(g)
	g.produce(100)
	for _, m := range g.members[:3] {
		m.start()
	}
	g.awaitCopies()
	return g
}

func unchanged(*ensemble) {}

// restart stops the instance if it runs, and starts it with a pipeline.
func (m *instance) restart(pipeline *topology.Graph) {
	m.e.t.Helper()
	if m.job != nil {
		m.stop()
	}
	m.settings.Graph = pipeline
	m.start()
}

// awaitRevision waits until the job has committed with a pipeline and a number of workers, and
// lists all instances that run. It returns the coordinator.
func (g *ensemble) awaitRevision(pipeline *topology.Graph, workers int) (coordinator *instance) {
	g.t.Helper()
	s := g.settings
	s.Graph = pipeline
	want, err := sidecar.Revision(s)
	if err != nil {
		g.t.Fatal(err)
	}
	g.e.Until(fmt.Sprintf("a commit of revision %s with %d workers", want, workers), func(context.Context) error {
		running := 0
		coordinator = nil
		for _, m := range g.members {
			if m.job == nil {
				continue
			}
			running++
			if m.job.Status().Peers != nil && m.job.Status().Peers.Coordinates {
				coordinator = m
			}
		}
		if coordinator == nil {
			return errors.New("no instance coordinates")
		}
		job, active := coordinator.job.Status(), 0
		for _, m := range job.Members {
			if len(m.Subtasks) > 0 && m.Revision == want && m.Version == coordinator.settings.Version {
				active++
			}
		}
		if job.Revision != want || active != workers || len(job.Members) != running {
			return fmt.Errorf("revision %s runs with %+v", job.Revision, job.Members)
		}
		return job.Ready(time.Minute)
	})
	return coordinator
}

// awaitRefusal waits until the instance is not ready, for a reason that contains text.
func (m *instance) awaitRefusal(text string) {
	m.e.t.Helper()
	m.e.e.Until(m.settings.Instance+" names the obstacle "+text, func(context.Context) error {
		s := m.job.Status()
		if err := s.Ready(time.Minute); err == nil || !strings.Contains(err.Error(), "cannot take over the job") ||
			!strings.Contains(err.Error(), text) {
			return errors.Join(errors.New("it does not"), err)
		}
		return nil
	})
}

// goesOn checks that the job processes further records exactly once.
func (g *ensemble) goesOn() {
	g.t.Helper()
	g.produce(50)
	g.awaitCopies()
	g.check()
}

// logged counts the log lines with a text that the instance writes from its next start on.
func (m *instance) logged(text string) *lines {
	l := &lines{text: text}
	m.settings.Logger = slog.New(slog.NewTextHandler(io.MultiWriter(m.e.t.Output(), l), nil)).
		With("at", m.settings.Instance)
	return l
}

func TestASurgeChangesTheRevisionWithAMajority(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		g := newRoll(t, 5, 3, unchanged)
		before, after := g.settings.Graph, g.alsoCopyingTo(g.e.CreateTopic("more", 1))
		g.members[3].restart(after)
		g.members[3].ready()
		g.awaitRevision(before, 3)
		g.members[0].stop()
		g.members[4].restart(after)
		g.members[4].ready()
		g.awaitRevision(before, 2).stop()
		g.awaitRevision(after, 2)
		g.goesOn()
	})
}

func TestALossDoesNotUndoARollButAMajorityDoes(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		g := newRoll(t, 3, 3, unchanged)
		before, after := g.settings.Graph, g.alsoCopyingTo(g.e.CreateTopic("more", 1))

		// All instances restart at once, and the minority does not run even for a moment.
		for _, m := range g.members {
			m.crash()
		}
		minority := g.members[0].logged("msg=processing")
		for i, pipeline := range []*topology.Graph{before, after, after} {
			g.members[i].restart(pipeline)
		}
		lost := g.awaitRevision(after, 2)
		lost.crash()
		g.awaitRevision(after, 1)
		g.goesOn()
		if n := minority.count(); n > 0 {
			t.Errorf("the old revision has run %d attempts", n)
		}

		lost.restart(before)
		g.awaitRevision(before, 2)
		g.goesOn()
	})
}

func TestARevisionThatLosesStateStallsTheRoll(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		g := newRoll(t, 3, 3, unchanged)
		before := g.settings.Graph
		after := g.revised(func(s *topology.Spec) { s.Operators, s.Sinks = nil, s.Sinks[1:] })
		for _, m := range g.members[1:] {
			m.restart(after)
			m.awaitRefusal("has state that the pipeline would drop")
		}
		g.awaitRevision(before, 1)
		g.goesOn()

		// Without an instance that can run it, the job ends.
		g.members[0].stop()
		for _, m := range g.members[1:] {
			err := <-m.done
			m.job = nil
			var decides interface{ OperatorDecides() bool }
			if !errors.As(err, &decides) || !decides.OperatorDecides() || !strings.Contains(err.Error(), "count") {
				t.Errorf("%s ended with %v", m.settings.Instance, err)
			}
		}
	})
}

func TestARevisionWaitsForItsTopic(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		g := newRoll(t, 3, 3, unchanged)
		topic := g.copies + "-more"
		before, after := g.settings.Graph, g.alsoCopyingTo(topic)
		for _, m := range g.members[1:] {
			m.restart(after)
			m.awaitRefusal(topic)
		}
		g.awaitRevision(before, 1)
		g.e.CreateExactTopic(topic, 1)
		g.awaitRevision(after, 2)
		g.goesOn()
	})
}

func TestAClusterWithOneRevisionWaitsForItsTopic(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		g := newRoll(t, 3, 3, unchanged)
		topic := g.copies + "-more"
		after := g.alsoCopyingTo(topic)
		g.stopAll()
		for _, m := range g.members {
			m.restart(after)
		}
		g.e.Until("the leader waits for the topic", func(context.Context) error {
			if !slices.ContainsFunc(g.members, func(m *instance) bool {
				return waitsFor(m.job, "the cluster is not ready", topic)
			}) {
				return errors.New("no instance does")
			}
			return nil
		})
		g.e.CreateExactTopic(topic, 1)
		g.awaitRevision(after, 3)
		g.goesOn()
	})
}

// The check does not read the offsets of consumer groups, so only an attempt finds this fault.
func TestARevisionThatFailsToStartHandsTheJobBack(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		g := newRoll(t, 3, 3, unchanged)
		before := g.settings.Graph
		after := g.revised(func(s *topology.Spec) {
			s.Sources = append(s.Sources, topology.SourceSpec{
				Name: "more", Topic: g.e.CreateTopic("more", 1), Format: "raw", Start: topology.Start{Group: "without-offsets"},
			})
			s.Sinks[1].From = []string{"src", "more"}
		})
		g.members[1].restart(after)
		g.members[1].ready()

		// If the instance that completes the majority were ready, a roll would stop the last old one.
		g.members[2].restart(after)
		for deadline := time.Now().Add(kafkatest.Patience); time.Now().Before(deadline); time.Sleep(time.Millisecond) {
			s := g.members[2].job.Status()
			err := s.Ready(time.Minute)
			if err == nil {
				t.Fatal("the instance is ready before its revision has committed a checkpoint")
			}
			if strings.Contains(err.Error(), "without-offsets") {
				break
			}
		}
		for _, m := range g.members[1:] {
			m.awaitRefusal("without-offsets")
		}
		g.awaitRevision(before, 1)
		g.goesOn()
	})
}

func TestARollbackRequestLetsTheOldRevisionTakeOver(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		g := newRoll(t, 3, 3, unchanged)
		before, saved := g.settings.Graph, g.savepoint("before")
		after := g.revised(func(s *topology.Spec) {
			s.Operators = append(s.Operators, counter("again"))
			s.Sinks = append(s.Sinks, topology.SinkSpec{
				Name: "more", Topic: g.e.CreateTopic("more", 1), From: []string{"again"}, Format: "int64",
			})
		})
		old, undone := g.members[0], g.members[2]
		g.members[1].restart(after)
		undone.restart(after)
		g.awaitRevision(after, 2)
		g.goesOn()

		// The old instance must stay ready, or a StatefulSet would not replace it.
		g.e.Until("the old instance finds the new state", func(context.Context) error {
			s := old.job.Status()
			if s.Peers.Check.Result != jobstatus.CheckSuperseded {
				return fmt.Errorf("its check is %+v", s.Peers.Check)
			}
			return s.Ready(time.Minute)
		})
		undone.restart(before)
		undone.awaitRefusal("again")
		g.awaitRevision(after, 1)
		g.requestRollback(saved, func(*checkpoint.Rollback) {})
		g.awaitRevision(before, 2)
		g.produced += 50 // the records since the savepoint are copied again
		g.awaitCopies()
	})
}

// rebalances returns a function that counts the graceful restarts of instances that start later.
func (g *ensemble) rebalances() func() int {
	var logs []*lines
	for _, m := range g.members {
		logs = append(logs, m.logged("taking a checkpoint to rebalance"))
	}
	return func() (n int) {
		for _, l := range logs {
			n += l.count()
		}
		return n
	}
}

func TestJoinsAndALeaveShareOneRestart(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		var rebalances func() int
		g := newRoll(t, 6, 6, func(g *ensemble) {
			rebalances = g.rebalances()
			for _, m := range g.members {
				m.settings.Cluster.JoinDelay = time.Hour
			}
		})
		pipeline, worker := g.settings.Graph, g.role(jobstatus.RoleWorker)
		for _, m := range g.members[3:5] {
			m.start()
		}
		for _, m := range g.members[3:5] {
			if own := m.place(m.ready()); own.Role != jobstatus.RoleSpare {
				t.Errorf("%s has not waited for further joins: %+v", own.Instance, own)
			}
		}
		worker.stop()
		g.awaitRevision(pipeline, 4)
		if n := rebalances(); n != 1 {
			t.Errorf("%d rebalances", n)
		}
		g.goesOn()
	})
}

func TestAJoinEndsItsWaitAndFurtherInstancesAreSpares(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		var rebalances func() int
		g := newRoll(t, 6, 5, func(g *ensemble) {
			rebalances = g.rebalances()
			for _, m := range g.members {
				m.settings.Cluster.JoinDelay = 200 * time.Millisecond
			}
		})
		pipeline, spare := g.settings.Graph, g.members[5]
		g.members[3].start()
		g.awaitRevision(pipeline, 4)
		g.members[4].start()
		g.awaitRevision(pipeline, 5)
		spare.start()
		if own := spare.place(spare.ready()); own.Role != jobstatus.RoleSpare || own.LeftOut != "" || rebalances() != 2 {
			t.Errorf("after %d rebalances, the instance beyond the subtasks is %+v", rebalances(), own)
		}
		g.role(jobstatus.RoleWorker).crash()
		g.awaitRevision(pipeline, 5)
		g.goesOn()
	})
}

func (m *instance) awaitReason(text string) {
	m.e.t.Helper()
	m.e.e.Until(m.settings.Instance+" is not ready because of: "+text, func(context.Context) error {
		s := m.job.Status()
		if err := s.Ready(time.Minute); err == nil || !strings.Contains(err.Error(), text) {
			return errors.Join(errors.New("it gives no such reason"), err)
		}
		return nil
	})
}

func TestALoneCanaryDropsNoState(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		d := newDeployment(t)
		before := d.settings.Graph
		after := d.revised(func(s *topology.Spec) { s.Operators, s.Sinks = nil, s.Sinks[1:] })
		var dropCount []string
		start := func(pipeline *topology.Graph, wait time.Duration) (*instance, *lines) {
			m := d.newPod()
			m.settings.Cluster.TakeoverAfter, m.settings.Version = wait, "1.2.3"
			if pipeline == after {
				m.settings.Restore.DropState = dropCount
			}
			drops := m.logged("dropping state")
			m.restart(pipeline)
			return m, drops
		}
		old, _ := start(before, time.Hour)
		d.processes(50)
		edited := old.settings
		edited.Graph = after
		dropCount = plannedDrop(t, edited, d.catalog(), "count")

		// The canary inherits the cluster.
		canary, drops := start(after, time.Hour)
		canary.ready()
		old.stop()
		canary.awaitReason("has 1 of the 2 instances that a takeover needs")
		canary.stop()

		// The canary forms a new cluster, which has no record of the revision.
		canary, laterDrops := start(after, time.Hour)
		canary.awaitReason("has 1 of the 2 instances that a takeover needs")
		old, _ = start(before, time.Hour)
		d.processes(50)
		d.check()
		if n := drops.count() + laterDrops.count(); n > 0 {
			t.Fatalf("the canary has dropped state %d times", n)
		}

		// A majority does not wait.
		old.stop()
		second, _ := start(after, time.Hour)
		d.processes(50)
		canary.stop()
		second.stop()

		// A minority runs after its wait.
		start(before, 200*time.Millisecond)
		d.processes(50)
	})
}

func TestASpareWithAnotherStoreIsNotReady(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		g := newRoll(t, 5, 3, unchanged)
		g.awaitRevision(g.settings.Graph, 3)
		for i, pipeline := range []*topology.Graph{g.settings.Graph, g.alsoCopyingTo(g.e.CreateTopic("more", 1))} {
			spare := g.members[3+i]
			spare.settings.Checkpoint.Store.Dir = t.TempDir()
			spare.restart(pipeline)
		}
		g.members[3].awaitReason("is not the store that the coordinator uses")
		g.members[4].awaitRefusal("is not the store that the coordinator uses")
	})
}
