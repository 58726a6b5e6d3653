package sidecar_test

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/spectest"
	"github.com/weirstream/weir/tests/virtual"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/txsink"
)

// bench is a job that counts its input by key and copies it, with the topics that it uses.
type bench struct {
	t                  *testing.T
	e                  *kafkatest.Endpoint
	in, counts, copies string
	settings           sidecar.Settings
	produced           int
	// padding follows each key, and makes the state larger.
	padding string
	// partitions of the input that are written to.
	partitions int
	job        *sidecar.Job
	done       chan error
	cancel     context.CancelFunc
}

func newBench(t *testing.T, e *kafkatest.Endpoint, backend statestore.Backend) *bench {
	t.Helper()
	b := &bench{
		t: t, e: e, partitions: 4, in: e.CreateTopic("in", 4), counts: e.CreateTopic("counts", 4),
		copies: e.CreateTopic("copies", 2),
	}
	name := e.CreateTopic("job", 1)
	graph, faults := topology.Compile(topology.Spec{
		Job:     name,
		Sources: []topology.SourceSpec{{Name: "src", Topic: b.in, Format: "raw"}},
		Operators: []topology.OperatorSpec{{Name: "count", From: []string{"src"}, Key: "key",
			Args: spectest.Aggregate("count", "count()")}},
		Sinks: []topology.SinkSpec{
			{Name: "counts", Topic: b.counts, From: []string{"count"}, Format: "int64"},
			{Name: "copies", Topic: b.copies, From: []string{"src"}},
		},
	})
	if len(faults) > 0 {
		t.Fatal(faults)
	}
	b.settings = sidecar.Settings{
		Job: name, Instance: "test", Discovery: time.Minute,
		Kafka:    kafka.Options{Brokers: e.Brokers(), Network: virtual.NetworkOf(t)},
		Timeouts: sidecar.Timeouts{Start: time.Minute, Transaction: time.Minute, Shutdown: time.Minute},
		Group:    name, Ledger: name + "-ledger", Graph: graph, Subtasks: 2,
		Checkpoint: sidecar.Checkpointing{
			Interval: 50 * time.Millisecond, Store: checkpoint.Location{Dir: t.TempDir()}, Keep: 3, InFlight: 2, Transactions: 2,
		},
		State:   sidecar.State{Backend: backend, Dir: t.TempDir(), Cache: 16 << 20},
		Buffers: sidecar.Buffers{Prefetch: 1 << 20, Exchange: 1 << 18, Sink: 1 << 20},
		Restart: sidecar.Restart{Min: 10 * time.Millisecond, Max: time.Second},
		Logger:  slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelInfo})),
	}
	return b
}

func (b *bench) produce(n int) {
	b.t.Helper()
	var rs []kafkatest.Record
	for range n {
		k := b.produced % 17
		rs = append(rs, kafkatest.Record{
			Partition: int32(k % b.partitions), Key: fmt.Appendf(nil, "k%d%s", k, b.padding),
			Value: fmt.Appendf(nil, "%d", b.produced),
		})
		b.produced++
	}
	b.e.Produce(b.in, rs...)
}

func (b *bench) start() {
	b.t.Helper()
	job := sidecar.New(b.settings)
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() {
		done <- job.Run(ctx)
		job.Close()
	}()
	b.job, b.done, b.cancel = job, done, cancel
	b.t.Cleanup(cancel)
}

// crash ends the job without a last checkpoint: nothing is committed or aborted in order.
func (b *bench) crash() {
	b.t.Helper()
	b.cancel()
	if err := <-b.done; !errors.Is(err, context.Canceled) {
		b.t.Fatalf("Run returned %v", err)
	}
}

func (b *bench) stop() {
	b.t.Helper()
	b.job.Stop()
	if err := <-b.done; err != nil {
		b.t.Fatalf("Run returned %v", err)
	}
	if s := b.job.Status(); s.State != jobstatus.Stopped {
		b.t.Errorf("state %s after a stop", s.State)
	}
}

// process starts the job, lets it copy n more records, and stops it gracefully.
func (b *bench) process(n int) {
	b.t.Helper()
	b.produce(n)
	b.start()
	b.awaitCopies()
	b.stop()
}

// awaitCommit waits until this run has committed a checkpoint. The restored one does not count: a
// job that stops during its restore stores nothing of its new settings.
func (b *bench) awaitCommit() {
	b.t.Helper()
	b.e.Until("a checkpoint", func(context.Context) error {
		if c := b.job.Status().Checkpoints.Committed; c == nil || c.Restored {
			return errors.New("this run has committed none")
		}
		return nil
	})
}

// awaitCopies waits until the copies are visible, all of them.
func (b *bench) awaitCopies() {
	b.t.Helper()
	b.awaitRecords(b.copies)
}

// awaitRecords waits until a topic has as many committed records as were produced.
func (b *bench) awaitRecords(topic string) {
	b.t.Helper()
	b.e.Until(fmt.Sprintf("%d committed records in %s", b.produced, topic), func(context.Context) error {
		if n := len(b.e.ReadCommitted(topic)); n < b.produced {
			return fmt.Errorf("%d of %d", n, b.produced)
		}
		return nil
	})
}

// check compares both outputs with a fold over the input.
func (b *bench) check() {
	b.t.Helper()
	seen := map[string]int{}
	for _, r := range b.e.ReadCommitted(b.copies) {
		seen[string(r.Value)]++
	}
	for i := range b.produced {
		if n := seen[fmt.Sprint(i)]; n != 1 {
			b.t.Errorf("record %d was copied %d times", i, n)
		}
	}
	counts, want := map[string]uint64{}, map[string]uint64{}
	for _, r := range b.e.ReadCommitted(b.counts) {
		n := binary.BigEndian.Uint64(r.Value)
		if k := string(r.Key); n != counts[k]+1 {
			b.t.Fatalf("key %s counted %d after %d", k, n, counts[k])
		}
		counts[string(r.Key)] = n
	}
	for i := range b.produced {
		want[fmt.Sprintf("k%d%s", i%17, b.padding)]++
	}
	if fmt.Sprint(counts) != fmt.Sprint(want) {
		b.t.Errorf("counts %v, want %v", counts, want)
	}
}

// acceptJob is what must hold on every broker.
func acceptJob(t *testing.T, run kafkatest.Runner) {
	for _, backend := range []statestore.Backend{statestore.Pebble, statestore.Memory, statestore.FS} {
		run(t, string(backend), func(t *testing.T, e *kafkatest.Endpoint) {
			b := newBench(t, e, backend)
			b.produce(1000)
			b.start()
			b.awaitCopies()
			b.produce(500)
			b.stop()
			b.produce(700)
			b.start()
			b.awaitCopies()
			b.crash()
			b.produce(300)
			b.settings.Subtasks = 3
			b.start()
			b.awaitCopies()
			b.stop()
			b.check()
		})
	}
}

// acceptNewPartitions adds partitions to the input, while the job runs and while it does not. The
// keys' records stay where they were, so the counts must go on; the number of key groups, chosen
// for four partitions, is kept.
func acceptNewPartitions(t *testing.T, e *kafkatest.Endpoint) {
	b := newBench(t, e, statestore.Pebble)
	b.settings.Discovery = 50 * time.Millisecond
	b.produce(300)
	b.start()
	b.awaitCopies()
	e.AddPartitions(b.in, 5)
	b.partitions = 5
	b.produce(300)
	b.awaitCopies()
	b.stop()
	e.AddPartitions(b.in, 9)
	b.partitions = 9
	b.process(300)
	b.check()
}

func TestFault35NewPartitionsOnFake(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		acceptNewPartitions(t, kafkatest.Fake(t).Endpoint)
	})
}

// TestAtLeastOnceLosesNothing: without transactions a crash may repeat results, and no more than that.
func TestAtLeastOnceLosesNothing(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Pebble)
		b.settings.Checkpoint.Transactions = 0
		b.produce(500)
		b.start()
		b.awaitCopies()
		b.crash()
		b.produce(500)
		b.start()
		b.e.Until("a copy of each record", func(context.Context) error {
			seen := map[string]bool{}
			for _, r := range b.e.ReadCommitted(b.copies) {
				seen[string(r.Value)] = true
			}
			for i := range b.produced {
				if !seen[fmt.Sprint(i)] {
					return fmt.Errorf("record %d is lost", i)
				}
			}
			return nil
		})
		b.stop()
		highest := map[string]uint64{}
		for _, r := range b.e.ReadCommitted(b.counts) {
			highest[string(r.Key)] = max(highest[string(r.Key)], binary.BigEndian.Uint64(r.Value))
		}
		for k := range 17 {
			if want, got := uint64((b.produced-k+16)/17), highest[fmt.Sprintf("k%d", k)]; got != want {
				t.Errorf("key k%d is counted %d, want %d: state and positions belong together", k, got, want)
			}
		}
	})
}

func TestJobOnFake(t *testing.T) {
	acceptJob(t, func(t *testing.T, name string, test func(*testing.T, *kafkatest.Endpoint)) {
		t.Run(name, func(t *testing.T) {
			virtual.TestUnlessRace(t, func(t *testing.T) { test(t, kafkatest.Fake(t).Endpoint) })
		})
	})
}

// brittle returns functions that break and repair the checkpoint store. The broken store has a file
// in place of the job's directory. The switch is atomic, because a job without any store would stop
// for a lost checkpoint. Call brittle before the job starts.
func (b *bench) brittle() (fail, mend func()) {
	b.t.Helper()
	good, bad, store := b.settings.Checkpoint.Store.Dir, b.t.TempDir(), filepath.Join(b.t.TempDir(), "store")
	storeIs := func(dir string) {
		if err := errors.Join(os.Symlink(dir, store+".next"), os.Rename(store+".next", store)); err != nil {
			b.t.Fatal(err)
		}
	}
	storeIs(good)
	b.settings.Checkpoint.Store.Dir = store
	_, err := checkpoint.NewDir(bad) // a store like the other, but for the job's directory
	if err := errors.Join(err, os.WriteFile(filepath.Join(bad, b.settings.Job), nil, 0o600)); err != nil {
		b.t.Fatal(err)
	}
	return func() { storeIs(bad) }, func() { storeIs(good) }
}

// TestAStoreThatFailsForLongEndsTheAttempt: manifests and state cannot be written while a file is
// where the job's directory should be. Checkpoints wait, the attempt ends when the transaction
// nears its timeout, and says why; the job goes on once it can.
func TestAStoreThatFailsForLongEndsTheAttempt(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.FS)
		b.settings.Timeouts.Transaction = 5 * time.Second
		fail, mend := b.brittle()
		b.produce(500)
		b.start()
		b.awaitCopies()
		fail()
		b.produce(500)
		b.e.Until("the end of the attempt", func(context.Context) error {
			if s := b.job.Status(); len(s.Failures) == 0 {
				return fmt.Errorf("state %s, %d retries", s.State, s.Store.Retries)
			}
			return nil
		})
		f := b.job.Status().Failures[0]
		if f.Cause != jobstatus.CauseStore ||
			!strings.Contains(f.Error, "nears its timeout") && !strings.Contains(f.Error, "near its timeout") ||
			!strings.Contains(f.Error, b.settings.Checkpoint.Store.Dir) || !strings.Contains(f.Error, "not a directory") {
			t.Errorf("the attempt ended with cause %s: %s", f.Cause, f.Error)
		}
		if c := b.job.Own().Checkpoints.Committed; c == nil || c.ID == 0 {
			t.Errorf("between two attempts the last commit is %+v: nobody sees how old results are", c)
		}
		mend()
		b.awaitCopies()
		b.stop()
		b.check()
	})
}

// TestATopicThatStaysAwayEndsTheJob deletes an output while the job runs, which its commits wait
// for until the attempt ends.
func TestATopicThatStaysAwayEndsTheJob(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		for _, transactions := range []int{2, 0} {
			b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.FS)
			b.settings.Timeouts.Transaction, b.settings.Timeouts.Missing, b.settings.Checkpoint.Transactions =
				2*time.Second, 500*time.Millisecond, transactions
			b.produce(100)
			b.start()
			b.awaitCopies()
			b.e.DeleteTopic(b.copies)
			b.produce(100)
			err := <-b.done
			var gone *failure.TopicGoneError
			if !errors.As(err, &gone) || gone.Topic != b.copies || !gone.OperatorDecides() {
				t.Errorf("%d transactions: Run returned %v", transactions, err)
			}
		}
	})
}

// TestARecreatedOutputIsNoticedWithoutTransactions, before a checkpoint leaves the results behind
// that went with the old one.
func TestARecreatedOutputIsNoticedWithoutTransactions(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.FS)
		b.settings.Checkpoint.Transactions = 0
		b.produce(100)
		b.start()
		b.awaitCopies()
		b.e.DeleteTopic(b.copies)
		b.e.CreateExactTopic(b.copies, 2)
		var recreated *txsink.RecreatedError
		b.fails(&recreated)
	})
}

// TestStateBehindForwardEdges: two streams that lie by key meet in a keyed operator, which no edge
// with a route leads to. Its state still belongs to the owners of the key groups, through crashes
// and with other numbers of subtasks.
func TestStateBehindForwardEdges(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Pebble)
		other := b.e.CreateTopic("other", 4)
		count := spectest.Aggregate("count", "count()")
		graph, faults := topology.Compile(topology.Spec{
			Job: b.settings.Job,
			Sources: []topology.SourceSpec{
				{Name: "src", Topic: b.in, Format: "raw"}, {Name: "other", Topic: other, Format: "raw"},
			},
			Operators: []topology.OperatorSpec{
				{Name: "one", From: []string{"src"}, Key: "key", Args: count},
				{Name: "two", From: []string{"other"}, Key: "key", Args: count},
				{Name: "both", From: []string{"one", "two"}, Key: "key", Args: count},
			},
			Sinks: []topology.SinkSpec{
				{Name: "counts", Topic: b.counts, From: []string{"both"}, Format: "int64"},
				{Name: "copies", Topic: b.copies, From: []string{"src"}},
			},
		})
		if len(faults) > 0 {
			t.Fatal(faults)
		}
		b.settings.Graph = graph
		want := 0
		for _, subtasks := range []int{2, 3, 2, 3, 2} {
			b.settings.Subtasks = subtasks
			b.start()
			for range 3 {
				before := b.produced
				b.produce(170)
				var more []kafkatest.Record
				for i := before; i < b.produced; i++ {
					more = append(more, kafkatest.Record{
						Partition: int32(i % 4), Key: fmt.Appendf(nil, "k%d", i%17), Value: []byte("x"),
					})
				}
				b.e.Produce(other, more...)
				want += 2 * 170
				b.e.Until("all counts", func(context.Context) error {
					if n := len(b.e.ReadCommitted(b.counts)); n < want {
						return fmt.Errorf("%d of %d", n, want)
					}
					return nil
				})
			}
			b.crash()
		}
		counts := map[string]uint64{}
		for _, r := range b.e.ReadCommitted(b.counts) {
			if n := binary.BigEndian.Uint64(r.Value); n != counts[string(r.Key)]+1 {
				t.Fatalf("key %s counted %d after %d", r.Key, n, counts[string(r.Key)])
			}
			counts[string(r.Key)]++
		}
	})
}
