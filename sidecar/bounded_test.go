package sidecar_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirstream/weir"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/sidecar/internal/topics/bounded"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// finishes runs a bounded job to its end.
func (b *bench) finishes() {
	b.t.Helper()
	b.start()
	b.awaitFinish()
}

func (b *bench) awaitFinish() {
	b.t.Helper()
	if err := <-b.done; err != nil || !b.job.Finished() {
		b.t.Fatalf("Run returned %v, finished: %t", err, b.job.Finished())
	}
}

// refusesBound starts the job and expects a refusal that contains advice.
func (b *bench) refusesBound(advice string) {
	b.t.Helper()
	b.start()
	if err := <-b.done; !errors.As(err, new(*bounded.RefusedError)) || !strings.Contains(err.Error(), advice) {
		b.t.Fatalf("Run returned %v, want a refusal with %q", err, advice)
	}
}

// awaitPhase waits for a committed checkpoint in a phase of a bounded run.
func (b *bench) awaitPhase(job *sidecar.Job, phase string) {
	b.t.Helper()
	b.e.Until("the phase "+phase, func(context.Context) error {
		if s := job.Status(); s.Bounded == nil || s.Bounded.Phase != phase || s.Checkpoints.Committed == nil {
			return fmt.Errorf("state %s, progress %v", s.State, s.Bounded)
		}
		return nil
	})
}

// graphOf compiles the sections of a pipeline file.
func (b *bench) graphOf(format string, args ...any) *topology.Graph {
	b.t.Helper()
	text := "version: 1\njob: " + b.settings.Job + "\n" + fmt.Sprintf(format, args...)
	file := filepath.Join(b.t.TempDir(), "test.yaml")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		b.t.Fatal(err)
	}
	c, err := config.Load(config.Options{File: file, Network: virtual.NetworkOf(b.t)})
	if err != nil {
		b.t.Fatal(err)
	}
	if err := c.LoadSchemas(b.t.Context(), b.settings.Logger); err != nil {
		b.t.Fatal(err)
	}
	return c.Graph
}

// wantCopies compares the committed values of the topic copies, in any order.
func (b *bench) wantCopies(want ...string) {
	b.t.Helper()
	var got []string
	for _, r := range b.e.ReadCommitted(b.copies) {
		got = append(got, string(r.Value))
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		b.t.Errorf("the results are %q, want %q", got, want)
	}
}

func keyedText(partition int32, key, value string) kafkatest.Record {
	return kafkatest.Record{Partition: partition, Key: []byte(key), Value: []byte(value)}
}

func TestABoundSurvivesACrashAndWaitsForAnOpenTransaction(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Memory)
		b.settings.Until, b.partitions = "end", 3 // the fourth partition stays empty
		open := b.e.Transactional("open").Begin().Write(b.in, keyedText(0, "k0", "aborted"))
		b.produce(300)
		b.start()
		b.awaitPhase(b.job, "reading")
		b.crash()
		b.e.AddPartitions(b.in, 5)
		b.e.Produce(b.in, keyedText(0, "k0", "later"), keyedText(3, "k3", "later"), keyedText(4, "k4", "later"))
		open.Abort()
		b.settings.Subtasks, b.settings.Checkpoint.Interval = 3, time.Hour // the end does not wait for the interval
		b.finishes()
		b.check()

		b.settings.Until = ""
		b.refusesBound("Continue it with --until end")
		b.settings.Until = "2020-01-01T00:00:00Z"
		b.refusesBound("Continue it with --until end")
		b.settings.Until, b.settings.Kafka.Brokers = "end", nil // a finished run needs no broker
		b.finishes()
		b.settings.Graph = b.without("7")
		b.refusesBound("another pipeline")
	})
}

func TestTheStatusOfABoundedRunNamesAnOpenTransactionAndNoLaterLag(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Memory)
		b.settings.Until = "end"
		open := b.e.Transactional("open").Begin().Write(b.in, keyedText(0, "k", "a"))
		b.start()
		b.awaitPhase(b.job, "reading")
		b.e.Produce(b.in, keyedText(0, "k", "later"))
		b.e.Until("the wait for the transaction", func(context.Context) error {
			waits := func(p jobstatus.SourcePartition) bool { return p.TransactionWaitSeconds > 0 && p.HighWatermark == 1 }
			if s := b.job.Status(); !slices.ContainsFunc(s.Sources, waits) {
				return fmt.Errorf("sources %+v", s.Sources)
			}
			return nil
		})
		open.Commit()
		b.awaitFinish()
		b.wantCopies("a")
	})
}

func TestALiveJobIsNotBoundedButItsForkIs(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Memory)
		b.produce(100)
		b.start()
		b.awaitCopies()
		second := *b
		second.settings.Until, second.settings.TakeOver, second.settings.State.Dir = "end", true, t.TempDir()
		second.refusesBound("--from-savepoint " + b.settings.Job + "/NAME")
		b.stop()
		if failures := b.job.Status().Failures; len(failures) > 0 {
			t.Errorf("the live job was disturbed: %+v", failures)
		}
		if _, err := sidecar.CreateSavepoint(t.Context(), b.settings, "now", func(string, int64) {}); err != nil {
			t.Fatal(err)
		}
		b.produce(100)
		s := &b.settings
		s.Restore.Savepoint, s.Job, s.Group, s.Ledger, s.Until = s.Job+"/now", "fork", "fork", "fork-ledger", "end"
		b.finishes()
		b.check()
	})
}

func acceptUntilTime(t *testing.T, e *kafkatest.Endpoint) {
	b := newBench(t, e, statestore.Memory)
	until := time.Now().Add(-time.Hour).Truncate(time.Second).UTC()
	at := func(partition int32, value string, d time.Duration) kafkatest.Record {
		r := keyedText(partition, "k", value)
		r.Time = until.Add(d)
		return r
	}
	// The markers and the aborted record are after the bound in time, and must not end the partition.
	x := e.Transactional(b.settings.Job + "-producer")
	x.Begin().Write(b.in, at(0, "a", -time.Minute), at(1, "c", -time.Minute)).Commit()
	x.Begin().Write(b.in, at(0, "aborted", time.Minute)).Abort()
	e.Produce(b.in, at(0, "b", -time.Millisecond), at(0, "at the bound", 0), at(0, "behind it", -time.Second),
		at(2, "after", time.Second))
	b.settings.Until = until.Format(time.RFC3339)
	b.finishes()
	b.wantCopies("a", "b", "c")
}

func TestUntilATimeWaitsForAnOpenTransactionAtTheBound(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Memory)
		b.settings.Until = "2020-01-01T00:00:00Z"
		open := b.e.Transactional("open").Begin().Write(b.in, keyedText(0, "k", "later"))
		b.start()
		b.e.Until("the search for the bound", func(context.Context) error {
			if reason := b.job.Status().Reason; !strings.Contains(reason, "--until") {
				return errors.New(reason)
			}
			return nil
		})
		if reason := b.job.Status().Reason; !strings.Contains(reason, "open transaction") {
			t.Errorf("the reason is %q", reason)
		}
		open.Commit()
		b.awaitFinish()
		b.wantCopies()
	})
}

func TestUntilATimeOnFake(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		acceptUntilTime(t, kafkatest.Fake(t).Endpoint)
	})
}

func TestABoundedClusterClosesItsWindowsAfterAFailover(t *testing.T) {
	virtual.Test(t, testABoundedClusterClosesItsWindowsAfterAFailover)
}

func testABoundedClusterClosesItsWindowsAfterAFailover(t *testing.T) {
	g := newEnsemble(t, kafkatest.Fake(t).Endpoint, 3, 3)
	users := g.e.CreateTopic("users", 2)
	graph := g.graphOf(`
sources:
  src: {topic: %s, format: json, time: {from: at, disorder: 1s}, on_late: fail}
  users: {topic: %s, format: json, table: true}
operators:
  joined: {from: src, key: key, join: {with: users, select: {city: right.city}}}
  minutes: {from: joined, key: city, window: {size: 1m}, aggregate: {n: count()}}
  hours: {from: minutes, key: key, window: {size: 1h}, aggregate: {total: sum(n), minutes: count()}}
  shown: {from: hours, map: {total: total, minutes: minutes}}
sinks:
  copies: {from: shown, topic: %s}`, g.in, users, g.copies)
	g.e.Produce(users, keyedText(0, "ann", `{"city":"Oslo"}`))
	g.e.Produce(g.in, keyedText(0, "ann", `{"at":"2026-01-01T10:00:00Z"}`),
		keyedText(0, "ann", `{"at":"2026-01-01T10:05:00Z"}`))
	open := g.e.Transactional("open").Begin().Write(g.in, keyedText(1, "ann", `{"at":"2026-01-01T10:00:01Z"}`))
	for _, m := range g.members {
		m.settings.Graph, m.settings.Until, m.settings.Checkpoint.Alignment.Unaligned = graph, "end", true
	}
	g.startAll()
	first := g.role(jobstatus.RoleCoordinator)
	g.awaitPhase(first.job, "reading")
	first.crash()
	open.Commit()
	finishes := func(m *instance) {
		if err := <-m.done; err != nil || !m.job.Finished() {
			t.Errorf("%s: Run returned %v, finished: %t", m.settings.Instance, err, m.job.Finished())
		}
		m.job = nil
	}
	for _, m := range g.members {
		if m != first {
			finishes(m)
		}
	}
	first.start() // alone, so without a majority
	finishes(first)
	g.wantCopies(`{"total":3,"minutes":2}`)
	if _, err := sidecar.CreateSavepoint(t.Context(), first.settings, "closed", nil); !errors.As(err,
		new(*bounded.RefusedError)) {
		t.Errorf("a savepoint with closed windows: %v", err)
	}
}

func TestABoundedRunWaitsForItsDestination(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newDeliverBench(t, kafkatest.Fake(t).Endpoint)
		b.settings.Until = "end"
		b.service.Answer(unavailable)
		b.produce(100)
		b.start()
		b.awaitPhase(b.job, "delivering")
		b.awaitWarning("is blocked")
		b.stop()
		if b.job.Finished() {
			t.Fatal("the run has finished with undelivered results")
		}
		b.service.Answer(nil)
		b.finishes()
		results := b.e.ReadCommitted(b.copies)
		if err := b.service.Compare(b.copies, results); err != nil || len(results) != 100 {
			t.Errorf("%d results: %v", len(results), err)
		}
	})
}

func TestABoundedRunWaitsForRetriesButNotForPeriodicTimers(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		var up atomic.Bool
		verbs, err := weir.Verbs(weir.WithFunc("tick", func(c *weir.Context[int, int], e weir.Event[int]) error {
			if !up.Load() {
				return weir.Retry
			}
			c.SetTimer("tick", c.Now().Add(time.Millisecond))
			c.Emit(len(e.Timer))
			return nil
		}))
		if err != nil {
			t.Fatal(err)
		}
		b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Memory)
		graph, faults := verbs.Compile(topology.Spec{
			Job:     b.settings.Job,
			Sources: []topology.SourceSpec{{Name: "src", Topic: b.in, Format: "json"}},
			Operators: []topology.OperatorSpec{
				{Name: "tick", From: []string{"src"}, Key: "key", Args: []verb.Arg{{Name: "process", Text: "tick"}}},
			},
			Sinks: []topology.SinkSpec{{Name: "copies", Topic: b.copies, From: []string{"tick"}}},
		})
		if len(faults) > 0 {
			t.Fatal(faults)
		}
		b.settings.Graph, b.settings.Until = graph, "end"
		b.produce(1)
		b.start()
		b.awaitPhase(b.job, "closing")
		up.Store(true)
		b.awaitFinish()
		if results := b.e.ReadCommitted(b.copies); len(results) == 0 || string(results[0].Value) != "0" {
			t.Errorf("the result of the record is not the first of %d", len(results))
		}
	})
}

func TestABoundedRunWaitsForDelayedRecords(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		const pipeline = `
sources: {src: {topic: %s, format: json}}
operators: {held: {from: src, key: key, delay: {until: at}}}
sinks: {copies: {from: held, topic: %s}}
`
		b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Memory)
		b.settings.Graph, b.settings.Until = b.graphOf(pipeline, b.in, b.copies), "end"
		due := time.Now().Add(time.Minute).Truncate(time.Millisecond)
		delayed, undelayed := fmt.Sprintf(`{"at":%d}`, due.UnixMilli()), `{"at":null}`
		b.e.Produce(b.in, keyedText(0, "a", delayed), keyedText(0, "b", undelayed))
		b.start()
		b.awaitRows(b.copies, 1)
		b.crash()
		b.wantCopies(undelayed)

		b.settings.Subtasks = 3
		b.finishes()
		b.wantCopies(delayed, undelayed)
		if early := time.Until(due); early > 0 {
			t.Errorf("the run has ended %v before the time of the last record", early)
		}
	})
}
