package sidecar_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/spectest"
	"github.com/weirstream/weir/tests/virtual"
	"github.com/weirstream/weir/topology"
)

// allowIdle lets a job pause for longer than any test takes.
func allowIdle(s *sidecar.Settings) {
	s.Checkpoint.IdleInterval, s.Timeouts.Transaction = 3*time.Minute, 10*time.Minute
}

// awaitIdle waits until a job has skipped checkpoints for a second, and returns its last one.
func awaitIdle(e *kafkatest.Endpoint, job *sidecar.Job) (last jobstatus.Committed) {
	e.Until("the job to be idle", func(context.Context) error {
		c := job.Status().Checkpoints.Committed
		if c == nil || c.IdleAt.Sub(c.Time) < time.Second {
			return fmt.Errorf("last checkpoint: %+v", c)
		}
		last = *c
		return nil
	})
	return last
}

func acceptIdle(t *testing.T, e *kafkatest.Endpoint, transactions int) {
	b := newBench(t, e, statestore.Pebble)
	allowIdle(&b.settings)
	b.settings.Checkpoint.Transactions = transactions
	b.produce(100)
	b.start()
	b.awaitCopies()
	last := awaitIdle(e, b.job)
	ends := fmt.Sprint(e.Offsets(b.copies))

	second := b.settings
	second.Instance, second.State.Dir = "second", t.TempDir()
	rival := sidecar.New(second)
	defer rival.Close()
	bounded, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := rival.Run(bounded); !errors.As(err, new(*sidecar.AnotherInstanceError)) {
		t.Fatalf("a second instance beside the idle one ended with %v", err)
	}
	if now := awaitIdle(e, b.job); now.ID != last.ID || fmt.Sprint(e.Offsets(b.copies)) != ends {
		t.Errorf("without input the job went from checkpoint %d to %d, and its output from %s to %v",
			last.ID, now.ID, ends, e.Offsets(b.copies))
	}

	b.produce(1)
	b.awaitCopies()
	b.stop()
	b.check()
}

func TestAnIdleJobIsQuietAndIsStillSeen(t *testing.T) {
	for name, transactions := range map[string]int{"exactly_once": 2, "at_least_once": 0} {
		virtual.Subtest(t, name, func(t *testing.T) {
			acceptIdle(t, kafkatest.Fake(t).Endpoint, transactions)
		})
	}
}

func TestAnIdleInstanceEndsWhenAnotherTakesOver(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Pebble)
		allowIdle(&b.settings)
		b.start()
		awaitIdle(b.e, b.job)
		first := b.done
		b.settings.Instance, b.settings.State.Dir, b.settings.TakeOver = "second", t.TempDir(), true
		b.start()
		var other *sidecar.AnotherInstanceError
		if err := <-first; !errors.As(err, &other) || !other.Fenced {
			t.Errorf("the first instance ended with %v", err)
		}
		b.produce(50)
		b.awaitCopies()
		b.stop()
		b.check()
	})
}

func TestAnyInstanceWakesAnIdleCluster(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		g := newEnsemble(t, kafkatest.Fake(t).Endpoint, 2, 4).steady()
		for _, m := range g.members {
			allowIdle(&m.settings)
		}
		g.startAll()
		for range 4 { // one record in each partition, of which each instance reads two
			for _, m := range g.members {
				awaitIdle(g.e, m.job)
			}
			g.produce(1)
			g.awaitCopies()
		}
		g.check()
	})
}

// A position lies behind the markers that follow the last record, also if the job was idle when they
// came. Retention may then delete all that the partition had at the stop.
func TestMarkersBeforeAStopAreNoGap(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := kafkatest.Fake(t)
		b := newBench(t, f.Endpoint, statestore.Memory)
		allowIdle(&b.settings)
		b.settings.Subtasks = 1
		b.produce(20)
		b.start()
		b.awaitCopies()
		awaitIdle(b.e, b.job)
		b.e.Transactional("upstream").Begin().Write(b.in, kafkatest.Record{Value: []byte("aborted")}).Abort()
		end := b.e.Settled(b.in)[0].High
		b.e.Until("the job to fetch the marker", func(context.Context) error {
			for _, p := range b.job.Status().Sources {
				if p.Partition == 0 && p.Position == end {
					return nil
				}
			}
			return errors.New("not yet")
		})
		// in another partition; the only subtask processes what it fetched in order, so the marker is processed before it
		b.produce(1)
		b.awaitCopies()
		b.stop()
		if err := f.DeleteRecords(b.in, 0, end); err != nil {
			t.Fatal(err)
		}
		b.process(20)
		b.check()
	})
}

func TestAProcessingTimeTTLRunsOutWhileTheJobIsIdle(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Memory)
		allowIdle(&b.settings)
		graph, faults := topology.Compile(topology.Spec{
			Job: b.settings.Job, Sources: []topology.SourceSpec{{Name: "src", Topic: b.in}},
			Operators: []topology.OperatorSpec{{Name: "count", From: []string{"src"}, Key: "key",
				Args: spectest.With(spectest.Aggregate("count", "count()"), "ttl", "3s", "ttl_time", "processing")}},
			Sinks: []topology.SinkSpec{{Name: "counts", Topic: b.copies, From: []string{"count"}}},
		})
		if len(faults) > 0 {
			t.Fatal(faults)
		}
		b.settings.Graph = graph
		send := func() {
			b.e.Produce(b.in, kafkatest.Record{Key: []byte("k"), Value: []byte("v")})
			b.produced++
			b.awaitCopies()
		}
		b.start()
		send()
		expired := time.Now().Add(4 * time.Second)
		b.e.Until("the job to be current after the TTL", func(context.Context) error {
			if c := b.job.Status().Checkpoints.Committed; c == nil || c.CurrentAt().Before(expired) {
				return errors.New("not yet")
			}
			return nil
		})
		send()
		b.stop()
		if got := string(b.e.ReadCommitted(b.copies)[1].Value); got != `{"count":1}` {
			t.Errorf("the record after the TTL gave %s", got)
		}
	})
}
