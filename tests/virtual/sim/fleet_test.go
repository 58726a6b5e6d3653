package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/ports"
	"github.com/weirstream/weir/tests/virtual"
	"github.com/weirstream/weir/tests/virtual/internal/rig"
)

// fleetSize is the number of pods for which a fleet is planned.
const fleetSize = 12

// fleet is a job in the pods of a Deployment, with the default timeouts. job.instances has the pods
// that have not been deleted or killed.
type fleet struct {
	*job
	random *rand.Rand
	// template has the settings of the next pod, and born counts the pods so far.
	template sidecar.Settings
	born     int
	// nodeOf, unless it is nil, returns the node of a pod by its number, which counts from 1.
	nodeOf func(born int) string
	// terminating are the deleted pods that may still run.
	terminating []*instance
	walls       map[*instance]*virtual.Firewall
	// dying counts the killed pods whose goroutines have yet to end.
	dying sync.WaitGroup
}

// newFleet returns a fleet without pods.
func newFleet(t *testing.T) *fleet {
	j := newJob(t, scene{instances: 1, backend: statestore.FS}, logFile(t, rand.Uint64()))
	f := &fleet{job: j, random: rand.New(rand.NewPCG(testrun.Number(t, "SEED", 1), 0)), template: j.instances[0].settings}
	j.instances, f.walls = nil, map[*instance]*virtual.Firewall{}

	s := &f.template
	s.Subtasks, s.Checkpoint.Interval = fleetSize, time.Second
	s.Timeouts.Transaction, s.Timeouts.Shutdown = 5*time.Minute, 25*time.Second
	s.Restart.Min, s.Restart.Max = 200*time.Millisecond, 30*time.Second
	s.Cluster = &sidecar.Clustering{
		Ephemeral: true, Expect: fleetSize, Group: "members",
		GroupTimeout: 6 * time.Second, RemoveAfter: 10 * time.Second, ReformAfter: 30 * time.Second,
		Heartbeat: 3 * time.Second, Election: 3 * time.Second, Lease: 3 * time.Second, MemberTimeout: 3 * time.Second,
		JoinAtOnce: true, JoinDelay: 3 * time.Second, Wait: 3 * time.Second, TakeoverAfter: 5 * time.Minute,
		PreloadTimeout: 10 * time.Minute, ServiceTimeout: 10 * time.Second,
	}
	return f
}

// add starts a pod with a new name and empty directories.
func (f *fleet) add() *instance {
	s, c := f.template, *f.template.Cluster
	f.born++
	s.Instance, s.State.Dir, s.Cluster = fmt.Sprintf("pod-%03d-%d", f.random.IntN(1000), f.born), f.t.TempDir(), &c
	s.Logger = s.Logger.With("pod", s.Instance)
	if f.nodeOf != nil {
		c.Node = f.nodeOf(f.born)
	}
	c.Listen, c.Dir = ports.Free(f.t), f.t.TempDir()
	c.Advertise = c.Listen
	return f.launch(s)
}

// launch starts a process. With the settings of a killed pod, that is a restart of its container.
func (f *fleet) launch(s sidecar.Settings) *instance {
	wall := virtual.NewFirewall(virtual.NewProcess(f.t), 0)
	f.t.Cleanup(wall.Close)
	s.Cluster = new(*s.Cluster)
	s.Cluster.Network, s.Kafka.Network = wall, wall

	pod := &instance{job: f.job, settings: s}
	f.walls[pod] = wall
	f.instances = append(f.instances, pod)
	pod.start()
	return pod
}

// fill starts the missing pods, and waits until all work.
func (f *fleet) fill() {
	for len(f.instances) < fleetSize {
		f.add()
		f.pass(100 * time.Millisecond)
	}
	f.settle()
}

// delete begins the graceful stop of a pod.
func (f *fleet) delete(pod *instance) {
	f.forget(pod)
	f.terminating = append(f.terminating, pod)
	pod.running.Job.Stop()
}

// kill closes the sockets of some pods, so that they can say no goodbye.
func (f *fleet) kill(pods ...*instance) {
	synctest.Wait() // sarama would hold a mutex in an interrupted handshake, which stops the clock
	for _, pod := range pods {
		f.forget(pod)
		f.walls[pod].Unplug()
		f.dying.Go(func() { _ = pod.running.Kill() }) // the error may be one of the network
	}
}

func (f *fleet) forget(pod *instance) {
	f.instances = slices.DeleteFunc(f.instances, func(i *instance) bool { return i == pod })
}

// pass lets time go by after it has written to each partition.
func (f *fleet) pass(d time.Duration) {
	f.produce(partitions)
	time.Sleep(d)
	f.alive()
}

// grow gives the job so much state that it is preloaded before a move.
func (f *fleet) grow() {
	var records []kafkatest.Record
	for range 1000 {
		var key []byte
		for range 64 {
			key = fmt.Appendf(key, "%x", f.random.Uint64())
		}
		records = append(records, kafkatest.Record{Key: key, Value: fmt.Append(nil, f.produced)})
		f.produced++
	}
	f.broker.Produce(f.in, records...)
	f.catchUp()
}

// settle waits until the deleted pods have stopped without an error, and the others work and are ready.
func (f *fleet) settle() {
	f.t.Helper()
	for _, pod := range f.terminating {
		if err := pod.running.Wait(); err != nil {
			f.t.Errorf("%s ended with %v", pod.settings.Instance, err)
		}
	}
	f.terminating = nil

	err := rig.Poll{Within: within, Every: time.Second}.Until(func() error {
		f.alive()
		for _, pod := range f.instances {
			s := pod.running.Status()
			if workers(s) != min(len(f.instances), fleetSize) {
				return fmt.Errorf("%s is %s (%s), and sees %d workers", s.Instance, s.State, s.Reason, workers(s))
			}
			if err := s.Ready(within); err != nil {
				return fmt.Errorf("%s: %w", s.Instance, err)
			}
			if len(s.Sources) != partitions || len(s.Subtasks) != fleetSize {
				return fmt.Errorf("%s sees %d partitions and %d subtasks", s.Instance, len(s.Sources), len(s.Subtasks))
			}
		}
		return nil
	})
	if err != nil {
		f.t.Fatal(err)
	}
	f.catchUp()
}

// roll replaces all pods in random order, as a RollingUpdate with a surge and an unavailability of
// a quarter does. A pod takes 1 to 3 s to start, and its service as long again.
func (f *fleet) roll() {
	f.t.Helper()
	const quarter = fleetSize / 4
	startup := func() time.Time { return time.Now().Add(time.Duration(1000+f.random.IntN(2000)) * time.Millisecond) }
	old := f.some(len(f.instances), f.instances)
	var scheduled []time.Time
	starting, available := map[*instance]time.Time{}, 0

	for deadline := time.Now().Add(3 * within); available < fleetSize; f.pass(250 * time.Millisecond) {
		if time.Now().After(deadline) {
			f.t.Fatalf("the roll has stalled with %d old pods and %d available new ones", len(old), available)
		}
		for len(scheduled)+len(starting)+available < min(fleetSize, fleetSize+quarter-len(old)) {
			scheduled = append(scheduled, startup())
		}
		slices.SortFunc(scheduled, time.Time.Compare)
		for ; len(scheduled) > 0 && time.Now().After(scheduled[0]); scheduled = scheduled[1:] {
			starting[f.add()] = startup()
		}
		for pod, serves := range starting {
			if s := pod.running.Job.Brief(); time.Now().After(serves) && s.Ready(within) == nil {
				delete(starting, pod)
				available++
			}
		}
		for ; len(old) > 0 && len(old)+available > fleetSize-quarter; old = old[1:] {
			f.delete(old[0])
		}
	}
	f.settle()
}

// some draws n of the pods.
func (f *fleet) some(n int, pods []*instance) []*instance {
	pods = slices.Clone(pods)
	f.random.Shuffle(len(pods), func(a, b int) { pods[a], pods[b] = pods[b], pods[a] })
	return pods[:n]
}

func (f *fleet) coordinator() *instance {
	f.t.Helper()
	at := slices.IndexFunc(f.instances, func(i *instance) bool { return i.running.Own().Peers.Coordinates })
	if at < 0 {
		f.t.Fatal("no pod coordinates")
	}
	return f.instances[at]
}

// followers returns the pods other than the coordinator.
func (f *fleet) followers() []*instance {
	coordinator := f.coordinator()
	return slices.DeleteFunc(slices.Clone(f.instances), func(i *instance) bool { return i == coordinator })
}

func (f *fleet) voters() []*instance {
	cluster, _ := f.coordinator().running.Cluster()
	return slices.DeleteFunc(slices.Clone(f.instances), func(i *instance) bool {
		return !slices.ContainsFunc(cluster.Servers, func(s admin.ClusterServer) bool {
			return s.Voter && s.Instance == i.settings.Instance
		})
	})
}

// otherVoters returns the voters without the coordinator.
func (f *fleet) otherVoters() []*instance {
	coordinator := f.coordinator()
	return slices.DeleteFunc(f.voters(), func(i *instance) bool { return i == coordinator })
}

// restartsAtMost fails the test if the job starts more attempts than limit during the change.
func (f *fleet) restartsAtMost(limit int64, what string, change func()) {
	f.t.Helper()
	before, began := f.coordinator().running.Status().Attempt, time.Now()
	change()
	f.settle()
	restarts := f.coordinator().running.Status().Attempt - before
	f.t.Logf("%s: %d restarts in %v", what, restarts, time.Since(began).Round(time.Second))
	if restarts > limit {
		f.t.Errorf("%s has restarted the job %d times, want at most %d", what, restarts, limit)
	}
}

// end deletes all pods at once, and compares the output with the input.
func (f *fleet) end() {
	f.catchUp()
	for len(f.instances) > 0 {
		f.delete(f.instances[0])
	}
	f.settle()
	f.dying.Wait()
	f.settled()
}
