package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/raftcoord"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/instance/status"
	"github.com/weirstream/weir/sidecar/internal/run/worker"
	"github.com/weirstream/weir/tests/ports"
	"github.com/weirstream/weir/topology"
)

// testInstance is a Node that runs no subtasks.
type testInstance struct {
	t         *testing.T
	settings  settings.Settings
	catalog   *checkpoint.Catalog
	node      *Node
	stop      func()
	owesPause bool
}

// peersView shows only how an instance and the others get along.
type peersView struct{ node *Node }

func (v *peersView) Brief() jobstatus.Status  { return v.Status() }
func (v *peersView) Own() jobstatus.Status    { return jobstatus.Status{Peers: v.node.Peers(false)} }
func (v *peersView) Status() jobstatus.Status { return v.Own() }

func newTestInstances(t *testing.T) (all []*testInstance) {
	store, err := checkpoint.NewDir(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	catalog, err := checkpoint.NewCatalog(store, "j")
	if err != nil {
		t.Fatal(err)
	}
	peers := []string{ports.Free(t), ports.Free(t), ports.Free(t)}
	for i, peer := range peers {
		id := fmt.Sprint("weir-", i)
		all = append(all, &testInstance{t: t, catalog: catalog, settings: settings.Settings{
			Job: "j", Instance: id, Logger: slog.New(slog.NewTextHandler(t.Output(), nil)).With("at", id),
			Cluster: &settings.Clustering{
				Listen: peer, Peers: peers, Expect: len(peers), Dir: t.TempDir(), Wait: time.Hour, MemberTimeout: time.Minute,
				Heartbeat: time.Second, Election: time.Second, Lease: time.Second,
			},
		}})
	}
	return all
}

// start runs the instance with a pipeline that writes to topic. It calls coordinates at the
// beginning of each term in which the instance coordinates, and steps down after a passing error.
func (in *testInstance) start(topic string, coordinates func(context.Context, *testInstance) error) {
	in.t.Helper()
	s := in.settings
	graph, faults := topology.Compile(topology.Spec{
		Job:     s.Job,
		Sources: []topology.SourceSpec{{Name: "in", Topic: "in", Format: "raw"}},
		Sinks:   []topology.SinkSpec{{Name: "out", Topic: topic, From: []string{"in"}}},
	})
	if len(faults) > 0 {
		in.t.Fatal(faults)
	}
	s.Graph = graph
	view := new(peersView)
	node, err := Join(Options{
		Settings: &s, Status: status.NewTracker(s.Logger), View: view, Catalog: in.catalog,
		OwesPause: func(context.Context) bool { return in.owesPause },
		Check:     func(context.Context) error { return nil },
		Host:      worker.NewHost(worker.Env{Settings: &s, Catalog: in.catalog}),
	})
	if err != nil {
		in.t.Fatal(err)
	}
	view.node = node
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	in.node, in.stop = node, func() { cancel(); running.Wait() }
	in.t.Cleanup(in.stop)
	running.Go(func() {
		_, err := node.Run(ctx, func(ctx context.Context) error {
			if err := coordinates(ctx, in); cannotRun(err) {
				return err
			} else if err != nil {
				return errors.Join(errStepDown, err)
			}
			<-ctx.Done()
			return context.Cause(ctx)
		})
		if !errors.Is(err, context.Canceled) {
			in.t.Errorf("%s ended with %v", s.Instance, err)
		}
	})
}

// TestARestartedWorkerDoesNotChangeThePipeline restarts a worker of the last attempt with a new
// pipeline and gives it the leadership. It must return the leadership at a tie, and must not wait
// for the previous coordinator once that has stopped.
func TestARestartedWorkerDoesNotChangeThePipeline(t *testing.T) {
	all := newTestInstances(t)
	terms := make(chan *testInstance, 100)
	report := func(_ context.Context, in *testInstance) error {
		terms <- in
		return nil
	}
	old, workers := all[0], all[1:]
	old.start("old", func(ctx context.Context, in *testInstance) error {
		n := in.node.LastAttempt() + 1
		attempt := raftcoord.NewAttempt{
			Attempt: n, Leader: in.settings.Instance, Members: []string{"weir-0", "weir-1", "weir-2"},
		}
		if err := in.node.Register(ctx, attempt, raftcoord.Restored{Attempt: n}); err != nil {
			return err
		}
		return report(ctx, in)
	})
	for _, in := range workers {
		in.start("old", func(context.Context, *testInstance) error {
			return &raftcoord.HandOverError{To: old.settings.Instance, Cause: errors.New("the test transfers leadership")}
		})
	}
	<-terms
	workers[0].stop()
	workers[0].start("new", report)
	workers[0].awaitLeader()
	workers[1].stop()
	for len(terms) == 0 && old.node.raft.TransferLeadership(t.Context()) != nil {
		time.Sleep(10 * time.Millisecond) // a busy machine has caused an election
	}
	if next := <-terms; next != old {
		t.Fatalf("%s coordinates with the new pipeline while %s runs", next.settings.Instance, old.settings.Instance)
	}
	old.stop()
	workers[1].start("new", report)
	for <-terms == old {
		t.Log("the old coordinator had another term")
	}
}

func TestARebuildWithoutItsPauseWaitsForTheFormerPipeline(t *testing.T) {
	all := newTestInstances(t)
	refusals, former := make(chan *testInstance, 100), make(chan struct{}, 100)
	for _, in := range all {
		in.start("new", func(_ context.Context, in *testInstance) error {
			refusals <- in
			return new(failure.NotPausedError)
		})
	}
	leader := <-refusals
	other := all[(slices.Index(all, leader)+1)%len(all)]
	other.stop()
	other.owesPause = true
	other.start("old", func(ctx context.Context, in *testInstance) error {
		if _, err := in.node.gather(ctx, time.Hour, func([]*remote) bool { return in.node.Outvoted() }); err != nil {
			return err
		}
		if err := in.node.transfers.awaitMajority(ctx); errors.Is(err, errTransfer) {
			t.Error("a new leader with the former pipeline hands over without its pause")
		}
		former <- struct{}{}
		return nil
	})

	for len(former) == 0 && !t.Failed() { // an instance that ends fails the test
		time.Sleep(10 * time.Millisecond)
	}
}

// awaitLeader waits until the instance knows a leader.
func (in *testInstance) awaitLeader() {
	for !in.node.led(in.t.Context()) {
		in.t.Log(in.settings.Instance, "knows no leader yet")
	}
}

func TestOffersToAnUnprovenRevisionPause(t *testing.T) {
	var o offers
	now := time.Now()
	for range maxOffers {
		if o.exhausted("new", now) {
			t.Fatalf("exhausted after %d offers", o.count)
		}
		o.add("new", now)
	}
	if !o.exhausted("new", now) || o.exhausted("another", now) || o.exhausted("new", now.Add(offerPause)) {
		t.Error("the pause must apply to one revision, and must end")
	}
}
