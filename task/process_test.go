package task

import (
	"testing"

	"github.com/weirstream/weir/exchange"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// swappingStep drops all records. Like a keyed operator, it keeps the slice of its input and returns
// the one that it had.
type swappingStep struct {
	unchanged
	spare []record.Record
	seen  int
}

func (s *swappingStep) Process(b *record.Batch) error {
	s.seen += len(b.Records)
	b.Records, s.spare = s.spare[:0], b.Records
	return nil
}

func TestALongSliceDoesNotLeaveWithAReceivedBatch(t *testing.T) {
	const long, batches = 2048, 3
	swapping := &swappingStep{spare: make([]record.Record, 0, long)}
	plan, ends := countPlan(2), &capacityCounter{}
	plan.Steps[0].New = func(topology.OperatorContext) (verb.Operator, error) { return swapping, nil }
	mesh := exchange.NewMesh(exchange.MeshOptions{
		Edges: len(plan.Edges), Subtasks: plan.Subtasks, Limit: 1 << 20,
		Forward: func(int) bool { return false }, Wake: func(int) {},
	})
	s, err := New(Options{
		Plan: plan, Waker: NewWaker(), Source: ends, Sink: ends, Mesh: mesh,
		State: func(int) (State, error) { return mapState{&tableMap{}}, nil },
	})
	if err != nil {
		t.Fatal(err)
	}

	for range batches {
		short := &record.Batch{Records: []record.Record{{}}}
		mesh.Channel(0, 1, 0).Send(exchange.Message{Batch: short})
		if _, err := s.drain(s.chains[1]); err != nil {
			t.Fatal(err)
		}
		if cap(short.Records) == long {
			t.Fatal("the received batch has taken the operator's slice to the pool")
		}
	}
	if swapping.seen != batches {
		t.Errorf("the operator has seen %d records, want %d", swapping.seen, batches)
	}
}
