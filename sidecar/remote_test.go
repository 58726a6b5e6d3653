package sidecar_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/consumer"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
)

// readRemote makes the job copy a source in the cluster eu, which is e, and its local input.
func (b *bench) readRemote(e *kafkatest.Endpoint, source string) {
	b.t.Helper()
	c, err := config.Parse("test.yaml", fmt.Appendf(nil, `
version: 1
job: %s
kafka_clusters: {eu: {brokers: %q}}
sources: {far: {%s}, near: {topic: %s}}
sinks: {copies: {from: [far, near], topic: %s}}`, b.settings.Job, e.Brokers()[0], source, b.in, b.copies), nil)
	if err != nil {
		b.t.Fatal(err)
	}
	c.Network = virtual.NetworkOf(b.t)
	b.settings.Graph, b.settings.Kafka.Remotes = c.Graph, sidecar.Connection(c).Remotes
	b.settings.Discovery = 50 * time.Millisecond
}

// awaitAllCopies waits for as many copies as want has, and compares them.
func (b *bench) awaitAllCopies(want ...string) {
	b.t.Helper()
	b.produced = len(want)
	b.awaitCopies()
	b.wantCopies(want...)
}

func TestARemoteSourceKeepsItsOffsetsInTheCheckpointOnly(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		own := kafkatest.Fake(t)
		own.ControlKey(int16(kmsg.TxnOffsetCommit), func(r kmsg.Request) (kmsg.Response, error, bool) {
			for _, topic := range r.(*kmsg.TxnOffsetCommitRequest).Topics {
				if strings.HasPrefix(topic.Topic, "eu:") {
					t.Errorf("a transaction has the offsets of %s", topic.Topic)
				}
			}
			return nil, nil, false
		})
		b, eu := newBench(t, own.Endpoint, statestore.Memory), kafkatest.Fake(t, kfake.ClusterID("eu")).Endpoint
		eu.CreateExactTopic(b.copies, 1) // the name of the output
		eu.Produce(b.copies, keyedText(0, "k", "processed before"), keyedText(0, "k", "a"))
		start := kafkatest.GroupOffset{Topic: b.copies, Offset: 1}
		eu.CommitGroupOffsets(b.settings.Group, start)
		b.readRemote(eu, fmt.Sprintf("topic_pattern: 'eu:.*', start: {group: %s}", b.settings.Group))
		b.start()
		b.awaitAllCopies("a")
		eu.AddPartitions(b.copies, 2)
		eu.Produce(b.copies, keyedText(1, "k", "b"))
		b.awaitAllCopies("a", "b")
		eu.CreateExactTopic(b.in, 1) // the name of the local input
		eu.Produce(b.in, keyedText(0, "k", "c"), keyedText(0, "k", "d"))
		b.e.Produce(b.in, keyedText(0, "k", "e"))
		b.awaitAllCopies("a", "b", "c", "d", "e")
		b.stop()
		local := b.e.GroupOffsets(b.settings.Group)
		if len(local) != 4 ||
			slices.ContainsFunc(local, func(o kafkatest.GroupOffset) bool { return o.Topic != b.in || o.Offset > 1 }) {
			t.Errorf("the local group has %+v", local)
		}
		if got := eu.GroupOffsets(b.settings.Group); len(got) != 1 || got[0].Offset != start.Offset {
			t.Errorf("the remote group has %+v", got)
		}
		saved, err := sidecar.CreateSavepoint(t.Context(), b.settings, "now", func(string, int64) {})
		if err != nil {
			t.Fatal(err)
		}
		if text, _ := saved.Encode(); !bytes.HasPrefix(text, []byte(`{"version":9`)) ||
			bytes.Count(text, []byte(`"cluster_id":"eu"`)) != 3 {
			t.Errorf("the savepoint is %s", text)
		}
	})
}

func TestARemoteSourceRefusesAnotherCluster(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Memory)
		b.readRemote(b.e, "topic: eu:"+b.copies)
		b.start()
		if err := <-b.done; !errors.As(err, new(*failure.PlanError)) || !strings.Contains(err.Error(), "feed itself") {
			t.Fatalf("a copy of a topic to itself: %v", err)
		}
		moveTo := func(id string) {
			e := kafkatest.Fake(t, kfake.ClusterID(id)).Endpoint
			e.CreateExactTopic("orders", 1)
			e.Produce("orders", keyedText(0, "k", id))
			b.readRemote(e, "topic: eu:orders")
			b.start()
		}
		moveTo("first")
		b.awaitAllCopies("first")
		b.stop()
		moveTo("second")
		if err := <-b.done; !errors.As(err, new(*consumer.OtherClusterError)) {
			t.Fatalf("Run returned %v", err)
		}
		b.acceptLoss()
		b.start()
		b.awaitAllCopies("first", "second")
		b.stop()
	})
}

func TestAnOutageOfARemoteClusterOnlyDelaysItsSources(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b, eu := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Memory), kafkatest.Fake(t, kfake.ClusterID("eu"))
		eu.CreateExactTopic("orders", 1)
		eu.Produce("orders", keyedText(0, "k", "a"))
		var down atomic.Bool
		eu.Control(func(kmsg.Request) (kmsg.Response, error, bool) {
			eu.KeepControl()
			if down.Load() {
				return nil, errors.New("outage"), true
			}
			return nil, nil, false
		})
		awaitWarning := func(want bool) {
			b.e.Until("the warning about the outage", func(context.Context) error {
				if s := b.job.Status(); strings.Contains(fmt.Sprint(s.Warnings), "kafka_clusters.eu") != want {
					return fmt.Errorf("warnings %q", s.Warnings)
				}
				down := func(p jobstatus.SourcePartition) bool {
					return p.Source == "far" && p.UnavailableSeconds > 0 && p.Error != ""
				}
				if s := b.job.Status(); slices.ContainsFunc(s.Sources, down) != want {
					return fmt.Errorf("sources %+v", s.Sources)
				}
				return nil
			})
		}
		b.readRemote(eu.Endpoint, "topic: eu:orders")
		b.start()
		b.awaitAllCopies("a")
		down.Store(true)
		awaitWarning(true)
		b.e.AddPartitions(b.in, 5)
		b.e.Produce(b.in, keyedText(4, "k", "b"))
		b.awaitAllCopies("a", "b")
		down.Store(false)
		eu.Produce("orders", keyedText(0, "k", "c"))
		b.awaitAllCopies("a", "b", "c")
		awaitWarning(false)
		b.stop()
		if len(b.job.Status().Failures) > 0 {
			t.Errorf("failures: %+v", b.job.Status().Failures)
		}

		down.Store(true)
		b.start()
		b.e.Until("a start that waits", func(context.Context) error {
			if s := b.job.Status(); s.State != jobstatus.Starting || !strings.Contains(s.Reason, "kafka_clusters.eu") {
				return fmt.Errorf("%s: %s", s.State, s.Reason)
			}
			return nil
		})
		down.Store(false)
		eu.Produce("orders", keyedText(0, "k", "d"))
		b.awaitAllCopies("a", "b", "c", "d")
		b.stop()
	})
}
