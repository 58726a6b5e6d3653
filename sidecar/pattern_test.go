package sidecar_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/consumer"
	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/sidecar/internal/topics/inputs"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
	"github.com/weirstream/weir/topology"
)

// regions is a job that reads topics named IN.REGION. It writes REGION:VALUE for each record.
type regions struct {
	*bench
	// want lists the expected results.
	want string
}

const allRegions = `topic_pattern: 'IN\..*'`

func newRegions(b *bench, source string) *regions {
	r := &regions{bench: b}
	b.settings.Discovery, b.settings.Timeouts.Missing = 50*time.Millisecond, 200*time.Millisecond
	r.use(source)
	return r
}

func fakeRegions(t *testing.T, source string) *regions {
	t.Helper()
	return newRegions(newBench(t, kafkatest.Fake(t).Endpoint, statestore.Pebble), source)
}

// use sets the keys of the source. With event time, an operator buffers the records and orders them.
func (r *regions) use(source string) {
	r.t.Helper()
	first := "{from: src, key: key, filter: 'true'}"
	if strings.Contains(source, "time:") {
		first = "{from: src, key: key, deduplicate: {within: 1ms}}"
	}
	c, err := config.Parse("p.yaml", fmt.Appendf(nil, `{version: 1, job: %s, sources: {src: {format: string, %s}},
  operators: {
    first: %s,
    named: {from: first, map: 'split(topic, ".")[-1] + ":" + value'},
    count: {from: src, key: key, aggregate: {n: count()}}},
  sinks: {copies: {from: named, topic: %s, format: string}, counts: {from: count, topic: %s}}}`,
		r.settings.Job, strings.ReplaceAll(source, "IN", r.in), first, r.copies, r.counts), nil)
	if err != nil {
		r.t.Fatal(err)
	}
	r.settings.Graph = c.Graph
}

func (r *regions) create(region string, partitions int) {
	r.e.CreateExactTopic(r.in+"."+region, partitions)
}

// write appends a record with the given event time, which is also its value.
func (r *regions) write(region string, partition int32, second int) {
	r.e.Produce(r.in+"."+region, kafkatest.Record{
		Partition: partition, Key: []byte("k"), Value: fmt.Append(nil, second),
		Time: time.Unix(int64(1_700_000_000+second), 0),
	})
}

// send writes a record and expects its result.
func (r *regions) send(region string, partition int32, second int) {
	r.write(region, partition, second)
	r.want += fmt.Sprintf(" %s:%d", region, second)
}

func (r *regions) await() { awaitValues(r.e, r.copies, r.want) }

// checkCounts checks that the state has counted each record once.
func (r *regions) checkCounts() {
	var want []string
	for i := range strings.Fields(r.want) {
		want = append(want, fmt.Sprintf(`{"n":%d}`, i+1))
	}
	awaitValues(r.e, r.counts, strings.Join(want, " "))
}

// acceptPattern adds topics while the job runs, while it is down, and just before it is killed.
func acceptPattern(t *testing.T, e *kafkatest.Endpoint) {
	r := newRegions(newBench(t, e, statestore.Pebble), allRegions+", start: latest")
	r.create("m", 2)
	r.write("m", 0, 0)
	r.start()
	r.running()
	r.send("m", 1, 1)
	r.await()

	r.create("z", 1)
	r.send("z", 0, 2)
	r.await()
	r.crash()
	r.create("a", 3)
	r.send("a", 2, 3)
	r.settings.Subtasks = 3
	for i, region := range []string{"b", "c"} {
		r.start()
		r.running()
		r.create(region, 1)
		r.send(region, 0, 4+i)
		r.send("m", 0, 6+i)
		r.crash()
	}
	r.start()
	r.await()
	r.stop()
	r.checkCounts()
}

func TestPatternOnFake(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		acceptPattern(t, kafkatest.Fake(t).Endpoint)
	})
}

func TestPatternInACluster(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		g := newEnsemble(t, kafkatest.Fake(t).Endpoint, 3, 3)
		r := newRegions(g.bench, allRegions)
		for _, m := range g.members {
			m.settings.Graph, m.settings.Discovery = r.settings.Graph, r.settings.Discovery
		}
		r.create("m", 1)
		r.send("m", 0, 1)
		g.startAll()
		r.await()
		r.create("a", 2)
		r.send("a", 1, 2)
		r.await()
		coordinator := g.role(jobstatus.RoleCoordinator)
		r.create("b", 1)
		r.send("b", 0, 3)
		coordinator.crash()
		coordinator.start()
		r.send("a", 0, 4)
		r.await()
		r.checkCounts()
	})
}

func TestPatternAndSavepoint(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := fakeRegions(t, allRegions+", start: latest")
		r.create("m", 1)
		r.start()
		r.running()
		r.send("m", 0, 1)
		r.await()
		r.stop()
		r.savepoint("before")
		r.create("a", 5)
		r.send("a", 4, 2)
		r.send("m", 0, 3)
		r.settings.Restore.Savepoint = "before"
		r.start()
		r.await()
		r.stop()
		r.checkCounts()
	})
}

func TestPatternStartsAtAGroup(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := fakeRegions(t, allRegions+", start: {group: old, otherwise: earliest}")
		r.create("a", 1)
		r.create("b", 1)
		r.write("a", 0, 1)
		r.send("a", 0, 2)
		r.send("b", 0, 3)
		r.e.CommitGroupOffsets("old", kafkatest.GroupOffset{Topic: r.in + ".a", Offset: 1})
		r.start()
		r.await()
		r.e.JoinGroup("old", r.in) // a new topic must not make the job wait for the group
		r.create("c", 1)
		r.send("c", 0, 4)
		r.await()
		r.stop()
	})
}

func TestGroupStartDoesNotSkipAWholeTopic(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := fakeRegions(t, allRegions+", start: {group: old, otherwise: latest}")
		for _, region := range []string{"a", "empty", "unread"} {
			r.create(region, 2)
		}
		r.write("a", 1, 1)
		r.send("a", 0, 2)
		r.send("unread", 0, 3)
		r.e.CommitGroupOffsets("old", kafkatest.GroupOffset{Topic: r.in + ".a"})
		_ = r.refusedWith("has no offsets in " + r.in + ".unread, so")
		r.e.CommitGroupOffsets("old", kafkatest.GroupOffset{Topic: r.in + ".unread"})
		r.start()
		r.await()
		r.stop()
	})
}

// The records m:5, z:7 and m:9 wait in the state while the sources of the plan change.
func TestTopicBecomesAPatternWithEventTime(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		const timed = ", time: {disorder: 0s, idle: never}"
		r := fakeRegions(t, "topic: IN.m"+timed)
		r.create("m", 1)
		r.send("m", 0, 1)
		r.send("m", 0, 5)
		r.start()
		r.awaitValues("m:1")
		r.stop()

		r.use(allRegions + timed)
		r.create("z", 1)
		r.write("z", 0, 7)
		r.write("m", 0, 9)
		r.start()
		r.awaitValues("m:1", "m:5")
		r.stop()

		// The new topic starts at the lowest watermark, so 8 is not late. At 7 it precedes z, although it
		// was discovered later, and z:7 is the duplicate.
		r.create("a", 1)
		for _, second := range []int{7, 8, 20} {
			r.write("a", 0, second)
		}
		r.write("z", 0, 20)
		r.write("m", 0, 20)
		r.start()
		r.awaitValues("m:1", "m:5", "a:7", "a:8", "m:9")
		r.stop()
	})
}

func TestPatternChanges(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := fakeRegions(t, allRegions)
		run := func(source string) {
			r.use(source)
			r.start()
			r.await()
			r.stop()
		}
		for _, region := range []string{"a", "b"} {
			r.create(region, 1)
			r.send(region, 0, 1)
		}
		run(allRegions)
		r.write("a", 0, 2)
		r.send("b", 0, 2)
		run("topic: IN.b")

		r.create("c", 1)
		r.use(`topic_pattern: 'IN\.c'`)
		compared, err := sidecar.Compare(t.Context(), r.settings, r.catalog(), "checkpoint")
		if err != nil || len(compared.Refusals) != 1 || !errors.As(compared.Refusals[0], new(*consumer.RenamedError)) {
			t.Errorf("Compare returned %+v, %v", compared, err)
		}
		_ = r.refusedWith("the checkpoint has the offsets of topic")

		r.use(allRegions)
		compared, err = sidecar.Compare(t.Context(), r.settings, r.catalog(), "checkpoint")
		if err != nil || len(compared.Refusals) > 0 {
			t.Errorf("Compare returned %+v, %v", compared, err)
		}
		r.want += " a:2"
		run(allRegions)
		r.checkCounts()
	})
}

func TestAMatchingTopicIsDeletedWhileTheJobRuns(t *testing.T) {
	for name, unread := range map[string]bool{"read to its end": false, "with an unread record": true} {
		virtual.Subtest(t, name, func(t *testing.T) {
			r := fakeRegions(t, allRegions)
			for _, region := range []string{"a", "b"} {
				r.create(region, 1)
				r.send(region, 0, 1)
			}
			if unread { // an open transaction hides the record
				r.e.Transactional("open").Begin().Write(r.in+".a", kafkatest.Record{Value: []byte("2")})
			}
			r.start()
			r.await()
			r.e.DeleteTopic(r.in + ".a")

			if unread {
				r.fails(new(*inputs.DeletedError))
				return
			}
			(&deliverBench{bench: r.bench}).awaitWarning(r.in + ".a: the topic was deleted, and the job continues")
			r.crash()
			r.send("b", 0, 2)
			r.start()
			r.await()
			r.stop()
			r.checkCounts()
		})
	}
}

func TestAMatchingTopicIsDeletedJustBeforeAnAttemptEnds(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := fakeRegions(t, allRegions)
		r.settings.Timeouts.Missing = time.Hour // no periodic check sees the deletion
		for _, region := range []string{"a", "b"} {
			r.create(region, 1)
			r.send(region, 0, 1)
		}
		r.start()
		r.await()
		r.e.DeleteTopic(r.in + ".a")
		r.stop()

		r.settings.Timeouts.Missing = 200 * time.Millisecond
		r.send("b", 0, 2)
		r.start()
		r.await()
		r.stop()
		r.checkCounts()
	})
}

func TestAMatchingTopicIsDeletedWhileTheJobIsDown(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := fakeRegions(t, allRegions)
		for _, region := range []string{"a", "b"} {
			r.create(region, 1)
			r.send(region, 0, 1)
		}
		r.start()
		r.await()
		r.stop()
		r.e.DeleteTopic(r.in + ".a")
		r.start()
		var loss interface{ Loss() string }
		if err := <-r.done; !errors.As(err, &loss) || !strings.HasPrefix(loss.Loss(), "src/"+r.in+".a@") ||
			!strings.Contains(err.Error(), "was deleted") {
			t.Fatalf("Run returned %v", err)
		}
		r.settings.AcceptLoss = []string{loss.Loss()}
		r.send("b", 0, 2)
		r.start()
		r.await()
		r.stop()
		r.wantDamage(r.in + ".a was deleted")

		r.settings.AcceptLoss = nil // the topic is forgotten, so one with its name is new
		r.create("a", 1)
		r.send("a", 0, 3)
		r.start()
		r.await()
		r.stop()
	})
}

func TestPatternRefusals(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := kafkatest.Fake(t)
		r := newRegions(newBench(t, f.Endpoint, statestore.Memory), allRegions)
		r.create("other-weir-ledger", 1)
		_ = r.refusedWith("matches no topic")
		for i := range subscription.MaxTopics + 1 {
			if err := f.Cluster.CreateTopic(fmt.Sprint(r.in, ".", i), 1, nil); err != nil {
				t.Fatal(err)
			}
		}
		_ = r.refusedWith("matches 501 topics")
		r.settings.Ledger = r.in + ".ledger"
		_ = r.refusedWith("matches the job's ledger")
	})
}

func TestPatternSpreadsSmallTopics(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := fakeRegions(t, allRegions)
		partitions := topology.Partitions{r.counts: 4, r.copies: 4}
		for _, region := range []string{"a", "b", "c", "d"} {
			partitions[r.in+"."+region] = 1
		}
		plan, err := topology.NewPlan(r.settings.Graph, partitions, 4)
		if err != nil {
			t.Fatal(err)
		}
		var owners []int32
		for _, s := range plan.Sources {
			owners = append(owners, s.Owner...)
		}
		if !slices.Equal(owners, []int32{0, 1, 2, 3}) {
			t.Errorf("the topics are read by the subtasks %v", owners)
		}
	})
}
