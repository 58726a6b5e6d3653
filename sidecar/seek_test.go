package sidecar_test

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/spectest"
	"github.com/weirstream/weir/tests/virtual"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// summing returns a pipeline that writes the running sum of its input. It fails at the number 13.
func (b *bench) summing(change ...func(*topology.Spec)) *topology.Graph {
	b.t.Helper()
	spec := topology.Spec{
		Job: b.settings.Job, Sources: []topology.SourceSpec{{Name: "src", Topic: b.in, Format: "string"}},
		Operators: []topology.OperatorSpec{{
			Name: "sum", From: []string{"src"}, Key: "key",
			Args: spectest.Aggregate("n", `sum(int(value == "13" ? "poison" : value))`),
		}},
		Sinks: []topology.SinkSpec{{Name: "copies", Topic: b.copies, From: []string{"sum"}}},
	}
	for _, edit := range change {
		edit(&spec)
	}
	graph, faults := topology.Compile(spec)
	if len(faults) > 0 {
		b.t.Fatal(faults)
	}
	return graph
}

func newSumBench(t *testing.T, e *kafkatest.Endpoint) *bench {
	b := newBench(t, e, statestore.Memory)
	b.in = e.CreateTopic("numbers", 2, "retention.ms=-1")
	b.copies = e.CreateTopic("sums", 1, "retention.ms=-1")
	b.settings.Graph = b.summing()
	return b
}

// reachSum runs the job until its last result is want, and crashes it.
func (b *bench) reachSum(want int) {
	b.t.Helper()
	b.start()
	b.awaitSum(want)
	b.crash()
}

func (b *bench) awaitSum(want int) {
	b.t.Helper()
	b.e.Until(fmt.Sprint("the sum ", want), func(context.Context) error {
		last := ""
		for _, r := range b.e.ReadCommitted(b.copies) {
			last = string(r.Value)
		}
		if last != fmt.Sprintf(`{"n":%d}`, want) {
			return fmt.Errorf("the last result is %s", last)
		}
		return nil
	})
}

// follow adds the options that err offers to s.
func follow(t *testing.T, s *sidecar.Settings, err error) {
	t.Helper()
	var offer interface{ Option() string }
	if !errors.As(err, &offer) || !strings.HasPrefix(offer.Option(), "--seek=") {
		t.Fatalf("no --seek is offered: %v", err)
	}
	for option := range strings.SplitSeq(offer.Option(), "\n") {
		if flag, value, _ := strings.Cut(option, "="); flag == "--seek" {
			s.Restore.Seek = append(s.Restore.Seek, value)
		} else {
			s.AcceptLoss = append(s.AcceptLoss, strings.Split(value, ",")...)
		}
	}
}

func (b *bench) wantWarned(text string, want bool) {
	b.t.Helper()
	warnings := b.job.Status().Warnings
	if slices.ContainsFunc(warnings, func(w string) bool { return strings.Contains(w, text) }) != want {
		b.t.Errorf("the warnings are %q; want one with %q: %t", warnings, text, want)
	}
}

// atSecond returns the request for the time that produceAt gives to a number.
func atSecond(n int64) string {
	return "src=time:" + time.Unix(1_700_000_000+n, 0).Format(time.RFC3339)
}

func (b *bench) translate(group string, offset int64) {
	b.e.CommitGroupOffsets(group, kafkatest.GroupOffset{Topic: b.in, Offset: offset, LeaderEpoch: -1})
}

func (b *bench) skipPoison() {
	b.produceAt(0, 1, 13, 2) // before the first checkpoint
	follow(b.t, &b.settings, b.refusedWith("offset 1 of"))
	b.reachSum(3)
	b.wantWarned("skips the record at offset 1", true)
	saved := b.savepoint("before")

	b.produceAt(1, 4, 8) // the same offset in another partition
	b.produceAt(0, 16, 13)
	follow(b.t, &b.settings, b.refusedWith("offset 4 of"))
	b.reachSum(31)

	b.settings.Restore.Seek = nil
	b.requestRollback(saved, func(*checkpoint.Rollback) {})
	b.produceAt(0, 32)
	b.reachSum(63)
}

func (b *bench) moveToATime() {
	b.produceAt(0, 1)
	b.reachSum(1)
	before := b.savepoint("before")

	b.produceAt(0, 2, 4, 8)
	b.settings.Restore.Seek = []string{atSecond(5)}
	uncommitted := *b
	uncommitted.settings.Checkpoint.Interval = 40 * time.Second
	uncommitted.start()
	uncommitted.running()
	uncommitted.crash()
	b.reachSum(9)
	b.wantWarned("skips 2 offsets, and processes 0 a second time", true)
	b.produceAt(0, 16)
	b.reachSum(25)

	b.settings.Restore.Seek = append(b.settings.Restore.Seek, strings.Replace(atSecond(5), "=", "@2=", 1))
	follow(b.t, &b.settings, b.refusedWith("offsets 3 to 4 of"))
	b.reachSum(49)
	b.wantWarned("skips 0 offsets, and processes 2 a second time", true)
	b.savepoint("after")

	b.requestRollback(before, func(*checkpoint.Rollback) {})
	b.reachSum(31)
	b.wantWarned("is not applied again", true)

	b.settings.Restore.Savepoint = b.settings.Job + "/after"
	b.rename("-fork")
	b.produceAt(0, 32)
	b.reachSum(81)
}

func (b *bench) moveToAMirror() {
	b.produceAt(0, 1, 2, 4)
	b.reachSum(7)
	before := b.savepoint("before")

	for i, want := range []int{15, 23} { // the second move repeats the request
		b.in = b.e.CreateTopic(fmt.Sprint("mirror", i), 2, "retention.ms=-1")
		b.settings.Graph = b.summing()
		b.produceAt(0, 4, 8)
		b.translate(b.settings.Group, 1)
		follow(b.t, &b.settings, b.refusedWith("the source now reads topic"))
		b.reachSum(want)
	}

	b.requestRollback(before, func(*checkpoint.Rollback) {})
	_ = b.refusedWith("the savepoint is from before --seek")
}

func acceptSeeks(t *testing.T, run kafkatest.Runner) {
	for name, test := range map[string]func(*bench){
		"poison": (*bench).skipPoison, "time": (*bench).moveToATime, "mirror": (*bench).moveToAMirror,
	} {
		run(t, name, func(t *testing.T, e *kafkatest.Endpoint) { test(newSumBench(t, e)) })
	}
	run(t, "cluster", acceptMoveTo)
}

// acceptMoveTo moves a job from another Kafka cluster to e.
func acceptMoveTo(t *testing.T, e *kafkatest.Endpoint) {
	b, old := newSumBench(t, e), kafkatest.Fake(t).Endpoint
	b.produceAt(0, 2, 4, 8)
	b.translate(b.settings.Group, 1)

	b.e, b.settings.Kafka.Brokers = old, old.Brokers()
	old.CreateExactTopic(b.in, 2, "retention.ms=-1")
	old.CreateExactTopic(b.copies, 1, "retention.ms=-1")
	b.produceAt(0, 1, 13, 2)
	b.settings.Restore.Seek = []string{"src=skip:0:1"} // the copy has the number 4 there
	b.start()
	b.awaitSum(3)
	b.stop()

	b.e, b.settings.Kafka.Brokers = e, e.Brokers()
	follow(t, &b.settings, b.refusedWith("another Kafka cluster"))
	b.reachSum(15)
	b.produceAt(0, 16)
	b.start()
	b.awaitSum(31)
	b.stop()
	b.e.Until("the offsets of the job in its group", func(context.Context) error {
		if offsets := b.groupOffsets(); len(offsets) != 2 || offsets[0].Offset+offsets[1].Offset != 4 {
			return fmt.Errorf("the group has %v", offsets)
		}
		return nil
	})

	b.settings.Kafka.Brokers = old.Brokers()
	b.refusesRetirement("may run in another Kafka cluster")
}

func TestAMistypedSkipDropsNoGoodRecordInAReplay(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newSumBench(t, kafkatest.Fake(t).Endpoint)
		b.produceAt(0, 1)
		b.reachSum(1)
		saved := b.savepoint("before")
		b.produceAt(0, 2, 4)
		b.reachSum(7)

		b.settings.Restore.Seek = []string{"src=skip:0:1", "src+force=skip:0:2"}
		b.produceAt(0, 8)
		b.reachSum(15)

		b.requestRollback(saved, func(*checkpoint.Rollback) {})
		b.produceAt(0, 16)
		b.reachSum(27)
	})
}

func TestAMoveByASavepointIsRefusedOnlyOnce(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newSumBench(t, kafkatest.Fake(t).Endpoint)
		b.produceAt(0, 1, 2)
		b.reachSum(3)
		b.settings.Restore.Savepoint = filepath.Join(b.settings.Checkpoint.Store.Dir, b.savepoint("moving").Folder)
		b.settings.Checkpoint.Store.Dir = t.TempDir()

		b.e = kafkatest.Fake(t).Endpoint
		b.settings.Kafka.Brokers = b.e.Brokers()
		b.e.CreateExactTopic(b.in, 2, "retention.ms=-1")
		b.e.CreateExactTopic(b.copies, 1, "retention.ms=-1")
		b.produceAt(0, 2, 4)
		b.translate(b.settings.Group, 1)
		follow(t, &b.settings, b.refusedWith("another Kafka cluster"))
		b.reachSum(7)
	})
}

func TestSeeksOnFake(t *testing.T) { acceptSeeks(t, kafkatest.RunOnFake) }

func TestSeekIsOfferedOnlyForANewStartGroup(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newSumBench(t, kafkatest.Fake(t).Endpoint)
		b.produceAt(0, 1, 2)
		b.translate("first", 0)
		b.settings.Graph.Sources[0].Start = topology.Start{Group: "first", Otherwise: "earliest"}
		b.reachSum(3)

		b.e.DeleteTopic(b.in)
		b.e.CreateExactTopic(b.in, 2, "retention.ms=-1")
		b.produceAt(0, 2, 4)
		b.translate("first", 0)
		if err := b.refusedWith("if the new topic is a copy"); errors.As(err, new(*sidecar.SeekOfferError)) {
			t.Fatalf("the offsets of the first start are offered: %v", err)
		}

		b.translate("translated", 1)
		b.settings.Graph.Sources[0].Start.Group = "translated"
		follow(t, &b.settings, b.refusedWith("deleted and created again"))
		b.reachSum(7)
		b.wantWarned("has no effect", false)
	})
}

func TestLowerOffsetsNeedConsentIfTheJobReadsThem(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newSumBench(t, kafkatest.Fake(t).Endpoint)
		b.settings.Graph = b.summing(func(s *topology.Spec) { s.Operators[0].Args[0].Items[0].Text = "sum(offset)" })
		b.produceAt(0, 1, 2, 4)
		b.reachSum(3)

		b.e.DeleteTopic(b.in)
		b.e.CreateExactTopic(b.in, 2, "retention.ms=-1")
		b.produceAt(0, 4, 8)
		before := b.savepoint("before")
		b.settings.Restore.Seek = []string{atSecond(8)}
		follow(t, &b.settings, b.refusedWith("sum may order or identify records by their offsets"))
		b.reachSum(4)

		b.requestRollback(before, func(*checkpoint.Rollback) {})
		if c, err := sidecar.Compare(t.Context(), b.settings, b.catalog(), "checkpoint"); err != nil || len(c.Refusals) != 1 {
			t.Errorf("the preview of a rollback is %+v (%v)", c, err)
		}
	})
}

func TestSeekSkipsARecordThatWaitsInState(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newSumBench(t, kafkatest.Fake(t).Endpoint)
		b.settings.Graph = b.summing(func(s *topology.Spec) {
			s.Sources[0].Time = verb.Arg{Name: "time", Items: []verb.Arg{
				{Name: "disorder", Text: "100ms"}, {Name: "idle", Text: "1h"}, {Name: "follow", Text: "data"},
			}}
			s.Operators[0].From = []string{"unique"}
			s.Operators = append(s.Operators, topology.OperatorSpec{
				Name: "unique", From: []string{"src"}, Key: "key",
				Args: []verb.Arg{{Name: "deduplicate", Items: []verb.Arg{{Name: "within", Text: "1ms"}}}},
			})
		})
		b.produceAt(0, 1, 13)
		b.produceAt(1, 2)
		b.reachSum(1)

		b.produceAt(0, 16, 100)
		b.produceAt(1, 101)
		follow(t, &b.settings, b.refusedWith("offset 1 of"))
		b.reachSum(19)
		b.wantWarned("has read that record already", true)
	})
}

func TestARefusedSeekChangesNothing(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := kafkatest.Fake(t)
		b := newSumBench(t, f.Endpoint)
		b.settings.Restore.Seek = []string{atSecond(0)}
		_ = b.refusedWith("has no stored offsets")

		b.settings.Restore.Seek = nil
		b.produceAt(0, 1, 2)
		b.produceAt(1, 4)
		b.reachSum(7)
		b.produceAt(0, 8)
		b.translate("partial", 2)
		b.translate("behind", 0)
		if err := f.DeleteRecords(b.in, 0, 1); err != nil {
			t.Fatal(err)
		}
		for request, text := range map[string]string{
			"other=skip:0:0": "no such source", "src=skip:2:0": "no partition 2", "src=skip:0:3": "ends before offset 3",
			atSecond(0): "were deleted", "src=time:2999-01-01T00:00:00Z": "in the future",
			atSecond(8) + " " + atSecond(9): "another new --seek",
			"src=group:none":                "has no offsets", "src=group:partial": "no offset in " + b.in + "-1",
			"src=group:behind": "records were deleted",
		} {
			b.settings.Restore.Seek = strings.Fields("src=skip:0:2 " + request)
			_ = b.refusedWith(text)
		}
		b.settings.Restore.Seek = nil
		b.reachSum(15)
	})
}

func TestSeekIsRefusedIfLostCheckpointsMayHaveAppliedIt(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newSumBench(t, kafkatest.Fake(t).Endpoint)
		b.produceAt(0, 1)
		b.reachSum(1)
		backup := b.settings.Checkpoint.Store.Dir + "/" + b.savepoint("backup").Folder
		b.produceAt(0, 2, 4)
		b.settings.Restore.Seek = []string{atSecond(4)}
		b.start()
		b.awaitSum(5)
		b.stop()

		b.settings.Checkpoint.Store.Dir, b.settings.Restore.Savepoint = t.TempDir(), backup
		var lost *sidecar.LostCheckpointError
		b.start()
		b.fails(&lost)
		b.settings.Restore.Replay = lost.Checkpoint
		_ = b.refusedWith("may have applied it already")
	})
}

func TestAClusterSeeksOnce(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		g := newEnsemble(t, kafkatest.Fake(t).Endpoint, 3, 3)
		g.settings.Graph = g.summing()
		g.produceAt(0, 1, 2)
		g.start()
		g.awaitSum(3)
		g.stop()

		requests := []string{strings.Replace(atSecond(2), "=", "+force=", 1)}
		for p := range int32(3) {
			g.produceAt(p+1, 13, 100)
			requests = append(requests, fmt.Sprintf("src=skip:%d:0", p+1))
		}
		for _, m := range g.members {
			m.settings.Graph, m.settings.Restore.Seek = g.summing(), requests
		}
		g.startAll()
		g.awaitSum(305)
		g.role(jobstatus.RoleCoordinator).crash()
		g.produceAt(0, 1000)
		g.awaitSum(1305)
	})
}

func TestARefusedSeekStopsOnlyItsInstance(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		g := newEnsemble(t, kafkatest.Fake(t).Endpoint, 3, 3)
		for _, m := range g.members {
			m.settings.Graph = g.summing()
		}
		g.produceAt(0, 1, 2)
		g.startAll()
		g.awaitSum(3)

		m := g.others(g.leads(3))[0]
		m.stop()
		m.settings.Restore.Seek = []string{atSecond(1)}
		m.start()
		if _, err := g.nextToEnd(); !errors.As(err, new(*sidecar.SeekOfferError)) {
			t.Fatalf("got %v, want a refusal with an offer", err)
		}
		g.produceAt(0, 4)
		g.awaitSum(7)
	})
}

// Without a checkpoint, only a coordinator can refuse a request.
func TestACoordinatorWithARefusedSeekStopsAlone(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		g := newEnsemble(t, kafkatest.Fake(t).Endpoint, 3, 3)
		for i, m := range g.members {
			m.settings.Restore.Seek = []string{fmt.Sprintf("other%d=skip:0:0", i)}
			m.settings.Cluster.Wait = time.Second
		}
		g.startAll()

		for range 2 { // the last instance has no quorum
			if m, err := g.nextToEnd(); err == nil || !strings.Contains(err.Error(), m.settings.Restore.Seek[0]) {
				t.Fatalf("the instance with %v has ended with %v", m.settings.Restore.Seek, err)
			}
		}
	})
}

// nextToEnd waits until an instance ends by itself.
func (g *ensemble) nextToEnd() (m *instance, err error) {
	g.e.Until("the end of an instance", func(context.Context) error {
		i := slices.IndexFunc(g.members, func(m *instance) bool { return len(m.done) > 0 })
		if i < 0 {
			return errors.New("all are running")
		}
		m = g.members[i]
		return nil
	})
	return m, m.ends()
}

func TestANewJobNamesDeletedHistory(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		const warning = "Kafka has deleted the first 1 offsets"
		f := kafkatest.Fake(t)
		for start, sum := range map[topology.Start]int{
			{}: 6, {At: time.Unix(1_700_000_000, 0)}: 6, {At: time.Unix(1_700_000_004, 0)}: 4,
		} {
			b := newSumBench(t, f.Endpoint)
			b.settings.Graph.Sources[0].Start = start
			b.produceAt(0, 1, 2, 4)
			if err := f.DeleteRecords(b.in, 0, 1); err != nil {
				t.Fatal(err)
			}
			b.reachSum(sum)
			b.wantWarned(warning, sum == 6)

			b.produceAt(0, 8)
			b.reachSum(sum + 8)
			b.wantWarned(warning, false)
		}
	})
}
