package task

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"time"

	"github.com/weirstream/weir/exchange"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// narrow is a sink that has room for one write, until the subtask has nothing else to do. A barrier
// does not wait for the first part of what is owed.
type narrow struct {
	wake    func()
	written func(record.CheckpointID)
	held    int
	writes  int
	// endless has it take everything.
	endless bool
}

func (n *narrow) Begin(record.Identity) {}
func (n *narrow) Full() bool            { return n.held > 0 }

func (n *narrow) Write(int, []record.Record) error {
	n.held++
	if n.held > 2 && !n.endless {
		return errors.New("written to without room")
	}
	n.writes++
	return nil
}

func (n *narrow) Flush() {
	if n.held > 0 {
		n.held = 0
		n.wake()
	}
}

func (n *narrow) Barrier(id record.CheckpointID, _ record.Identity) { n.written(id) }

// TestWhatABarrierOwesWaitsForRoom: a million keys may have changed, whose results must not all be
// in memory. The next barrier waits as well, and one that is to overtake does not.
func TestWhatABarrierOwesWaitsForRoom(t *testing.T) {
	for name, a := range map[string]Alignment{
		"aligned": {}, "late": {Timeout: time.Nanosecond}, "unaligned": {Unaligned: true},
	} {
		t.Run(name, func(t *testing.T) {
			plan := telling(countPlan(1))
			plan.Steps[0].Out = []topology.Target{{Kind: topology.ToOutput, Index: 1}}
			owe(t, plan, a)
		})
	}
}

// owe runs a plan over keys in one batch, with two barriers behind it, into a narrow sink.
func owe(t *testing.T, plan *topology.Plan, a Alignment) {
	keys := []string{"a", "b", "c", "d", "e"}
	waker := NewWaker()
	mesh := exchange.NewMesh(exchange.MeshOptions{
		Edges: len(plan.Edges), Subtasks: 1, Limit: 1 << 20, Forward: func(int) bool { return false },
		Wake: func(int) { waker.Wake() },
	})
	in := &script{keys: [][]string{keys}, read: []int{0}, trigger: map[int]func(){}}
	sink := &narrow{wake: waker.Wake, endless: !a.never()}
	reported := make(chan Report, 2)
	s, err := New(Options{
		Plan: plan, Waker: waker, Source: &scriptSource{script: in, mine: []int{0}, batch: len(keys)}, Sink: sink,
		Mesh: mesh, InFlight: 2,
		State:     func(int) (State, error) { return mapState{&tableMap{m: map[string][]byte{}}}, nil },
		Positions: map[record.SourcePartition]record.Position{{}: {}}, Logger: slog.New(slog.DiscardHandler), Alignment: a,
		Report: func(_ context.Context, r Report) error { reported <- r; return nil },
		Keep: func(context.Context, record.CheckpointID, int, []Overtaken) (record.InFlight, error) {
			return record.InFlight{}, nil
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	sink.written = s.Written
	in.trigger[1] = func() {
		s.Trigger(record.Barrier{Checkpoint: 1})
		s.Trigger(record.Barrier{Checkpoint: 2, Final: true})
	}
	s.Begin(record.Identity{TransactionalID: "t"})
	if err := s.Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	for n := record.CheckpointID(1); n <= 2; n++ {
		if r := <-reported; r.Checkpoint != n {
			t.Errorf("checkpoint %d is reported, want %d", r.Checkpoint, n)
		}
	}
	// The records are copied as well, and counted in three parts.
	if writes := 1 + 3 + 2*len(keys); a.never() && sink.writes != writes {
		t.Errorf("%d writes, want %d", sink.writes, writes)
	}
}

// stuck is state that is not durable before the attempt ends.
type stuck struct {
	mapState
	saving chan struct{}
}

func (s stuck) Freeze(record.CheckpointID) Snapshot { return s }

func (s stuck) Persist(ctx context.Context) (record.StateHandle, error) {
	close(s.saving)
	<-ctx.Done()
	return record.StateHandle{}, context.Cause(ctx)
}

// picky is an operator that refuses what comes once state is being written.
type picky struct {
	count
	saving chan struct{}
}

func (p *picky) Process(b *record.Batch) error {
	select {
	case <-p.saving:
		return &RecordError{Operator: "count", Cause: errors.New("picky")}
	default:
		return p.count.Process(b)
	}
}

func (p *picky) ProcessPart(b *record.Batch, _ int) (rest []record.Record, err error) {
	return nil, p.Process(b)
}

// flood is a source that always has a record.
type flood struct{ Source }

func (flood) Release(*record.Batch) {}

func (flood) Poll() *record.Batch {
	return &record.Batch{Records: []record.Record{{Key: []byte("k"), Group: record.NoGroup}}}
}

// TestTheReasonOfAnEnd is the record that cannot be processed, and not the checkpoint that is cut
// short by that: the first must not be tried again.
func TestTheReasonOfAnEnd(t *testing.T) {
	waker, saving := NewWaker(), make(chan struct{})
	plan := countPlan(1)
	plan.Steps[0].New = func(o topology.OperatorContext) (verb.Operator, error) {
		table, err := o.State("counts")
		return &picky{count: count{table}, saving: saving}, err
	}
	mesh := exchange.NewMesh(exchange.MeshOptions{
		Edges: len(plan.Edges), Subtasks: 1, Limit: 1 << 20, Forward: func(int) bool { return false },
		Wake: func(int) { waker.Wake() },
	})
	sink := &narrow{wake: waker.Wake}
	s, err := New(Options{
		Plan: plan, Waker: waker, Source: flood{}, Sink: sink, Mesh: mesh, InFlight: 2,
		State:     func(int) (State, error) { return stuck{mapState{&tableMap{m: map[string][]byte{}}}, saving}, nil },
		Positions: map[record.SourcePartition]record.Position{{}: {}}, Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	sink.written = s.Written
	s.Begin(record.Identity{TransactionalID: "t"})
	s.Trigger(record.Barrier{Checkpoint: 1})
	var refused *RecordError
	if err := s.Run(t.Context()); !errors.As(err, &refused) {
		t.Errorf("the subtask ends with %v", err)
	}
}
