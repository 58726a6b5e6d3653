package task

import (
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/weirstream/weir/exchange"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// fullState is a state at its dirty limit.
type fullState struct{ mapState }

func (fullState) Full() bool { return true }

// endlessFanOut always has a further part of due work, which gives one result.
type endlessFanOut struct {
	count
	result []byte
	parts  int
}

func (o *endlessFanOut) Advance(_ record.Watermark, b *record.Batch) (verb.Progress, error) {
	o.parts++
	b.Records = append(b.Records, record.Record{Value: o.result})
	return verb.Progress{Watermark: record.NoWatermark(), Fired: 1, More: true}, nil
}

func TestABarrierAwaitsFewResultsBeyondTheDirtyLimit(t *testing.T) {
	for resultBytes, want := range map[int]int{100: 16, 1 << 20: 4, 5 << 20: 1} {
		if got := partsBeforeBarrier(t, resultBytes); got != want {
			t.Errorf("the barrier waits for %d parts of %d bytes, want %d", got, resultBytes, want)
		}
	}
}

func TestAFanOutWaitsForAFullStateOfAnotherChain(t *testing.T) {
	op := &endlessFanOut{}
	s := timedSubtask(t, op, mapState{&tableMap{}}, new(time.Unix(100, 0)))
	s.keyed = append(s.keyed, &step{state: fullState{}})
	for range 10 {
		if _, err := s.drain(s.chains[1]); err != nil {
			t.Fatal(err)
		}
	}
	if op.parts != 1 {
		t.Errorf("the fan-out has emitted %d parts, want 1", op.parts)
	}
}

func TestAWatermarkDoesNotOvertakeParkedRecords(t *testing.T) {
	op := &endlessFanOut{}
	s := timedSubtask(t, op, mapState{&tableMap{}}, new(time.Unix(100, 0)))
	c, final := s.chains[1], record.Barrier{Checkpoint: 1, Final: true}
	c.final = s.checkpointOf(final)
	park(c, 0)

	if err := s.pass(c, final); err != nil {
		t.Fatal(err)
	}

	if op.parts != 0 || !c.ended {
		t.Errorf("the step has got %d watermarks; the barrier has passed: %t", op.parts, c.ended)
	}
}

func TestHeldRowsAreStoredBeforeNewerOnes(t *testing.T) {
	s := timedSubtask(t, &endlessFanOut{}, mapState{&tableMap{}}, new(time.Unix(100, 0)))
	c, output := s.chains[1], topology.Target{Kind: topology.ToOutput}
	addHeldOutput(s, c, output.Index, &topology.Output{Netted: true})
	row := func(value string) []record.Record { return []record.Record{{Key: []byte("k"), Value: []byte(value)}} }
	if err := c.held[0].add(s, row("old")); err != nil {
		t.Fatal(err)
	}
	c.ahead = []Restored{{Target: output, Records: row("new")}}

	cp := s.checkpointOf(record.Barrier{Checkpoint: 1})
	if err := s.overtake(cp); err != nil {
		t.Fatal(err)
	}

	var stored []string
	for _, o := range cp.overtaken {
		stored = append(stored, string(o.Records[0].Value))
	}
	if want := []string{"old", "new"}; !slices.Equal(stored, want) {
		t.Errorf("a restore would write %q, want %q", stored, want)
	}
}

// timedSubtask returns a subtask whose chain 1 has op as a timed step.
func timedSubtask(t *testing.T, op verb.Operator, state State, now *time.Time) *Subtask {
	plan := countPlan(1)
	plan.Steps[0].Timed = true
	plan.Steps[0].New = func(topology.OperatorContext) (verb.Operator, error) { return op, nil }
	s, err := New(Options{
		Plan: plan, Waker: NewWaker(), Source: &hot{}, Sink: &valve{}, InFlight: 1,
		Mesh: exchange.NewMesh(exchange.MeshOptions{
			Edges: 3, Subtasks: 1, Limit: 1 << 30, Forward: func(int) bool { return false }, Wake: func(int) {},
		}),
		State:  func(int) (State, error) { return state, nil },
		Logger: slog.New(slog.DiscardHandler), Now: func() time.Time { return *now },
	})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func partsBeforeBarrier(t *testing.T, resultBytes int) int {
	op := &endlessFanOut{result: make([]byte, resultBytes)}
	s := timedSubtask(t, op, fullState{mapState{&tableMap{}}}, new(time.Unix(100, 0)))
	c := s.chains[1]
	err := s.pass(c, record.Barrier{Checkpoint: 1, Settle: true})
	for turn := 0; err == nil && c.phase == passingBarrier && turn < 100; turn++ {
		err = s.proceed(c)
	}
	if err != nil {
		t.Fatal(err)
	}
	return op.parts
}
