//go:build integration

package compat

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/testhook/failpoint"
	"github.com/weirstream/weir/internal/tool/verify"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/ports"
)

// TestRollingUpgradeFromRelease replaces the three instances of a job one at a time under load. The new
// instances are killed during their takeover. After each step, the job must commit with the instances
// of one version. The checker judges one branch of the pipeline, and the workload the others. The
// windows of a further branch must close after each step too. At the end, the release continues from
// the savepoint.
func TestRollingUpgradeFromRelease(t *testing.T) {
	t.Parallel()
	r := newest
	released, current := r.trees(t)
	kafka, store, load := kafkatest.Start(t).Endpoint, t.TempDir(), newWorkload()
	c := newCluster(newJob(t, kafka, kafka.CreateTopic("orders", partitions), store, "pebble"))
	topics := c.addViews()
	c.readings = c.addReadings()
	c.useCheckpointTopic()
	stopFeed := c.feed(func() (batch []*kgo.Record) {
		for _, o := range load.next(10) {
			batch = append(batch, &kgo.Record{Topic: c.inputs[0], Partition: o.Partition, Value: o.Value, Timestamp: o.Time})
		}
		return append(batch, c.readings.next()...)
	})
	for i := range c.members {
		c.startMember(i, released)
	}
	coordinator := c.awaitProgress()
	verdict := c.check(topics)

	// The coordinator is second, so that the two versions elect its successor together.
	order := []int{(coordinator + 1) % instances, coordinator, (coordinator + 2) % instances}
	if r.isOutdated() {
		c.killTakeover(current, r.midUpgrade(), order[:majority]...)
	} else {
		c.replace(order[0], current)
		c.replace(order[1], current)
	}
	coordinator = c.replace(order[2], current)
	released.run(t, "cluster", "status", "--address", c.members[order[2]].listen)

	must(t, stopFeed())
	upgraded := len(load.orders)
	kafka.Produce(c.inputs[0], load.next(100)...)
	verdict()
	c.awaitInput(c.members[coordinator])
	load.awaitSessions(c.job, 0)
	c.kill(current)
	load.verify(t, c.job, 0)
	if !r.isOutdated() {
		return
	}

	c.flags = c.rollbackFlags(current)
	for i := range c.members {
		c.startMember(i, released)
	}
	c.awaitProgress()
	load.awaitReplay(c.job, upgraded)
}

// recordCluster stores the Raft logs and the local state of three instances.
func recordCluster(t *testing.T, r *release) {
	broker, load := kafkatest.Fake(t, kfake.NumBrokers(1)), newWorkload()
	input := broker.Endpoint.CreateTopic("orders", partitions)
	c := newCluster(newJob(t, broker.Endpoint, input, "", "fs"))
	writeFile(t, c.file, fmt.Sprintf("%scluster: {peers: [\"%s\"]}\n", readFile(t, c.file), strings.Join(c.peers, `", "`)))
	rec := newOrdersRecording(r, c.job, broker)
	rec.unchecked = rec.outputs // one instance cannot run this file, and recordOrders checks its pipeline

	var flags [][]string
	for i := range instances {
		c.startMember(i, r.build(t))
		id := fmt.Sprint("weir-", i)
		flags = append(flags, []string{
			"--cluster-id", id, "--cluster-listen", c.peers[i],
			"--cluster-dir", filepath.Join(c.dir, id, "raft"), "--state-dir", filepath.Join(c.dir, id, "state"),
		})
	}
	c.kafka.Produce(input, load.next(300)...)
	c.awaitInput(c.members[c.awaitProgress()])
	f := rec.snapshot(c.members...)
	requireFile(t, f, "weir-0/raft/")

	c.kafka.Produce(input, load.next(300)...)
	load.awaitSessions(c.job, 0)
	rec.addStep(f, rec.settle(c.members[c.awaitProgress()])).Instances = flags
	rec.save("cluster", f)
}

// killTakeover gives instances the current binary, so that it takes over. The takeover is
// killed at point. Those instances then start again.
func (c *cluster) killTakeover(current *tree, point failpoint.Point, replaced ...int) {
	c.t.Helper()
	var doomed []*process
	for _, i := range replaced {
		c.awaitProgress()
		c.members[i].stop()
		c.startMember(i, current, failAt(point))
		doomed = append(doomed, c.members[i])
	}

	c.awaitKill(doomed...)
	for _, i := range replaced {
		_ = c.members[i].Kill() // it may have killed itself
		c.startMember(i, current)
	}
	c.kafka.Until("the takeover", func(ctx context.Context) error {
		coordinator, err := c.active(ctx)
		if err == nil && c.members[coordinator].version != current {
			err = errors.New("the release still coordinates")
		}
		return err
	})
}

// cluster is a job of several instances.
type cluster struct {
	*job
	peers   []string
	members []*process
	// flags are those of the instances that start from now on.
	flags []string
	// readings is nil if the pipeline has no event time.
	readings *readings
}

func newCluster(j *job) *cluster {
	c := &cluster{job: j, members: make([]*process, instances)}
	for range instances {
		c.peers = append(c.peers, ports.Free(j.t))
	}
	return c
}

func (c *cluster) startMember(i int, version *tree, env ...string) {
	id := fmt.Sprintf("weir-%d", i)
	c.members[i] = c.start(version, ports.Free(c.t), append([]string{
		"WEIR__CLUSTER__ID=" + id, "WEIR__CLUSTER__LISTEN=" + c.peers[i],
		"WEIR__CLUSTER__PEERS=" + strings.Join(c.peers, ","),
		"WEIR__CLUSTER__DIR=" + filepath.Join(c.dir, id, "raft"), "WEIR__STATE__DIR=" + filepath.Join(c.dir, id, "state"),
		"WEIR__CLUSTER__MEMBER_TIMEOUT=3s",
	}, env...), c.flags...)
}

// replace restarts an instance with a version. It returns the coordinator once the job commits.
func (c *cluster) replace(i int, version *tree) (coordinator int) {
	c.t.Helper()
	c.members[i].stop()
	c.startMember(i, version)
	coordinator = c.awaitProgress()
	if c.readings != nil {
		c.readings.awaitWindows()
	}
	c.t.Logf("weir-%d runs %s; weir-%d coordinates with %s",
		i, filepath.Base(version.weir), coordinator, filepath.Base(c.members[coordinator].version.weir))
	return coordinator
}

// awaitStatus waits until instance i is ready, with a status that ok accepts.
func (c *cluster) awaitStatus(i int, what string, ok func(jobstatus.Status) bool) {
	c.t.Helper()
	c.kafka.Until(what, func(ctx context.Context) error {
		s, err := c.members[i].status(ctx)
		if err == nil && !ok(s) {
			err = fmt.Errorf("weir-%d is %s (%s) and sees %+v", i, s.State, s.Reason, s.Members)
		}
		return cmp.Or(err, s.Ready(time.Minute))
	})
}

// addViews adds the branch that package verify judges to the pipeline.
func (j *job) addViews() verify.Topics {
	topics := verify.Topics{
		Input: j.kafka.CreateTopic("views", partitions), Passed: j.kafka.CreateTopic("passed", partitions),
		ByUser: j.kafka.CreateTopic("by-user", partitions), Ledger: config.UsualLedger(j.name),
	}
	j.extend("views: {topic: "+topics.Input+", format: json}", `valid: {from: views, filter: status == 200}
  per_user: {from: valid, key: user, aggregate: {views: count(), time: sum(latency_ms), last: last(id)}}`,
		"passed: {from: valid, topic: "+topics.Passed+", format: json}\n  by_user: {from: per_user, topic: "+
			topics.ByUser+", format: json}")
	return topics
}

// extend adds entries to the three sections of the pipeline.
func (j *job) extend(sources, operators, sinks string) {
	writeFile(j.t, j.file, strings.NewReplacer(
		"cache: 4MiB", "cache: 64MiB", // enough for one instance that runs all subtasks
		"\nsources:\n", "\nsources:\n  "+sources+"\n",
		"\noperators:\n", "\noperators:\n  "+operators+"\n",
		"\nsinks:\n", "\nsinks:\n  "+sinks+"\n",
	).Replace(readFile(j.t, j.file)))
}

// check feeds and follows topics. The returned function ends the input and requires a clean verdict.
func (j *job) check(topics verify.Topics) (judge func()) {
	var (
		verdict verify.Verdict
		err     error
		running sync.WaitGroup
	)
	end := make(chan struct{})
	running.Go(func() {
		verdict, err = verify.Run(j.t.Context(), verify.Plan{
			Brokers: j.kafka.Brokers(), Config: verify.Config("checker"), Topics: topics, Workload: verify.DefaultWorkload(),
			Rate: 300, Duration: time.Hour, EndOfInput: end, Drain: kafkatest.Patience,
		})
	})
	j.t.Cleanup(running.Wait)
	return func() {
		j.t.Helper()
		close(end)
		running.Wait()
		if err != nil || !verdict.OK() || verdict.Effects == 0 {
			j.t.Fatalf("%v: %v", verdict, err)
		}
		j.t.Log(verdict)
	}
}

// kill ends all instances and aborts the transactions that they leave open.
func (c *cluster) kill(current *tree) {
	for _, m := range c.members {
		must(c.t, m.Kill())
	}
	current.run(c.t, "txn", "abort", c.file, "--yes")
}

// awaitProgress waits until the instances with the plan version of the coordinator run subtasks and
// commit, and all others are spares. It returns the coordinator.
func (c *cluster) awaitProgress() (coordinator int) {
	c.t.Helper()
	c.kafka.Until("all instances active", func(ctx context.Context) (err error) {
		coordinator, err = c.active(ctx)
		return err
	})
	return coordinator
}

func (c *cluster) active(ctx context.Context) (coordinator int, err error) {
	coordinator = -1
	var members []jobstatus.Member
	for i, m := range c.members {
		s, err := m.status(ctx)
		if err != nil {
			return 0, err
		}
		if s.State != jobstatus.Running || len(s.Members) != len(c.members) || s.Peers == nil || s.Peers.Lacks != "" {
			return 0, fmt.Errorf("weir-%d is %s (%s) and sees %d instances: %+v", i, s.State, s.Reason, len(s.Members), s.Peers)
		}
		if s.Peers.Coordinates {
			coordinator, members = i, s.Members
		}
	}
	if coordinator < 0 {
		return 0, errors.New("no instance coordinates")
	}

	for i, p := range c.members {
		works := slices.ContainsFunc(members, func(m jobstatus.Member) bool {
			return m.Instance == fmt.Sprint("weir-", i) && len(m.Subtasks) > 0
		})
		if works != (p.version.plan == c.members[coordinator].version.plan) {
			return 0, fmt.Errorf("weir-%d runs %s, and the members are %+v", i, filepath.Base(p.version.weir), members)
		}
	}
	return coordinator, nil
}

// feed writes a batch 50 times a second until stop is called. Another goroutine calls next.
func (j *job) feed(next func() []*kgo.Record) (stop func() error) {
	client, err := kgo.NewClient(kgo.SeedBrokers(j.kafka.Brokers()...), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	must(j.t, err)
	stopped, ended := make(chan struct{}), make(chan error, 1)
	go func() { ended <- j.produce(client, next, stopped) }()
	stop = sync.OnceValue(func() error {
		defer client.Close()
		close(stopped)
		return <-ended
	})
	j.t.Cleanup(func() { _ = stop() }) // a passing test has checked the error
	return stop
}

func (j *job) produce(client *kgo.Client, next func() []*kgo.Record, stopped <-chan struct{}) error {
	for tick := time.Tick(20 * time.Millisecond); ; {
		select {
		case <-stopped:
			return nil
		case <-tick:
		}
		if err := client.ProduceSync(j.t.Context(), next()...).FirstErr(); err != nil {
			return err
		}
	}
}
