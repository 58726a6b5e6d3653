package task

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/weirstream/weir/exchange"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// TestWhatHasGotFurtherIsOlder, and comes first where one chain has the records of several.
func TestWhatHasGotFurtherIsOlder(t *testing.T) {
	to := func(kind topology.TargetKind, index, from int) Restored {
		return Restored{Target: topology.Target{Kind: kind, Index: index}, From: from}
	}
	step, output := topology.ToStep, topology.ToOutput
	all := []Restored{to(step, 1, 0), to(step, 3, 0), to(output, 0, 0), to(step, 1, 1), to(output, 2, 1)}
	want := []Restored{to(output, 0, 0), to(output, 2, 1), to(step, 3, 0), to(step, 1, 0), to(step, 1, 1)}
	slices.SortStableFunc(all, furtherFirst)
	if !slices.EqualFunc(all, want, func(a, b Restored) bool { return a.Target == b.Target && a.From == b.From }) {
		t.Errorf("%v, want %v", all, want)
	}
}

// unchanged passes records on. It gets no barrier.
type unchanged struct{ verb.Operator }

func (unchanged) Process(*record.Batch) error { return nil }

// retryPlan is countPlan with step 1, which is in chain 0 and may ask for retries.
func retryPlan(subtasks int) *topology.Plan {
	p := countPlan(subtasks)
	p.Steps = append(p.Steps, topology.Step{
		Name: "f", Retries: true, Out: p.Sources[0].Out,
		New: func(topology.OperatorContext) (verb.Operator, error) { return unchanged{}, nil },
	})
	p.Sources[0].Out = []topology.Target{{Kind: topology.ToStep, Index: 1}}
	return p
}

func TestHeldRecordsFollowTheirPartition(t *testing.T) {
	plan := retryPlan(2) // subtask 1 reads partition 1
	replay := NewReplay(plan, func(int) bool { return true })
	held := record.Channel{From: 0, To: 0, Into: plan.Destinations(plan.Sources[0].Out)}
	replay.Add(&record.InFlight{Subtask: 0, Subtasks: 2}, held, []record.Record{{Key: []byte("a"), Partition: 1}})
	if former, reader := replay.Restored(0), replay.Restored(1); len(former) != 0 || len(reader) != 1 {
		t.Errorf("the former reader of the partition gets %d batches and the present one %d, want 0 and 1",
			len(former), len(reader))
	}
}

func TestHeldRecordsAreNotYetReplayed(t *testing.T) {
	plan := retryPlan(1)
	s, err := New(Options{
		Plan: plan, Waker: NewWaker(), Source: &scriptSource{script: &script{}}, Paused: true,
		Sink: &collector{rand: rand.New(rand.NewPCG(1, 1)), wake: func() {}, now: map[int][]record.Record{}},
		Mesh: exchange.NewMesh(exchange.MeshOptions{
			Edges: 3, Subtasks: 1, Limit: 1000, Forward: func(int) bool { return false }, Wake: func(int) {},
		}),
		State:    func(int) (State, error) { return mapState{&tableMap{m: map[string][]byte{}}}, nil },
		Restored: []Restored{{Target: plan.Sources[0].Out[0], Records: []record.Record{{Key: []byte("a")}}}},
	})
	if err != nil {
		t.Fatal(err)
	}
	s.Begin(record.Identity{TransactionalID: "t"})
	for want, until := range []time.Time{time.Now().Add(time.Hour), {}} {
		s.steps[1].retrier.until = until
		for range 100 { // the sink is full now and then
			if _, err := s.turn(); err != nil {
				t.Fatal(err)
			}
		}
		if got := len(s.pause.replayed); got != want {
			t.Fatalf("with a pause until %v, the subtask reports %d times that it has replayed, want %d", until, got, want)
		}
	}
}

// TestRecordsThatNeverMovedFollowTheirPartition to another reader, also at the same parallelism.
// Behind an exchange, they stay with the subtask that has the later records of their key.
func TestRecordsThatNeverMovedFollowTheirPartition(t *testing.T) {
	for name, c := range map[string]struct {
		route []int32
		want  int
	}{"forwarded": {nil, 1}, "exchanged": {make([]int32, groups), 0}} {
		plan := countPlan(2) // subtask 1 reads partition 1
		plan.Edges[0].Route = c.route
		replay := NewReplay(plan, func(int) bool { return true })
		waiting := record.Channel{From: 0, To: 0, Into: plan.Destinations(plan.Edges[0].Out)}
		replay.Add(&record.InFlight{Subtask: 0, Subtasks: 2}, waiting, []record.Record{{Key: []byte("a"), Partition: 1}})
		if len(replay.Restored(c.want)) != 1 || len(replay.Restored(1-c.want)) != 0 {
			t.Errorf("%s: subtask %d alone should get the record", name, c.want)
		}
	}
}
