package task

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirstream/weir/exchange"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/verb"
)

// watched is a source that always has a record, a sink, and a state that looks whether the source
// is read while it is written.
type watched struct {
	still
	*endless
	polls, meanwhile atomic.Int64
	polled           chan struct{}
}

func (w *watched) Poll() *record.Batch {
	if w.polls.Add(1) == 1 {
		close(w.polled)
	}
	return &record.Batch{Records: []record.Record{{Key: []byte("k"), Group: record.NoGroup}}}
}

func (w *watched) Release(*record.Batch)               {}
func (w *watched) Full() bool                          { return false }
func (w *watched) Freeze(record.CheckpointID) Snapshot { return w }

func (w *watched) Persist(context.Context) (record.StateHandle, error) {
	before := w.polls.Load()
	// The wait only gives a faulty subtask time to poll. A correctly paused one passes however long
	// this takes.
	for end := time.Now().Add(20 * time.Millisecond); w.polls.Load() == before && time.Now().Before(end); {
		time.Sleep(time.Millisecond)
	}
	w.meanwhile.Add(w.polls.Load() - before)
	return record.StateHandle{}, nil
}

// TestSynchronousSnapshotsStandStill reads nothing while state is written.
func TestSynchronousSnapshotsStandStill(t *testing.T) {
	waker := NewWaker()
	w := &watched{
		still: still{mapState{&tableMap{m: map[string][]byte{"all": make([]byte, 8)}}}}, endless: &endless{},
		polled: make(chan struct{}),
	}
	plan := countPlan(1)
	mesh := exchange.NewMesh(exchange.MeshOptions{
		Edges: len(plan.Edges), Subtasks: 1, Limit: 1 << 20, Forward: func(int) bool { return false },
		Wake: func(int) { waker.Wake() },
	})
	reports := make(chan Report, 1)
	var s *Subtask
	sink := written{w.endless, func(n record.CheckpointID) { s.Written(n) }}
	s, err := New(Options{
		Plan: plan, Waker: waker, Source: w, Sink: sink, Mesh: mesh, InFlight: 2, Synchronous: true,
		Logger:    slog.New(slog.DiscardHandler),
		State:     func(int) (State, error) { return w, nil },
		Positions: map[record.SourcePartition]record.Position{{}: {}},
		Report:    func(_ context.Context, r Report) error { reports <- r; return nil },
	})
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error)
	go func() { ended <- s.Run(t.Context()) }()
	s.Begin(record.Identity{TransactionalID: "t"})
	<-w.polled
	const checkpoints = 5
	for n := record.CheckpointID(1); n <= checkpoints; n++ {
		s.Trigger(record.Barrier{Checkpoint: n, Final: n == checkpoints})
		if r := <-reports; r.Checkpoint != n {
			t.Fatalf("checkpoint %d is reported, want %d", r.Checkpoint, n)
		}
	}
	if err := <-ended; err != nil {
		t.Fatal(err)
	}
	if n := w.meanwhile.Load(); n > 0 {
		t.Errorf("%d batches were read while state was written", n)
	}
}

// written is a sink that has acknowledged everything at the barrier.
type written struct {
	*endless
	tell func(record.CheckpointID)
}

func (w written) Barrier(n record.CheckpointID, _ record.Identity) { w.tell(n) }

var _ verb.Table = still{}
