package sidecar_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
	"github.com/weirstream/weir/topology"
)

// handover is a job whose source starts at the offsets of an old group. Each of the four input
// partitions has the values PARTITION/0 to PARTITION/4.
type handover struct {
	*bench
	group string
}

func newHandover(b *bench, otherwise string) handover {
	h := handover{b, "old-" + b.in}
	b.settings.Graph.Sources[0].Start = topology.Start{Group: h.group, Otherwise: otherwise}
	for offset := range 5 {
		h.append(offset)
	}
	return h
}

func fakeHandover(t *testing.T, otherwise string) (*kafkatest.FakeCluster, handover) {
	t.Helper()
	f := kafkatest.Fake(t)
	return f, newHandover(newBench(t, f.Endpoint, statestore.Memory), otherwise)
}

// append adds the record with the given offset to each partition.
func (h handover) append(offset int) {
	var records []kafkatest.Record
	for p := range int32(4) {
		records = append(records, kafkatest.Record{
			Partition: p, Key: []byte("k"), Value: fmt.Appendf(nil, "%d/%d", p, offset),
		})
	}
	h.e.Produce(h.in, records...)
}

// commit gives the old group offsets in the first partitions.
func (h handover) commit(offsets ...int64) {
	var all []kafkatest.GroupOffset
	for p, offset := range offsets {
		all = append(all, kafkatest.GroupOffset{Topic: h.in, Partition: int32(p), Offset: offset, LeaderEpoch: -1})
	}
	h.e.CommitGroupOffsets(h.group, all...)
}

// awaitValues waits until the committed values of a topic are exactly want, in any order.
func awaitValues(e *kafkatest.Endpoint, topic, want string) {
	wanted := slices.Sorted(slices.Values(strings.Fields(want)))
	e.Until("the values "+want, func(context.Context) error {
		var got []string
		for _, r := range e.ReadCommitted(topic) {
			got = append(got, string(r.Value))
		}
		slices.Sort(got)
		if !slices.Equal(got, wanted) {
			return fmt.Errorf("got %v", got)
		}
		return nil
	})
}

// awaitReason waits until the status of one of the jobs gives a reason that contains text.
func awaitReason(e *kafkatest.Endpoint, text string, jobs ...*sidecar.Job) {
	e.Until("the reason "+text, func(context.Context) error {
		if !slices.ContainsFunc(jobs, func(j *sidecar.Job) bool { return strings.Contains(j.Status().Reason, text) }) {
			return fmt.Errorf("the reason is %q", jobs[0].Status().Reason)
		}
		return nil
	})
}

// refusedWith starts the job and checks that it ends with an error that needs an administrator.
func (b *bench) refusedWith(text string) error {
	b.t.Helper()
	b.start()
	err := <-b.done
	var final interface{ OperatorDecides() bool }
	if !errors.As(err, &final) || !strings.Contains(err.Error(), text) {
		b.t.Fatalf("Run returned %v, want a final error with %q", err, text)
	}
	return err
}

// acceptGroupStart hands over from a group that first has a member and then an open transaction.
func acceptGroupStart(t *testing.T, e *kafkatest.Endpoint) {
	h := newHandover(newBench(t, e, statestore.Memory), "")
	h.commit(0, 0, 0, 0)
	leave := e.JoinGroup(h.group, h.in)
	h.start()
	awaitReason(e, "which has members", h.job)
	h.crash()

	leave()
	h.commit(1, 4, 5, 5)
	txn := e.Transactional(h.group).Begin().Write(e.CreateTopic("old-results", 1), kafkatest.Record{Value: []byte("x")})
	txn.AddOffset(h.group, kafkatest.GroupOffset{Topic: h.in, Partition: 0, Offset: 3, LeaderEpoch: -1})
	h.start()
	awaitReason(e, "UNSTABLE_OFFSET_COMMIT", h.job)
	txn.Commit()
	awaitValues(e, h.copies, "0/3 0/4 1/4")
	h.crash()

	h.commit(0, 0, 0, 0) // the checkpoint counts from now on, even while the group has members
	e.JoinGroup(h.group, h.in)
	h.append(5)
	h.start()
	awaitValues(e, h.copies, "0/3 0/4 1/4 0/5 1/5 2/5 3/5")
	h.stop()
}

func TestRelativeStartIsResolvedOnce(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Memory)
		produce := func(partition int32, value string, age time.Duration) {
			b.e.Produce(b.in, kafkatest.Record{
				Partition: partition, Key: []byte("k"), Value: []byte(value), Time: time.Now().Add(-age),
			})
		}
		produce(0, "old", 2*time.Hour)
		produce(0, "recent", 30*time.Minute)
		produce(1, "stale", 3*time.Hour)
		b.settings.Graph.Sources[0].Start = topology.Start{Ago: time.Hour}
		b.start()
		awaitValues(b.e, b.copies, "recent")
		b.crash()

		// A second resolution would skip these records.
		produce(1, "delayed", 5*time.Hour)
		produce(2, "first", 5*time.Hour)
		b.start()
		awaitValues(b.e, b.copies, "recent delayed first")
		b.stop()
	})
}

func TestGroupStartOnFake(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		acceptGroupStart(t, kafkatest.Fake(t).Endpoint)
	})
}

func TestGroupStartInACluster(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		g := newEnsemble(t, kafkatest.Fake(t).Endpoint, 2, 4)
		h := newHandover(g.bench, "")
		h.commit(4, 3, 4, 3)
		for _, m := range g.members {
			m.start()
		}
		awaitValues(g.e, h.copies, "0/4 1/3 1/4 2/4 3/3 3/4")
	})
}

func TestGroupStartOtherwise(t *testing.T) {
	for otherwise, want := range map[string]string{"earliest": "3/0 3/1 3/2 3/3 3/4", "latest": ""} {
		virtual.Subtest(t, otherwise, func(t *testing.T) {
			f, h := fakeHandover(t, otherwise)
			h.commit(4, 5, 5)
			h.start()
			awaitValues(f.Endpoint, h.copies, "0/4 "+want)
			h.append(5)
			awaitValues(f.Endpoint, h.copies, "0/4 0/5 1/5 2/5 3/5 "+want)
			h.stop()
		})
	}
}

func TestGroupStartRefusals(t *testing.T) {
	type fake = *kafkatest.FakeCluster
	for _, c := range []struct {
		want, otherwise string
		prepare         func(fake, handover)
	}{
		{"does not exist, or has no offsets", "earliest", func(fake, handover) {}},
		{
			"only in counts", "latest", func(f fake, h handover) {
				f.CommitGroupOffsets(h.group, kafkatest.GroupOffset{Topic: h.counts})
			},
		},
		{"-3: add otherwise", "", func(_ fake, h handover) { h.commit(1, 1, 1) }},
		{"the partition ends at 5", "latest", func(_ fake, h handover) { h.commit(1, 6, 1, 1) }},
		{"the Describe ACL on that group", "", func(f fake, _ handover) { denyGroups(f) }},
	} {
		virtual.Subtest(t, c.want, func(t *testing.T) {
			f, h := fakeHandover(t, c.otherwise)
			c.prepare(f, h)
			_ = h.refusedWith(c.want)
		})
	}
}

func denyGroups(f *kafkatest.FakeCluster) {
	f.ControlKey(kmsg.DescribeGroups.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		f.KeepControl()
		resp := req.ResponseKind().(*kmsg.DescribeGroupsResponse)
		resp.Groups = []kmsg.DescribeGroupsResponseGroup{{ErrorCode: kerr.GroupAuthorizationFailed.Code}}
		return resp, nil, true
	})
}

func TestGroupStartBehindRetention(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f, h := fakeHandover(t, "")
		h.commit(1, 5, 5, 5)
		if err := f.DeleteRecords(h.in, 0, 3); err != nil {
			t.Fatal(err)
		}
		var loss interface{ Loss() string }
		if err := h.refusedWith("the partition starts at 3"); !errors.As(err, &loss) {
			t.Fatalf("%v names no loss", err)
		}
		h.settings.AcceptLoss = []string{loss.Loss()}
		h.start()
		awaitValues(f.Endpoint, h.copies, "0/3 0/4")
		h.stop()
	})
}

// The old group may read a partition that is added during the wait.
func TestGroupStartWithAPartitionAddedDuringTheWait(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f, h := fakeHandover(t, "")
		txn := f.Transactional(h.group).Begin().Write(h.e.CreateTopic("old-results", 1), kafkatest.Record{Value: []byte("x")})
		h.commit(5, 5, 5, 5)
		txn.AddOffset(h.group, kafkatest.GroupOffset{Topic: h.in, Offset: 5})
		h.start()
		awaitReason(f.Endpoint, "open transaction", h.job)
		f.AddPartitions(h.in, 5)
		f.Produce(h.in, kafkatest.Record{Partition: 4, Key: []byte("k"), Value: []byte("4/0")},
			kafkatest.Record{Partition: 4, Key: []byte("k"), Value: []byte("4/1")})
		f.CommitGroupOffsets(h.group, kafkatest.GroupOffset{Topic: h.in, Partition: 4, Offset: 1})
		txn.Commit()
		awaitValues(f.Endpoint, h.copies, "4/1")
		h.stop()
	})
}

func TestStopEndsTheWaitForAGroup(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f, h := fakeHandover(t, "")
		h.settings.Timeouts.Shutdown = time.Hour
		f.JoinGroup(h.group, h.in)
		h.start()
		awaitReason(f.Endpoint, "which has members", h.job)
		h.job.Stop()
		if err := <-h.done; !errors.As(err, new(*sidecar.StopError)) || h.job.Status().State != jobstatus.Stopped {
			t.Errorf("Run returned %v in state %s", err, h.job.Status().State)
		}
	})
}

func TestAScriptStartsWithANewGroup(t *testing.T) {
	virtual.Test(t, testAScriptStartsWithANewGroup)
}

func testAScriptStartsWithANewGroup(t *testing.T) {
	for reset, want := range map[string]string{"earliest": "1\n2\n", "latest": "2\n"} {
		b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Memory)
		b.useScript(`CREATE TABLE t (n INT) $IN;
			ALTER TABLE t SET ('properties.group.id' = 'new', 'properties.auto.offset.reset' = '` + reset + `');
			INSERT INTO copies SELECT n FROM t`)

		b.e.Produce(b.in, keyedText(0, "k", "1"))
		b.start()
		b.awaitManifest("any position", func(*checkpoint.Manifest) bool { return true })
		b.e.Produce(b.in, keyedText(0, "k", "2"))
		awaitValues(b.e, b.copies, want)
		b.stop()
	}
}
