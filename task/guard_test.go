package task

import (
	"context"
	"errors"
	"log/slog"
	"testing"

	"github.com/weirstream/weir/exchange"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/tests/guard"
	"github.com/weirstream/weir/topology/verb"
)

// endless is a source that hands out the same batch as often as it is told to, and a sink that takes everything.
type endless struct {
	Source
	Sink
	waker    Waker
	template record.Batch
	batch    record.Batch
	more     chan int
	left     int
	done     chan struct{}
}

func (e *endless) Poll() *record.Batch {
	if e.left == 0 {
		select {
		case e.left = <-e.more:
		default:
			return nil
		}
	}
	e.batch.Records = append(e.batch.Records[:0], e.template.Records...)
	return &e.batch
}

func (e *endless) Release(*record.Batch) {
	e.left--
	if e.left == 0 {
		e.done <- struct{}{}
	}
}

func (e *endless) Begin(record.Identity)            {}
func (e *endless) Write(int, []record.Record) error { return nil }
func (e *endless) Full() bool                       { return false }
func (e *endless) Flush()                           {}

// turn has the subtask process all records once.
func (e *endless) turn() {
	e.more <- guard.Records / len(e.template.Records)
	e.waker.Wake()
	<-e.done
}

// still is state whose look-ups cost nothing.
type still struct{ mapState }

func (s still) Table(string) (verb.Table, error) { return s, nil }
func (s still) Upsert(record.KeyGroup, []byte, int) ([]byte, bool, error) {
	return s.m["all"], true, nil
}

// BenchmarkGuardSubtask is the way of a record through a subtask that writes it, counts it by key
// and writes the count, without the state and the writing. Its limit computes the key's group and
// copies the record once, as somebody must.
func BenchmarkGuardSubtask(b *testing.B) {
	waker := NewWaker()
	e := &endless{waker: waker, more: make(chan int, 1), done: make(chan struct{})}
	for i := range 2048 {
		e.template.Records = append(e.template.Records, record.Record{
			Key: []byte{byte(i), byte(i >> 8)}, Value: []byte("v"), Group: record.NoGroup,
		})
	}
	plan := countPlan(1)
	mesh := exchange.NewMesh(exchange.MeshOptions{
		Edges: len(plan.Edges), Subtasks: 1, Limit: 1 << 20, Forward: func(int) bool { return false },
		Wake: func(int) { waker.Wake() },
	})
	s, err := New(Options{
		Plan: plan, Waker: waker, Source: e, Sink: e, Mesh: mesh, InFlight: 1, Logger: slog.New(slog.DiscardHandler),
		State: func(int) (State, error) {
			return still{mapState{&tableMap{m: map[string][]byte{"all": make([]byte, 8)}}}}, nil
		},
		Positions: map[record.SourcePartition]record.Position{{}: {}},
		Report:    func(context.Context, Report) error { return nil },
	})
	if err != nil {
		b.Fatal(err)
	}
	ctx, stop := context.WithCancel(b.Context())
	ended := make(chan error)
	go func() { ended <- s.Run(ctx) }()
	s.Begin(record.Identity{TransactionalID: "t"})
	var copied []record.Record
	guard.Check(b, 50, func() {
		for n := 0; n < guard.Records; n += len(e.template.Records) {
			copied = append(copied[:0], e.template.Records...)
			for i := range copied {
				copied[i].Group = record.GroupOf(copied[i].Key, groups)
			}
		}
	}, e.turn)
	stop()
	if err := <-ended; !errors.Is(err, context.Canceled) {
		b.Error(err)
	}
}
