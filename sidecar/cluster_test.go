package sidecar_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/ports"
	"github.com/weirstream/weir/tests/spectest"
	"github.com/weirstream/weir/tests/virtual"
	"github.com/weirstream/weir/topology"
)

// ensemble is a job of several instances in this process.
type ensemble struct {
	*bench
	members []*instance
}

// instance is one of them, running or not.
type instance struct {
	e        *ensemble
	settings sidecar.Settings
	job      *sidecar.Job
	done     chan error
	cancel   context.CancelFunc
}

func newEnsemble(t *testing.T, e *kafkatest.Endpoint, n, subtasks int) *ensemble {
	t.Helper()
	g := &ensemble{bench: newBench(t, e, statestore.Pebble)}
	var peers []string
	for range n {
		peers = append(peers, ports.Free(t))
	}
	for i := range n {
		s := g.settings
		s.Instance, s.Subtasks = fmt.Sprintf("weir-%d", i), subtasks
		s.State.Dir = t.TempDir()
		s.Logger = slog.New(slog.NewTextHandler(t.Output(), nil)).With("at", s.Instance)
		s.Cluster = &sidecar.Clustering{
			Listen: peers[i], Peers: peers, Expect: n, Dir: t.TempDir(), JoinAtOnce: true, Wait: time.Minute,
			MemberTimeout: 5 * time.Second, Network: virtual.NetworkOf(t),
			Heartbeat: 500 * time.Millisecond, Election: 500 * time.Millisecond, Lease: 500 * time.Millisecond,
		}
		g.members = append(g.members, &instance{e: g, settings: s})
	}
	return g
}

// steady is for tests that count on their leader: a machine that stalls for a moment does not
// depose it. Elections take seconds then.
func (g *ensemble) steady() *ensemble {
	for _, m := range g.members {
		c := m.settings.Cluster
		c.Heartbeat, c.Election, c.Lease = 2*time.Second, 2*time.Second, 2*time.Second
	}
	return g
}

func (m *instance) start() {
	m.e.t.Helper()
	job := sidecar.New(m.settings)
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() {
		done <- job.Run(ctx)
		job.Close()
	}()
	m.job, m.done, m.cancel = job, done, cancel
	m.e.t.Cleanup(func() { m.crash() })
}

// crash ends an instance without a hand-over, if it runs.
func (m *instance) crash() {
	if m.job == nil {
		return
	}
	m.cancel()
	if err := <-m.done; !errors.Is(err, context.Canceled) {
		m.e.t.Errorf("%s: Run returned %v", m.settings.Instance, err)
	}
	m.job = nil
}

func (m *instance) stop() {
	m.e.t.Helper()
	m.job.Stop()
	if err := <-m.done; err != nil {
		m.e.t.Errorf("%s: Run returned %v after a stop", m.settings.Instance, err)
	}
	m.job = nil
}

// stopAll stops one instance after the other.
func (g *ensemble) stopAll() {
	g.t.Helper()
	for _, m := range g.members {
		m.stop()
	}
}

// ends asks for a stop and returns what Run did.
func (m *instance) ends() error {
	m.job.Stop()
	err := <-m.done
	m.job = nil
	return err
}

func (g *ensemble) startAll() {
	for _, m := range g.members {
		m.start()
	}
}

// role waits until the instances that run agree on who does what, and returns the first with a role.
func (g *ensemble) role(role jobstatus.Role) (found *instance) {
	g.t.Helper()
	g.e.Until(fmt.Sprintf("every instance sees all of them, one as %s", role), func(context.Context) error {
		found = nil
		running := slices.DeleteFunc(slices.Clone(g.members), func(m *instance) bool { return m.job == nil })
		for _, m := range running {
			s := m.job.Status()
			if s.State != jobstatus.Running || len(s.Members) != len(running) {
				return fmt.Errorf("%s is %s (%s) and sees %v", m.settings.Instance, s.State, s.Reason, s.Members)
			}
			for _, seen := range s.Members {
				if seen.Role == role && seen.Instance == m.settings.Instance {
					found = m
				}
			}
		}
		if found == nil {
			return errors.New("none has the role")
		}
		return nil
	})
	return found
}

// acceptCluster takes members away from a job and gives them back, while it works.
func acceptCluster(t *testing.T, e *kafkatest.Endpoint, subtasks int) {
	g := newEnsemble(t, e, 3, subtasks).steady() // a new leader would wait a minute for the crashed worker
	g.produce(500)
	g.startAll()
	g.awaitCopies()
	for _, role := range []jobstatus.Role{jobstatus.RoleCoordinator, jobstatus.RoleWorker} {
		m := g.role(role)
		t.Logf("%s, %s, crashes", m.settings.Instance, role)
		m.crash()
		g.produce(500)
		g.awaitCopies()
		m.start()
		m = g.role(role)
		t.Logf("%s, %s, leaves", m.settings.Instance, role)
		m.stop()
		g.produce(500)
		g.awaitCopies()
		m.start()
		g.produce(500)
		g.role(role)
		g.awaitCopies()
	}
	g.stopAll()
	g.check()
}

// TestAStopSaysWhatBecameOfTheWork: a worker leaves it to others, which one that has lost the others cannot.
func TestAStopSaysWhatBecameOfTheWork(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		g := newEnsemble(t, kafkatest.Fake(t).Endpoint, 3, 3).steady()
		g.produce(100)
		g.startAll()
		g.awaitCopies()
		worker := g.role(jobstatus.RoleWorker)
		job := worker.job
		worker.stop()
		if got := job.Ending(); got != "a checkpoint is committed, and the other instances continue" {
			t.Errorf("a worker has stopped: %s", got)
		}
		// As a worker it could still be elected, by the vote of a coordinator that ends.
		last := g.role(jobstatus.RoleCoordinator)
		g.role(jobstatus.RoleWorker).crash()
		last.cluster("there is no leader", func(c admin.Cluster) bool { return c.Leader == "" })
		g.e.Until("the last one knows that it is alone", func(context.Context) error {
			if last.job.Status().Peers.Coordinates {
				return errors.New("it coordinates the job")
			}
			return nil
		})
		var stop *sidecar.StopError
		if err := last.ends(); !errors.As(err, &stop) || !strings.Contains(err.Error(), "no instance coordinates the job") {
			t.Errorf("the last one has stopped: %v", err)
		}
	})
}

// TestAStopLeavesTheWorkToOthersThoughOneIsLost: the last checkpoint cannot be completed then, and
// those that are left need none.
func TestAStopLeavesTheWorkToOthersThoughOneIsLost(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		fake := kafkatest.Fake(t)
		g := newEnsemble(t, fake.Endpoint, 3, 3).steady()
		g.produce(100)
		g.startAll()
		g.awaitCopies()
		coordinator, worker := g.role(jobstatus.RoleCoordinator), g.role(jobstatus.RoleWorker)
		committing, lost := make(chan struct{}, 100), make(chan struct{})
		fake.ControlKey(int16(kmsg.EndTxn), func(kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			fake.SleepControl(func() {
				committing <- struct{}{}
				<-lost
			})
			return nil, nil, false
		})
		<-committing
		job, done := coordinator.job, coordinator.done
		job.Stop()
		worker.crash()
		g.e.Until("the coordinator misses the worker", func(context.Context) error {
			if len(job.Status().Failures) == 0 {
				return errors.New("no failure")
			}
			return nil
		})
		close(lost)
		if err := <-done; err != nil || !strings.Contains(job.Ending(), "another instance coordinates the job") {
			t.Errorf("the coordinator has stopped: %s, error %v", job.Ending(), err)
		}
		coordinator.job = nil
		worker.start() // one alone is no majority
		g.produce(100)
		g.awaitCopies()
		g.check()
	})
}

// TestAStoreOfItsOwnEndsAnInstance, and not the others: they go on without it.
func TestAStoreOfItsOwnEndsAnInstance(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		g := newEnsemble(t, kafkatest.Fake(t).Endpoint, 3, 3).steady()
		g.startAll()
		worker := g.role(jobstatus.RoleWorker)
		worker.stop()
		worker.settings.Checkpoint.Store.Dir = t.TempDir()
		worker.start()
		var other *failure.OtherStoreError
		if err := <-worker.done; !errors.As(err, &other) || other.Store != worker.settings.Checkpoint.Store.Dir {
			t.Errorf("the instance ended with %v", err)
		}
		worker.job = nil
		g.produce(100)
		g.awaitCopies()
	})
}

// TestBrokersOfAnotherClusterEndAnInstance, and not the others, though there are topics of the same names.
func TestBrokersOfAnotherClusterEndAnInstance(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		g := newEnsemble(t, kafkatest.Fake(t).Endpoint, 3, 3).steady()
		g.startAll()
		worker := g.role(jobstatus.RoleWorker)
		worker.stop()
		staging := kafkatest.Fake(t, kfake.ClusterID("staging"))
		for topic, partitions := range map[string]int{g.in: 4, g.counts: 4, g.copies: 2} {
			staging.CreateExactTopic(topic, partitions)
		}
		worker.settings.Kafka.Brokers = staging.Brokers()
		worker.start()
		var other *failure.OtherKafkaError
		if err := <-worker.done; !errors.As(err, &other) || other.Own != "staging" {
			t.Errorf("the instance ended with %v", err)
		}
		worker.job = nil
		g.produce(100)
		g.awaitCopies()
	})
}

// TestAnInstanceThatCannotKeepStateIsLeftOut, as where its disk is full or damaged.
func TestAnInstanceThatCannotKeepStateIsLeftOut(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		g := newEnsemble(t, kafkatest.Fake(t).Endpoint, 3, 3).steady()
		g.startAll()
		worker := g.role(jobstatus.RoleWorker)
		worker.stop()
		folder := filepath.Join(worker.settings.State.Dir, worker.settings.Job, "count")
		if err := errors.Join(os.RemoveAll(folder), os.WriteFile(folder, nil, 0o600)); err != nil {
			t.Fatal(err)
		}
		worker.start()
		g.e.Until("an attempt without the instance", func(context.Context) error {
			for _, m := range worker.job.Status().Members {
				if m.Instance == worker.settings.Instance && strings.Contains(m.LeftOut, "state.dir") {
					return nil
				}
			}
			return errors.New("it takes part")
		})
		g.produce(100)
		g.awaitCopies()
	})
}

func TestClusterOnFake(t *testing.T) {
	virtual.TestUnlessRace(t, func(t *testing.T) {
		acceptCluster(t, kafkatest.Fake(t).Endpoint, 5)
	})
}

// TestSubtasksThatWriteToABrokerAreTogether: at first, when nothing has a place yet.
func TestSubtasksThatWriteToABrokerAreTogether(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		fake := kafkatest.Fake(t)
		g := newEnsemble(t, fake.Endpoint, 2, 4).steady()
		for topic, leaders := range map[string][]int32{g.counts: {0, 0, 1, 1}, g.copies: {0, 0}} {
			for partition, node := range leaders {
				if err := fake.MoveTopicPartition(topic, int32(partition), node); err != nil {
					t.Fatal(err)
				}
			}
		}
		g.startAll()
		g.role(jobstatus.RoleCoordinator)
		for _, m := range g.members[0].job.Status().Members {
			if !slices.Equal(m.Subtasks, []int{0, 1}) && !slices.Equal(m.Subtasks, []int{2, 3}) {
				t.Errorf("%s runs %v: both instances write to both brokers", m.Instance, m.Subtasks)
			}
		}
		g.stopAll()
	})
}

// ready waits until /readyz would say that the next instance may be restarted, and returns the job as m saw it then.
func (m *instance) ready() (s jobstatus.Status) {
	m.e.t.Helper()
	m.e.e.Until(m.settings.Instance+" is ready", func(context.Context) error {
		s = m.job.Status()
		return s.Ready(time.Minute)
	})
	return s
}

// place is what m is in a picture of the job.
func (m *instance) place(s jobstatus.Status) jobstatus.Member {
	i := slices.IndexFunc(s.Members, func(of jobstatus.Member) bool { return of.Instance == m.settings.Instance })
	if i < 0 {
		m.e.t.Fatalf("%s is not among %v", m.settings.Instance, s.Members)
	}
	return s.Members[i]
}

// TestTheNextMayGo restarts one instance after the other, each as soon as the one before is ready:
// that has work then, and what it does is committed.
func TestTheNextMayGo(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		testrun.Slow(t)
		g := newEnsemble(t, kafkatest.Fake(t).Endpoint, 3, 3)
		g.produce(300)
		g.startAll()
		for _, m := range g.members {
			m.ready()
		}
		for _, m := range g.members {
			m.stop()
			g.produce(100)
			m.start()
			s := m.ready()
			if own := m.place(s); len(own.Subtasks) != 1 || len(s.Members) != 3 {
				t.Errorf("%s is ready with subtasks %v, and %d instances", own.Instance, own.Subtasks, len(s.Members))
			}
			if c := s.Checkpoints.Committed; c.Restored || c.Time.Before(s.AttemptStarted) {
				t.Errorf("%s is ready with checkpoint %d, of before its attempt", m.settings.Instance, c.ID)
			}
		}
		g.awaitCopies()
		g.stopAll()
		g.check()
	})
}

// TestASpareIsReady when a checkpoint is committed since it is there, though it has no work.
func TestASpareIsReady(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		g := newEnsemble(t, kafkatest.Fake(t).Endpoint, 3, 3).steady()
		for _, m := range g.members {
			m.settings.Cluster.JoinAtOnce = false
		}
		g.startAll()
		worker := g.role(jobstatus.RoleWorker)
		worker.stop()
		g.role(jobstatus.RoleWorker) // the others go on without it: it would get its place back before that
		worker.start()
		s := worker.ready()
		if own := worker.place(s); own.Role != jobstatus.RoleSpare || s.Checkpoints.Committed.Time.Before(own.Since) {
			t.Errorf("ready as %s since %v, with a commit at %v", own.Role, own.Since, s.Checkpoints.Committed.Time)
		}
	})
}

// TestAnErrorThatAnOperatorDecidesEndsAllInstances: a record that no instance can process, where the policy is to fail.
func TestAnErrorThatAnOperatorDecidesEndsAllInstances(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		g := newEnsemble(t, kafkatest.Fake(t).Endpoint, 3, 3).steady()
		graph, faults := topology.Compile(topology.Spec{
			Job:       g.settings.Job,
			Sources:   []topology.SourceSpec{{Name: "src", Topic: g.in, Format: "json"}},
			Operators: []topology.OperatorSpec{{Name: "some", From: []string{"src"}, Args: spectest.Filter("x > 0")}},
			Sinks:     []topology.SinkSpec{{Name: "copies", Topic: g.copies, From: []string{"some"}, Format: "json"}},
		})
		if len(faults) > 0 {
			t.Fatal(faults)
		}
		for _, m := range g.members {
			m.settings.Graph = graph
		}
		g.startAll()
		g.role(jobstatus.RoleCoordinator)
		g.e.Produce(g.in, kafkatest.Record{Partition: 2, Value: []byte("no JSON")})
		for _, m := range g.members {
			err := <-m.done
			m.job = nil
			var decides interface{ OperatorDecides() bool }
			if !errors.As(err, &decides) || !decides.OperatorDecides() || !strings.Contains(err.Error(), g.in+"-2") {
				t.Errorf("%s ended with %v", m.settings.Instance, err)
			}
		}
	})
}
