// Package synthetic builds real subtasks for benchmarks that need no Kafka. A subtask reads generated
// records, keeps its state in the memory backend of statestore, and only counts its results.
package synthetic

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/exchange"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/task"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// Load returns the configuration of a job with the given sources, operators and sinks, as YAML.
func Load(tb testing.TB, pipeline string) *config.Config {
	tb.Helper()
	const head = "version: 1\njob: bench\ncheckpoint: {store: 'file:///unused/checkpoints'}\nstate: {dir: /unused/state}\n"
	file := filepath.Join(tb.TempDir(), "pipeline.yaml")
	if err := os.WriteFile(file, []byte(head+pipeline), 0o600); err != nil {
		tb.Fatal(err)
	}
	c, err := config.Load(config.Options{File: file})
	if err != nil {
		tb.Fatal(err)
	}
	return c
}

// Options describe one subtask.
type Options struct {
	Plan *topology.Plan
	// Index is the number of the subtask in the plan.
	Index int
	// Mesh has the channels between the subtasks.
	Mesh *exchange.Mesh
	// Waker wakes the subtask when it has work, as after Offer.
	Waker task.Waker
	Input Input
	// Report receives what the subtask would send to the coordinator.
	Report func(context.Context, task.Report) error
}

// Subtask is a subtask that has begun its first transaction. The caller runs or drives it.
type Subtask struct {
	*task.Subtask
	source *source
	sink   *sink
	waker  task.Waker
}

// New builds a subtask. Its state is closed when the test ends.
func New(tb testing.TB, o Options) *Subtask {
	tb.Helper()
	s := &Subtask{source: newSource(o), sink: &sink{}, waker: o.Waker}
	var err error
	s.Subtask, err = task.New(task.Options{
		Index: o.Index, Plan: o.Plan, Attempt: 1, Waker: o.Waker, Mesh: o.Mesh, InFlight: 1,
		Source: s.source, Sink: s.sink, Positions: s.source.start(), Report: o.Report,
		State:  func(step int) (task.State, error) { return openState(tb, o, step) },
		Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		tb.Fatal(err)
	}
	s.sink.subtask = s.Subtask
	s.Begin(record.Identity{})
	return s
}

// Offer lets the subtask read more batches of the given number of records. Any goroutine may call it
// once the earlier batches have been read.
func (s *Subtask) Offer(batches, records int) {
	s.source.size.Store(int64(records))
	s.source.offered.Add(int64(batches))
	s.waker.Wake()
}

// Results returns the number of records that the subtask has written.
func (s *Subtask) Results() int64 { return s.sink.results.Load() }

// sink implements task.Sink. It counts the results and discards them, so it confirms each barrier
// at once.
type sink struct {
	subtask *task.Subtask
	results atomic.Int64
}

func (*sink) Begin(record.Identity)                              {}
func (*sink) Flush()                                             {}
func (*sink) Full() bool                                         { return false }
func (s *sink) Barrier(n record.CheckpointID, _ record.Identity) { s.subtask.Written(n) }

func (s *sink) Write(_ int, records []record.Record) error {
	s.results.Add(int64(len(records)))
	return nil
}

// state implements task.State.
type state struct{ *statestore.Store }

func openState(tb testing.TB, o Options, step int) (task.State, error) {
	store, err := statestore.Open(tb.Context(), statestore.Options{
		Backend: statestore.Memory, Groups: o.Plan.Groups, Subtask: o.Index, Operator: o.Plan.Steps[step].Name, Run: "run",
	}, nil, nil, func(g record.KeyGroup) bool { return int(o.Plan.Owners[g]) == o.Index })
	if err != nil {
		return nil, err
	}
	tb.Cleanup(func() { _ = store.Close() }) // the memory backend has no files to lose
	return state{store}, nil
}

func (s state) Table(name string) (verb.Table, error)      { return s.Store.Table(name) }
func (s state) Freeze(n record.CheckpointID) task.Snapshot { return snapshot{s.Store.Freeze(n)} }

// snapshot implements task.Snapshot.
type snapshot struct{ frozen *statestore.Snapshot }

func (s snapshot) Persist(ctx context.Context) (record.StateHandle, error) {
	return s.frozen.Persist(ctx, nil)
}
