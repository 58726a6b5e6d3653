package task

import (
	"context"
	"encoding/binary"
	"log/slog"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/weirstream/weir/exchange"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// runAlone has one subtask process the records of a partition, in batches of the given size, and
// returns what it has written by output.
func runAlone(
	t *testing.T, plan *topology.Plan, keys []string, batch int, restored []Restored,
) map[int][]record.Record {
	t.Helper()
	waker := NewWaker()
	mesh := exchange.NewMesh(exchange.MeshOptions{
		Edges: len(plan.Edges), Subtasks: 1, Limit: 1 << 20, Forward: func(int) bool { return false },
		Wake: func(int) { waker.Wake() },
	})
	in := &script{keys: [][]string{keys}, read: []int{0}, trigger: map[int]func(){}}
	sink := &collector{
		rand: rand.New(rand.NewPCG(1, 1)), wake: waker.Wake, now: map[int][]record.Record{},
		sealed: map[record.CheckpointID]map[int][]record.Record{},
	}
	s, err := New(Options{
		Plan: plan, Waker: waker, Source: &scriptSource{script: in, mine: []int{0}, batch: batch}, Sink: sink,
		Mesh: mesh, InFlight: 1, Restored: restored,
		State:     func(int) (State, error) { return mapState{&tableMap{m: map[string][]byte{}}}, nil },
		Positions: map[record.SourcePartition]record.Position{{}: {}}, Logger: slog.New(slog.DiscardHandler),
		Report: func(context.Context, Report) error { return nil },
	})
	if err != nil {
		t.Fatal(err)
	}
	sink.written = s.Written
	in.trigger[len(keys)/batch] = func() { s.Trigger(record.Barrier{Checkpoint: 1, Final: true}) }
	s.Begin(record.Identity{TransactionalID: "t"})
	if err := s.Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	return sink.sealed[1]
}

// TestPartsKeepTheirOrder where two operators of one chain leave records for later, whenever the sink is full.
func TestPartsKeepTheirOrder(t *testing.T) {
	plan := countPlan(1)
	again := plan.Steps[0]
	again.Name = "again"
	plan.Steps = append(plan.Steps, again)
	plan.Steps[0].Out = []topology.Target{{Kind: topology.ToStep, Index: 1}}
	plan.Steps[1].Out = []topology.Target{{Kind: topology.ToOutput, Index: 1}}
	var keys []string
	for i := range 200 {
		keys = append(keys, string(rune('a'+i%3)))
	}
	got := runAlone(t, plan, keys, 20, nil)[1]
	if len(got) != len(keys) {
		t.Fatalf("%d results, want %d", len(got), len(keys))
	}
	for i, r := range got {
		if n := binary.BigEndian.Uint64(r.Value); r.Offset != int64(i) || n != uint64(i/3+1) {
			t.Fatalf("result %d is that of record %d, and counts %d", i, r.Offset, n)
		}
	}
}

// inflating is an operator that makes a whole part of each record, and notes the memory that those are in.
type inflating struct {
	verb.Operator
	places map[*byte]bool
}

func (o inflating) ProcessPart(b *record.Batch, bytes int) ([]record.Record, error) {
	rest := b.Records[1:]
	b.Records = b.Records[:1:1]
	b.Records[0].Value = b.Alloc(bytes)
	o.places[&b.Records[0].Value[0]] = true
	return rest, nil
}

// TestPartsShareTheirMemory where there is always room, as before a filter: the results of one
// batch could take gigabytes.
func TestPartsShareTheirMemory(t *testing.T) {
	const parts = 100
	op := inflating{places: map[*byte]bool{}}
	s := &Subtask{
		opts: Options{Plan: &topology.Plan{Steps: make([]topology.Step, 1)}}, chains: []*chain{{}},
		steps: []step{{parted: op, rest: new(rest)}},
	}
	s.stats.detail = &detail{Steps: make([]StepStats, len(s.steps))}
	if err := s.process(0, &record.Batch{Records: make([]record.Record, parts)}); err != nil {
		t.Fatal(err)
	}
	if len(op.places) > parts*3/4 { // with the race detector a pool drops a quarter
		t.Errorf("%d parts were in %d places", parts, len(op.places))
	}
}

// TestPartsLetGoOfWhatIsDone: records that wait for room must not keep the results of those before them.
func TestPartsLetGoOfWhatIsDone(t *testing.T) {
	plan := countPlan(1)
	plan.Steps[0].Out = []topology.Target{{Kind: topology.ToOutput, Index: 1}}
	sink := &narrow{wake: func() {}}
	s, err := New(Options{
		Plan: plan, Waker: NewWaker(), Sink: sink, InFlight: 1,
		Mesh: exchange.NewMesh(exchange.MeshOptions{
			Edges: len(plan.Edges), Subtasks: 1, Limit: 1 << 20, Forward: func(int) bool { return false }, Wake: func(int) {},
		}),
		State:  func(int) (State, error) { return mapState{&tableMap{m: map[string][]byte{}}}, nil },
		Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	s.chains[1].sink = s.opts.Sink
	all := make([]record.Record, 5)
	for i := range all {
		all[i].Key = []byte("k")
	}
	if err := s.process(0, &record.Batch{Records: all}); err != nil {
		t.Fatal(err)
	}
	if len(s.chains[1].ahead) != 1 || all[0].Value != nil || all[1].Key != nil || all[2].Key == nil {
		t.Errorf("%d records wait, and behind them is %v", len(s.chains[1].ahead), all)
	}
}

// numbering gives its results ascending offsets. It has one further result at each barrier.
type numbering struct{ next int64 }

func (n *numbering) Process(b *record.Batch) error {
	for i := range b.Records {
		b.Records[i].Offset = n.next
		n.next++
	}
	return nil
}

func (n *numbering) Barrier(_ record.CheckpointID, b *record.Batch) (more bool, err error) {
	b.Records = append(b.Records, record.Record{Key: []byte("a")})
	return false, n.Process(b)
}

// numberedPlan has one chain in which numbering feeds count. As in a self-join, each batch comes twice.
func numberedPlan() *topology.Plan {
	plan := countPlan(1)
	plan.Steps[0].Out = []topology.Target{{Kind: topology.ToOutput, Index: 1}}
	plan.Steps = slices.Insert(plan.Steps, 0, topology.Step{
		Name: "number", Chain: 1, Out: []topology.Target{{Kind: topology.ToStep, Index: 1}},
		New: func(topology.OperatorContext) (verb.Operator, error) { return new(numbering), nil },
	})
	plan.Edges[0].Out = slices.Repeat(plan.Edges[0].Out, 2)
	return plan
}

func expectNumbered(t *testing.T, got []record.Record, count int) {
	t.Helper()
	if len(got) != count {
		t.Fatalf("%d records, want %d", len(got), count)
	}
	for i, r := range got {
		if r.Offset != int64(i) {
			t.Fatalf("record %d is in place %d", r.Offset, i)
		}
	}
}

func TestLaterResultsDoNotOvertakeWaitingOnes(t *testing.T) {
	got := runAlone(t, numberedPlan(), slices.Repeat([]string{"a"}, 200), 20, nil)
	expectNumbered(t, got[1], 2*200+1)
}

func TestResultsOfAnUnalignedBarrierDoNotOvertakeWaitingOnes(t *testing.T) {
	plan := numberedPlan()
	s, err := New(Options{
		Plan: plan, Waker: NewWaker(), InFlight: 1, Alignment: Alignment{Unaligned: true},
		Sink: &collector{
			began: true, rand: rand.New(rand.NewPCG(1, 1)), wake: func() {}, written: func(record.CheckpointID) {},
			now: map[int][]record.Record{}, sealed: map[record.CheckpointID]map[int][]record.Record{},
		},
		Mesh: exchange.NewMesh(exchange.MeshOptions{
			Edges: len(plan.Edges), Subtasks: 1, Limit: 1 << 20, Forward: func(int) bool { return false }, Wake: func(int) {},
		}),
		State: func(int) (State, error) { return mapState{&tableMap{m: map[string][]byte{}}}, nil },
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := s.process(0, &record.Batch{Records: make([]record.Record, 100)}); err != nil {
		t.Fatal(err)
	}
	s.Trigger(record.Barrier{Checkpoint: 1})
	if _, err := s.obey(); err != nil {
		t.Fatal(err)
	}

	written := s.opts.Sink.(*collector).sealed[1][1]
	afterCrash, withoutCrash := slices.Clone(written), slices.Clone(written)
	for _, o := range (<-s.reporter.handoff).overtaken {
		afterCrash = append(afterCrash, o.Records...)
	}
	for _, r := range s.chains[1].ahead {
		withoutCrash = append(withoutCrash, r.Records...)
	}
	expectNumbered(t, afterCrash, 101)
	expectNumbered(t, withoutCrash, 101)
}
