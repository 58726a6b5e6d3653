package sidecar_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/task"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// gate makes an operator stop before each batch with one key, until it is let through.
type gate struct {
	key     string
	entered chan struct{}
	pass    chan struct{}
	open    func()
}

func newGate(key string) *gate {
	g := &gate{key: key, entered: make(chan struct{}, 1000), pass: make(chan struct{})}
	g.open = sync.OnceFunc(func() { close(g.pass) })
	return g
}

type gated struct {
	verb.Operator
	*gate
}

func (g gated) Process(b *record.Batch) error {
	for i := range b.Records {
		if string(b.Records[i].Key) == g.key {
			g.entered <- struct{}{}
			<-g.pass
			break
		}
	}
	return g.Operator.Process(b)
}

// slowKey gates a key of which one subtask reads the records and another one counts them.
func (b *bench) slowKey() *gate {
	b.t.Helper()
	plan, err := topology.NewPlan(b.settings.Graph, topology.Partitions{b.in: 4, b.counts: 4, b.copies: 2},
		b.settings.Subtasks)
	if err != nil {
		b.t.Fatal(err)
	}
	for k := range 17 {
		key := fmt.Sprintf("k%d", k)
		if plan.Owners[record.GroupOf([]byte(key), plan.Groups)] == plan.Sources[0].Owner[k%4] {
			continue
		}
		g, count := newGate(key), &b.settings.Graph.Operators[0]
		build := count.New
		count.New = func(ctx topology.OperatorContext) (verb.Operator, error) {
			op, err := build(ctx)
			return gated{op, g}, err
		}
		b.t.Cleanup(g.open)
		return g
	}
	b.t.Fatal("each key is read where it is counted")
	return nil
}

// committed is the last committed checkpoint of this run, and what it stores of records in flight.
func (b *bench) committed() (n int64, inFlight bool) {
	c := b.job.Status().Checkpoints.Committed
	if c == nil || c.Restored {
		return 0, false
	}
	manifest, err := os.ReadFile(filepath.Join(b.settings.Checkpoint.Store.Dir, c.Manifest))
	if err != nil {
		b.t.Fatal(err)
	}
	return c.ID, strings.Contains(string(manifest), `"in_flight"`)
}

// untilInFlight lets single batches through, each once a barrier is on its way, until a checkpoint
// is committed that has records in flight: the batches that wait are not needed for that.
func (b *bench) untilInFlight(g *gate) {
	b.t.Helper()
	for {
		select {
		case <-g.entered:
		case <-time.After(time.Minute):
			b.t.Fatal("all is processed, and nothing was in flight at any checkpoint")
		}
		last, _ := b.committed()
		b.e.Until("a barrier", func(context.Context) error {
			if len(b.job.Status().Checkpoints.InProgress) == 0 {
				return errors.New("not yet")
			}
			return nil
		})
		g.pass <- struct{}{}
		inFlight := false
		b.e.Until("a commit while the operator stands", func(context.Context) (err error) {
			var n int64
			n, inFlight = b.committed()
			if n == last {
				err = fmt.Errorf("%d is the last", n)
			}
			return err
		})
		if inFlight {
			return
		}
	}
}

// crashInFlight runs a job until a checkpoint with records in flight is committed, and ends it there.
func (b *bench) crashInFlight() {
	b.t.Helper()
	b.settings.Checkpoint.Alignment = task.Alignment{Unaligned: true}
	b.settings.Buffers.FetchBytes = 1 // so that each batch comes by itself
	g := b.slowKey()
	for range 20 {
		b.produce(170)
	}
	b.start()
	b.untilInFlight(g)
	s := b.job.Status().Checkpoints
	if s.Unaligned == 0 || s.InFlightBytes == 0 {
		b.t.Errorf("%d unaligned checkpoints, the last one with %d bytes in flight", s.Unaligned, s.InFlightBytes)
	}
	b.cancel()
	g.open()
	if err := <-b.done; !errors.Is(err, context.Canceled) {
		b.t.Fatalf("Run returned %v", err)
	}
}

// TestUnalignedCheckpointsPassASlowOperator: an operator that stands does not hold a checkpoint up,
// and what waited for it is processed once after a crash, by as many subtasks as before or by
// others.
func TestUnalignedCheckpointsPassASlowOperator(t *testing.T) {
	for name, subtasks := range map[string]int{"same subtasks": 2, "other subtasks": 3} {
		t.Run(name, func(t *testing.T) {
			virtual.TestUnlessRace(t, func(t *testing.T) {
				b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Pebble)
				b.crashInFlight()
				log := new(journal)
				b.settings.Subtasks, b.settings.Logger =
					subtasks, slog.New(slog.NewTextHandler(io.MultiWriter(log, t.Output()), nil))
				b.produce(170)
				b.start()
				b.awaitCopies()
				b.stop()
				b.check()
				if waited, resumed := log.lines("input is paused until the in-flight records"),
					log.lines("in-flight records are replayed"); waited != 1 || resumed != 1 {
					t.Errorf("input has waited %d times for what was in flight, and gone on %d times", waited, resumed)
				}
			})
		})
	}
}

// TestASavepointHoldsInFlightRecords restores it without the checkpoint store, on other subtasks.
func TestASavepointHoldsInFlightRecords(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Pebble)
		b.crashInFlight()
		saved := b.savepoint("backlog")
		if len(saved.InFlight) == 0 {
			t.Fatal("the savepoint has no in-flight records")
		}
		b.settings.Restore.Savepoint = filepath.Join(b.settings.Checkpoint.Store.Dir, saved.Folder)
		b.settings.Checkpoint.Store.Dir, b.settings.State.Dir, b.settings.Subtasks = t.TempDir(), t.TempDir(), 3
		b.produce(170)
		b.start()
		b.awaitCopies()
		b.stop()
		b.check()
	})
}

// TestAllInstancesReadAgainAfterWhatWasInFlight, for which they have to be told that the others are done with it.
func TestAllInstancesReadAgainAfterWhatWasInFlight(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		g := newEnsemble(t, kafkatest.Fake(t).Endpoint, 3, 3).steady()
		g.crashInFlight()
		g.produce(170)
		g.startAll()
		g.awaitCopies()
		g.stopAll()
		g.check()
	})
}
