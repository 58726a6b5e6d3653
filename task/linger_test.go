package task

import (
	"testing"
	"time"

	"github.com/weirstream/weir/exchange"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

func TestOnlyABusySubtaskKeepsBatchesOpen(t *testing.T) {
	ch := exchange.NewChannel(1<<20, func() {}, func() {})
	edges := []edge{{mesh: new(exchange.Mesh), groups: 2, route: []int32{0, 1}, out: []*exchange.Channel{nil, ch}}}
	var clock time.Time // a virtual clock may start at the zero time
	now := func() time.Time { return clock }
	for i, turn := range []struct {
		idle  bool
		takes time.Duration
		sent  int
	}{
		{sent: 1},
		{takes: maxLinger / 2}, {}, {takes: maxLinger / 2, sent: 3},
		{}, {}, {idle: true, sent: 2},
		{sent: 1},
	} {
		if !turn.idle {
			edges[0].split(&record.Batch{Records: []record.Record{{Group: 1}}}, now)
		}
		clock = clock.Add(turn.takes)
		flushEdges(edges, turn.idle, now)
		sent := 0
		if m, ok := ch.Receive(); ok {
			sent = len(m.Batch.Records)
		}
		if sent != turn.sent {
			t.Fatalf("turn %d has sent %d records, want %d", i, sent, turn.sent)
		}
	}
}

// slowStep passes records on, and takes maxLinger for each batch.
type slowStep struct {
	unchanged
	clock time.Time
}

func (s *slowStep) Process(*record.Batch) error {
	s.clock = s.clock.Add(maxLinger)
	return nil
}

// A turn takes a batch from every sender, so a slow step makes it last many times maxLinger.
func TestOpenBatchesLeaveDuringALongTurn(t *testing.T) {
	const senders = 7
	plan, ends, slow := countPlan(senders+1), &capacityCounter{}, &slowStep{clock: time.Unix(1, 0)}
	plan.Steps[0].New = func(topology.OperatorContext) (verb.Operator, error) { return slow, nil }
	mesh := exchange.NewMesh(exchange.MeshOptions{
		Edges: len(plan.Edges), Subtasks: plan.Subtasks, Limit: 1 << 20,
		Forward: func(int) bool { return false }, Wake: func(int) {},
	})
	s, err := New(Options{
		Plan: plan, Waker: NewWaker(), Source: ends, Sink: ends, Mesh: mesh, Now: func() time.Time { return slow.clock },
		State: func(int) (State, error) { return mapState{&tableMap{}}, nil },
	})
	if err != nil {
		t.Fatal(err)
	}
	for i := range senders {
		mesh.Channel(0, i+1, 0).Send(exchange.Message{Batch: &record.Batch{Records: []record.Record{{Group: 1}}}})
	}
	if _, err := s.drain(s.chains[1]); err != nil {
		t.Fatal(err)
	}
	sent, results := 0, mesh.Channel(2, 0, 1)
	for m, ok := results.Receive(); ok; m, ok = results.Receive() {
		sent += len(m.Batch.Records)
	}
	if sent < senders-1 {
		t.Errorf("%d of %d results have left, want all but the last one at least", sent, senders)
	}
}
