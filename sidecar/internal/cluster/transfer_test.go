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

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/raftcoord"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/settings"
	"github.com/weirstream/weir/sidecar/internal/status"
	"github.com/weirstream/weir/tests/ports"
	"github.com/weirstream/weir/topology"
)

// testInstance is a Node that runs no subtasks.
type testInstance struct {
	t        *testing.T
	settings settings.Settings
	node     *Node
	stop     func()
}

type emptyView struct{}

func (emptyView) Own() admin.Status    { return admin.Status{} }
func (emptyView) Status() admin.Status { return admin.Status{} }

func newTestInstances(t *testing.T) (all []*testInstance) {
	peers := []string{ports.Free(t), ports.Free(t), ports.Free(t)}
	for i, peer := range peers {
		id := fmt.Sprint("weir-", i)
		all = append(all, &testInstance{t: t, settings: settings.Settings{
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
// beginning of each term in which the instance coordinates, and steps down if that fails.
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
	node, err := Join(Options{Settings: &s, Status: status.NewTracker(s.Logger), View: emptyView{}})
	if err != nil {
		in.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	in.node, in.stop = node, func() { cancel(); running.Wait() }
	in.t.Cleanup(in.stop)
	running.Go(func() {
		_, err := node.Run(ctx, func(ctx context.Context) error {
			if err := coordinates(ctx, in); err != nil {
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

// TestRestartedWorkersDoNotChangeThePipeline restarts both workers of the last attempt with a new
// pipeline and gives one of them the leadership. They must return it to the previous coordinator
// while that runs, and must not wait for it once it has stopped.
func TestRestartedWorkersDoNotChangeThePipeline(t *testing.T) {
	all := newTestInstances(t)
	terms := make(chan *testInstance, 100)
	report := func(_ context.Context, in *testInstance) error {
		terms <- in
		return nil
	}
	old, workers := all[0], all[1:]
	old.start("old", func(ctx context.Context, in *testInstance) error {
		n := in.node.LastAttempt() + 1
		attempt := raftcoord.NewAttempt{Attempt: n, Leader: in.settings.Instance, Members: []string{"weir-0", "weir-1", "weir-2"}}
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
	for _, in := range workers {
		in.stop()
		in.start("new", report)
		in.awaitLeader()
	}
	for len(terms) == 0 && old.node.raft.TransferLeadership(t.Context()) != nil {
		time.Sleep(10 * time.Millisecond) // a busy machine has caused an election
	}
	if next := <-terms; next != old {
		t.Fatalf("%s coordinates with the new pipeline while %s runs", next.settings.Instance, old.settings.Instance)
	}
	old.stop()
	for <-terms == old {
		t.Log("the old coordinator had another term")
	}
}

// awaitLeader waits until the instance knows a leader.
func (in *testInstance) awaitLeader() {
	for !in.node.led(in.t.Context()) {
		in.t.Log(in.settings.Instance, "knows no leader yet")
	}
}

func TestWhoGetsTheLeadership(t *testing.T) {
	state := raftcoord.State{Attempt: 3, Leader: "b", Participants: []string{"b", "c"}}
	for name, c := range map[string]struct {
		here []memberStatus
		want string
	}{
		"a worker with another pipeline":   {[]memberStatus{{id: "b"}, {id: "c", other: true}}, "c"},
		"not one that leaves":              {[]memberStatus{{id: "c", leaves: true, other: true}}, ""},
		"not one with the same pipeline":   {[]memberStatus{{id: "c"}}, ""},
		"not one that was excluded itself": {[]memberStatus{{id: "d", other: true}}, ""},
	} {
		if got := new(transfers).next(state, c.here); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestTransfersReachEveryWorkerAndEnd(t *testing.T) {
	state := raftcoord.State{Attempt: 3, Leader: "b", Participants: []string{"b", "c", "d"}}
	var counted transfers
	turns := func(committed int, ids ...string) (got []string) {
		state.Committed = record.CheckpointID(committed)
		counted.resetAfterCommit(state.Committed)
		var here []memberStatus
		for _, id := range ids {
			here = append(here, memberStatus{id: id, other: true})
		}
		for next := counted.next(state, here); counted.add(next, 3); next = counted.next(state, here) {
			got = append(got, next)
		}
		return got
	}
	for _, c := range []struct{ got, want []string }{
		{turns(7, "b", "c"), []string{"b", "c", "b"}},
		{turns(7, "b", "c", "d"), []string{"d"}},
		{turns(8, "c"), []string{"c", "c", "c"}},
	} {
		if !slices.Equal(c.got, c.want) {
			t.Errorf("transfers to %v, want %v", c.got, c.want)
		}
	}
}
