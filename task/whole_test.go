package task

import (
	"log/slog"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/weirstream/weir/exchange"
	"github.com/weirstream/weir/record"
)

// The other subtask sends an unsettled barrier on one edge. Both outputs feed a table.
func TestAnUnsettledBarrierNamesTheTablesBehindIt(t *testing.T) {
	for unsettledEdge, want := range map[int][]string{-1: nil, 0: {"counts"}, 1: {"raw"}} {
		plan, waker := countPlan(2), NewWaker()
		plan.Outputs[0].Whole, plan.Outputs[1].Whole = true, true
		mesh := exchange.NewMesh(exchange.MeshOptions{
			Edges: 3, Subtasks: 2, Limit: 1000, Peers: 1, Forward: func(int) bool { return false },
			Wake: func(int) { waker.Wake() }, Peer: func(i int) int { return i - 1 },
		})
		sink := &collector{
			rand: rand.New(rand.NewPCG(1, 1)), wake: func() {}, now: map[int][]record.Record{},
			sealed: map[record.CheckpointID]map[int][]record.Record{},
		}
		s, err := New(Options{
			Plan: plan, Waker: waker, Source: &scriptSource{script: &script{}}, Sink: sink, Mesh: mesh, InFlight: 1,
			State:  func(int) (State, error) { return mapState{&tableMap{m: map[string][]byte{}}}, nil },
			Logger: slog.New(slog.DiscardHandler),
		})
		if err != nil {
			t.Fatal(err)
		}
		sink.written = s.Written

		for edge := range 3 {
			b := record.Barrier{Checkpoint: 1, Unsettled: edge == unsettledEdge}
			mesh.Channel(edge, 1, 0).Send(exchange.Message{Barrier: b})
		}
		s.Begin(record.Identity{TransactionalID: "t"})
		s.Trigger(record.Barrier{Checkpoint: 1})
		for range 100 { // the sink is full now and then
			if _, err := s.turn(); err != nil {
				t.Fatal(err)
			}
		}
		if len(s.reporter.handoff) != 1 {
			t.Fatal("the checkpoint is not complete")
		}
		if cp := <-s.reporter.handoff; !slices.Equal(cp.unsettledTopics, want) || cp.asksToSettle != (want != nil) {
			t.Errorf("edge %d: the topics %q are unsettled, and asksToSettle is %t",
				unsettledEdge, cp.unsettledTopics, cp.asksToSettle)
		}
	}
}
