//go:build integration

package compat

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/ports"
)

// TestRollingUpgradeFromRelease replaces the three instances of a job one at a time under load.
// The job must commit with all three instances after each step, so both versions exchange records.
func TestRollingUpgradeFromRelease(t *testing.T) {
	t.Parallel()
	released, current := trees(t)
	kafka, load := kafkatest.Start(t).Endpoint, newWorkload()
	c := &cluster{job: newJob(t, kafka, kafka.CreateTopic("orders", partitions), t.TempDir(), "pebble")}
	for range 3 {
		c.peers, c.members = append(c.peers, ports.Free(t)), append(c.members, nil)
	}
	stopFeed := c.feed(load)
	for i := range c.members {
		c.startMember(i, released)
	}
	// A worker goes first, so that a current worker runs under a released coordinator. The
	// coordinator is next, so that the two versions elect its successor together.
	coordinator := c.awaitProgress()
	for _, i := range []int{(coordinator + 1) % 3, coordinator, (coordinator + 2) % 3} {
		c.members[i].stop()
		c.startMember(i, current)
		coordinator = c.awaitProgress()
		released.run(t, "cluster", "status", "--address", c.members[i].listen)
		t.Logf("weir-%d is upgraded, weir-%d coordinates", i, coordinator)
	}
	must(t, stopFeed())
	for i, m := range c.members {
		if s, err := m.status(t.Context()); err != nil || s.Version == releasedVersion {
			t.Fatalf("weir-%d runs version %q: %v", i, s.Version, err)
		}
	}
	c.awaitInput(c.members[coordinator])
	c.kill(current)
	load.verify(t, c.job, 0)
}

// cluster is a job of several instances.
type cluster struct {
	*job
	peers   []string
	members []*process
}

func (c *cluster) startMember(i int, version *tree) {
	id := fmt.Sprintf("weir-%d", i)
	c.members[i] = c.start(version, ports.Free(c.t), []string{
		"WEIR__CLUSTER__ID=" + id, "WEIR__CLUSTER__LISTEN=" + c.peers[i], "WEIR__CLUSTER__PEERS=" + strings.Join(c.peers, ","),
		"WEIR__CLUSTER__DIR=" + filepath.Join(c.dir, id, "raft"), "WEIR__STATE__DIR=" + filepath.Join(c.dir, id, "state"),
		"WEIR__CLUSTER__MEMBER_TIMEOUT=3s",
	})
}

// kill ends all instances and aborts the transactions that they leave open.
func (c *cluster) kill(current *tree) {
	for _, m := range c.members {
		must(c.t, m.Kill())
	}
	current.run(c.t, "txn", "abort", c.file, "--yes")
}

// awaitProgress waits until all instances run subtasks and commit. It returns the coordinator.
func (c *cluster) awaitProgress() (coordinator int) {
	c.t.Helper()
	c.kafka.Until("all instances active", func(ctx context.Context) (err error) {
		coordinator, err = c.active(ctx)
		return err
	})
	c.awaitCommit(c.members[coordinator], func() {})
	return coordinator
}

func (c *cluster) active(ctx context.Context) (coordinator int, err error) {
	coordinator = -1
	for i, m := range c.members {
		s, err := m.status(ctx)
		if err != nil {
			return 0, err
		}
		if s.State != admin.Running || len(s.Members) != len(c.members) || s.Peers == nil || s.Peers.Lacks != "" {
			return 0, fmt.Errorf("weir-%d is %s (%s) and sees %d instances: %+v", i, s.State, s.Reason, len(s.Members), s.Peers)
		}
		if s.Peers.Coordinates {
			coordinator = i
		}
	}
	if coordinator < 0 {
		return 0, errors.New("no instance coordinates")
	}
	return coordinator, nil
}

// feed writes about 500 orders a second until stop is called. It owns load until then.
func (j *job) feed(load *workload) (stop func() error) {
	client, err := kgo.NewClient(kgo.SeedBrokers(j.kafka.Brokers()...), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	must(j.t, err)
	stopped, ended := make(chan struct{}), make(chan error, 1)
	go func() { ended <- j.produce(client, load, stopped) }()
	stop = sync.OnceValue(func() error {
		defer client.Close()
		close(stopped)
		return <-ended
	})
	j.t.Cleanup(func() { _ = stop() }) // a passing test has checked the error
	return stop
}

func (j *job) produce(client *kgo.Client, load *workload, stopped <-chan struct{}) error {
	for tick := time.Tick(20 * time.Millisecond); ; {
		select {
		case <-stopped:
			return nil
		case <-tick:
		}
		var batch []*kgo.Record
		for _, r := range load.next(10) {
			batch = append(batch, &kgo.Record{Topic: j.input, Partition: r.Partition, Value: r.Value, Timestamp: r.Time})
		}
		if err := client.ProduceSync(j.t.Context(), batch...).FirstErr(); err != nil {
			return err
		}
	}
}
