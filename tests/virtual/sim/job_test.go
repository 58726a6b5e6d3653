package sim

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/tests/faultnet"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/ports"
	"github.com/weirstream/weir/tests/spectest"
	"github.com/weirstream/weir/tests/virtual"
	"github.com/weirstream/weir/tests/virtual/internal/rig"
	"github.com/weirstream/weir/topology"
)

// silence is after how long an instance that is not heard of counts as lost.
const silence = time.Second

// partitions of the input.
const partitions = 4

// job is instances that copy their input, and count it by key.
type job struct {
	t          *testing.T
	broker     *kafkatest.FakeCluster
	network    *faultnet.Network
	reader     *reader
	in         string
	outputs    []string
	produced   int
	instances  []*instance
	disturbing bool
}

// instance is one of the job's, running or not.
type instance struct {
	job      *job
	settings sidecar.Settings
	// running is nil while the instance is down.
	running *rig.Instance
}

func newJob(t *testing.T, scene scene, log io.Writer) *job {
	network := virtual.NetworkOf(t)
	n := scene.instances
	j := &job{t: t, broker: kafkatest.Fake(t), network: faultnet.NewOn(network)}
	t.Cleanup(j.network.Close)
	topics := j.broker.Endpoint
	j.in = topics.CreateTopic("in", partitions)
	counts, copies := topics.CreateTopic("counts", 4), topics.CreateTopic("copies", 2)
	j.outputs = []string{counts, copies}
	var err error
	if j.reader, err = follow(network, j.broker.Brokers(), counts, copies); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(j.reader.close)
	graph, store := j.pipeline("copies"), t.TempDir()
	var listen, peers []string
	for i := range n {
		listen = append(listen, ports.Free(t))
		at, err := j.network.Attach(name(i), listen[i])
		if err != nil {
			t.Fatal(err)
		}
		peers = append(peers, at)
	}
	for i := range n {
		s := sidecar.Settings{
			Job: "sim", Instance: name(i), Kafka: kafka.Options{Brokers: j.broker.Brokers(), Network: network},
			Discovery: time.Minute,
			Timeouts:  sidecar.Timeouts{Start: time.Minute, Transaction: 10 * time.Second, Shutdown: 20 * time.Second},
			Group:     "sim", Ledger: "sim-ledger", Graph: graph, Subtasks: n + 2,
			Checkpoint: sidecar.Checkpointing{
				Interval: 50 * time.Millisecond, Store: checkpoint.Location{Dir: store}, Keep: 3, InFlight: 2,
				Transactions: 2, Alignment: scene.alignment,
			},
			State:   sidecar.State{Backend: scene.backend, Dir: t.TempDir(), Cache: scene.cache()},
			Buffers: sidecar.Buffers{Prefetch: 1 << 20, Exchange: 1 << 14, Sink: 1 << 20},
			Restart: sidecar.Restart{Min: 10 * time.Millisecond, Max: time.Second},
			Logger:  slog.New(slog.NewTextHandler(log, nil)).With("at", name(i)),
			Cluster: &sidecar.Clustering{
				Listen: listen[i], Advertise: peers[i], Peers: peers, Expect: n, Dir: t.TempDir(), JoinAtOnce: true,
				Wait: 5 * time.Second, MemberTimeout: silence, Network: network,
				Heartbeat: 300 * time.Millisecond, Election: 300 * time.Millisecond, Lease: 200 * time.Millisecond,
			},
		}
		j.instances = append(j.instances, &instance{job: j, settings: s})
	}
	t.Cleanup(func() {
		for _, i := range j.instances {
			i.crash()
		}
	})
	return j
}

// pipeline compiles the job's pipeline. Each name for the sink of the copies gives another revision.
func (j *job) pipeline(copier string) *topology.Graph { return j.compile(j.spec(copier)) }

func (j *job) spec(copier string) topology.Spec {
	return topology.Spec{
		Job:     "sim",
		Sources: []topology.SourceSpec{{Name: "src", Topic: j.in, Format: "raw"}},
		Operators: []topology.OperatorSpec{{Name: "count", From: []string{"src"}, Key: "key",
			Args: spectest.Aggregate("count", "count()")}},
		Sinks: []topology.SinkSpec{
			{Name: "counts", Topic: j.outputs[0], From: []string{"count"}, Format: "int64"},
			{Name: copier, Topic: j.outputs[1], From: []string{"src"}},
		},
	}
}

func (j *job) compile(spec topology.Spec) *topology.Graph {
	graph, faults := topology.Compile(spec)
	if len(faults) > 0 {
		j.t.Fatal(faults)
	}
	return graph
}

// logFile keeps what the instances say, in a file that stays after a failure.
func logFile(t *testing.T, seed uint64) io.Writer {
	f, err := os.Create(filepath.Join(os.TempDir(), fmt.Sprintf("weir-sim-%d-%d.log", seed, os.Getpid())))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = f.Close()
		if t.Failed() {
			t.Logf("what the instances said: %s", f.Name())
			return
		}
		_ = os.Remove(f.Name())
	})
	return f
}

func (j *job) start() {
	for _, i := range j.instances {
		i.start()
	}
}

func (i *instance) start() {
	if i.running == nil {
		i.running = rig.Start(i.job.t, i.settings)
	}
}

// crash ends an instance without a hand-over.
func (i *instance) crash() {
	if i.running == nil {
		return
	}
	if err := i.running.Kill(); !errors.Is(err, context.Canceled) {
		i.job.t.Errorf("%s ended with %v", i.settings.Instance, err)
	}
	i.running = nil
}

// leave stops an instance gracefully. Its last checkpoint may fail during a fault, or if the
// instances that still run are no majority.
func (i *instance) leave() {
	if i.running == nil {
		return
	}
	running := 0
	for _, other := range i.job.instances {
		if other.running != nil {
			running++
		}
	}
	mayFail := i.job.disturbing || 2*running <= len(i.job.instances)

	err := i.running.Stop()
	if _, unfinished := errors.AsType[*sidecar.StopError](err); err != nil && !(unfinished && mayFail) {
		i.job.t.Errorf("%s ended with %v", i.settings.Instance, err)
	}
	i.running = nil
}

// alive fails the test if an instance has ended by itself.
func (j *job) alive() {
	for _, i := range j.instances {
		if ended := i.running; ended != nil && ended.Ended() {
			i.running = nil
			j.t.Fatalf("%s has ended by itself: %v", i.settings.Instance, ended.Wait())
		}
	}
}

func (j *job) produce(n int) {
	var rs []kafkatest.Record
	for range n {
		k := j.produced % 17
		rs = append(rs, kafkatest.Record{
			Partition: int32(k % partitions), Key: fmt.Appendf(nil, "k%d", k), Value: fmt.Appendf(nil, "%d", j.produced),
		})
		j.produced++
	}
	j.broker.Produce(j.in, rs...)
}

// together waits until all instances run, see each other and have taken their places.
func (j *job) together() {
	j.t.Helper()
	j.await("all instances at work together", func() error {
		for _, i := range j.instances {
			if s := i.running.Status(); s.State != jobstatus.Running || len(s.Members) != len(j.instances) ||
				s.Peers.Lacks != "" {
				return fmt.Errorf("%s is %s and sees %d members: %+v", i.settings.Instance, s.State, len(s.Members), s.Peers)
			}
		}
		return nil
	})
}

// catchUp waits until all that was produced is visible.
func (j *job) catchUp() {
	j.t.Helper()
	j.await("the results of all records", func() error {
		copied, counted, violation := j.reader.progress()
		if violation != nil {
			j.t.Fatal(violation)
		}
		if copied != j.produced || counted != j.produced {
			return fmt.Errorf("%d of %d records copied, %d counted", copied, j.produced, counted)
		}
		return nil
	})
}

// within is how long a job may take to make progress after the faults.
const within = 60 * time.Second

// await waits for what must come once the faults are over.
func (j *job) await(what string, missing func() error) {
	j.t.Helper()
	err := rig.Poll{Within: within, Every: 5 * time.Millisecond}.Until(func() error {
		j.alive()
		return missing()
	})
	if err == nil {
		return
	}

	for _, i := range j.instances {
		s := i.running.Status()
		j.t.Logf("%s: %s (%s), attempt %d, members %+v, failures %+v",
			i.settings.Instance, s.State, s.Reason, s.Attempt, s.Members, s.Failures)
	}
	j.t.Fatalf("%s after the faults: %v", what, err)
}
