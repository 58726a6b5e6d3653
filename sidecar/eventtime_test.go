package sidecar_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/spectest"
	"github.com/weirstream/weir/tests/virtual"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// inEventTimeOrder returns a pipeline that copies records in the order of their due times, and only
// the first one of each millisecond. The window makes it wait for the watermark on a quiet topic too.
func (b *bench) inEventTimeOrder(idle, follow string) *topology.Graph {
	b.t.Helper()
	graph, faults := topology.Compile(topology.Spec{
		Job: b.settings.Job,
		Sources: []topology.SourceSpec{{Name: "src", Topic: b.in, Format: "raw", OnLate: "drop",
			Time: verb.Arg{Name: "time", Items: []verb.Arg{
				{Name: "disorder", Text: "100ms"}, {Name: "idle", Text: idle}, {Name: "follow", Text: follow},
			}}}},
		Operators: []topology.OperatorSpec{{Name: "unique", From: []string{"src"}, Key: "key", Args: []verb.Arg{
			{Name: "deduplicate", Items: []verb.Arg{{Name: "within", Text: "1ms"}}},
		}}, {
			Name: "days", From: []string{"unique"}, Key: "key",
			Args: append(spectest.Aggregate("n", "count()"), verb.Arg{Name: "window", Items: spectest.Pairs("size", "1d")}),
		}},
		Sinks: []topology.SinkSpec{
			{Name: "copies", Topic: b.copies, From: []string{"unique"}},
			{Name: "counts", Topic: b.counts, From: []string{"days"}},
		},
	})
	if len(faults) > 0 {
		b.t.Fatal(faults)
	}
	return graph
}

// produceAt writes one record for each of seconds, with that event time and value.
func (b *bench) produceAt(partition int32, seconds ...int) {
	b.t.Helper()
	var rs []kafkatest.Record
	for _, s := range seconds {
		rs = append(rs, kafkatest.Record{
			Partition: partition, Key: []byte("k"), Value: fmt.Append(nil, s), Time: time.Unix(int64(1_700_000_000+s), 0),
		})
	}
	b.e.Produce(b.in, rs...)
}

// awaitValues waits for as many committed copies as want has, and compares their values.
func (b *bench) awaitValues(want ...string) {
	b.t.Helper()
	b.produced = len(want)
	b.awaitCopies()
	var got []string
	for _, r := range b.e.ReadCommitted(b.copies) {
		got = append(got, string(r.Value))
	}
	if !slices.Equal(got, want) {
		b.t.Fatalf("the output is %v, want %v", got, want)
	}
}

// addLatePartition adds a partition to a job whose watermark is between 4 and 5. The records 1 and 2
// get that watermark as their due time, so the second one is a duplicate.
func (b *bench) addLatePartition(job *sidecar.Job) {
	b.t.Helper()
	b.e.AddPartitions(b.in, 5)
	b.produceAt(4, 1, 2, 20)
	b.awaitValues("1", "2", "3", "4", "1", "5")
	if failures := job.Status().Failures; len(failures) > 0 {
		b.t.Errorf("the added partition has caused failures: %+v", failures)
	}
}

func TestEventTimeWithQuietPartitionsARestartAndAnAddedPartition(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Pebble)
		// which does not apply with time
		b.settings.Graph, b.settings.Discovery = b.inEventTimeOrder("100ms", "data"), time.Hour
		b.produceAt(0, 1, 3, 5)
		b.produceAt(1, 2, 4)
		b.start()
		b.awaitValues("1", "2", "3", "4")
		b.stop()
		b.settings.Subtasks = 3
		b.start()
		b.e.Until("the restart", func(context.Context) error {
			if s := b.job.Status(); s.State != jobstatus.Running {
				return fmt.Errorf("the job is %s", s.State)
			}
			return nil
		})
		b.addLatePartition(b.job)
		b.stop()
	})
}

func TestAClusterAddsAPartitionWithEventTime(t *testing.T) {
	virtual.TestUnlessRace(t, func(t *testing.T) {
		g := newEnsemble(t, kafkatest.Fake(t).Endpoint, 2, 2)
		for _, m := range g.members {
			m.settings.Graph, m.settings.Discovery = g.inEventTimeOrder("100ms", "data"), 50*time.Millisecond
		}
		g.produceAt(0, 1, 3, 5)
		g.produceAt(1, 2, 4)
		g.startAll()
		g.awaitValues("1", "2", "3", "4")
		g.addLatePartition(g.role(jobstatus.RoleCoordinator).job)
	})
}

// TestIdlenessWakesAJobThatSkipsCheckpoints has a result that only the wall clock releases, long
// before the idle job's next checkpoint.
func TestIdlenessWakesAJobThatSkipsCheckpoints(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Pebble)
		allowIdle(&b.settings)
		b.settings.Graph = b.inEventTimeOrder("100ms", "clock")
		b.start()
		awaitIdle(b.e, b.job)
		due := time.Now().Add(1500 * time.Millisecond) // the job is idle again within 1s
		b.e.Produce(b.in, kafkatest.Record{Key: []byte("k"), Value: []byte("v"), Time: due})
		b.awaitValues("v")
		t.Logf("the result was visible %v after its event time", time.Since(due))
		b.stop()
	})
}
