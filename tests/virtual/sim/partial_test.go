package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/tests/virtual"
	"github.com/weirstream/weir/tests/virtual/internal/rig"
)

// partialFault is a fault that closes no connection.
type partialFault struct {
	name string
	// begin gets the coordinator and the two followers. It returns a text that the verdict must have.
	begin func(j *walledJob, leader, a, b *instance) string
	// workers is the number of instances with subtasks at the end of the fault.
	workers int
	// pause limits the wait of a result. With 0, results may wait until the end of the fault.
	pause time.Duration
	// undisturbed is true if the attempt must outlast the fault.
	undisturbed bool
}

const (
	// movePause is the limit for a fault that moves subtasks.
	movePause = 20 * time.Second
	// timeoutsPause allows for one timeout on the coordinator, and then one on a worker.
	timeoutsPause = 25 * time.Second
)

func partialFaults() []partialFault {
	return []partialFault{
		{name: "a follower without Kafka", workers: 2, pause: movePause,
			begin: func(j *walledJob, _, a, _ *instance) string { return j.cutOff(a, j.broker.Brokers()...) }},
		{name: "the coordinator without Kafka", workers: 2, pause: movePause,
			begin: func(j *walledJob, leader, _, _ *instance) string { return j.cutOff(leader, j.broker.Brokers()...) }},
		{name: "a follower without one broker", workers: 2, pause: movePause,
			begin: func(j *walledJob, _, a, _ *instance) string { return j.cutOff(a, j.sourceBroker(a)) }},
		{name: "the coordinator without one broker", workers: 2, pause: movePause,
			begin: func(j *walledJob, leader, _, _ *instance) string { return j.cutOff(leader, j.sourceBroker(leader)) }},
		{name: "a follower without Kafka during a restart", workers: 2, pause: movePause, begin: cutOffAndRestart},
		{name: "two followers without a link", workers: 2, pause: movePause, begin: unlinkFollowers},
		{name: "the coordinator is gone", workers: 2, pause: movePause, begin: loseCoordinator},
		{name: "forgotten connections", workers: 3, pause: timeoutsPause, begin: forgetConnections},
		{name: "all without Kafka", workers: 3, undisturbed: true,
			begin: func(j *walledJob, _, _, _ *instance) string { return j.cutOffAll(j.broker.Brokers()...) }},
		{name: "all without one broker", workers: 3, undisturbed: true,
			begin: func(j *walledJob, _, a, _ *instance) string { return j.cutOffAll(j.sourceBroker(a)) }},
		{name: "a starved follower", workers: 3, pause: movePause, undisturbed: true, begin: starveFollower},
	}
}

func (j *walledJob) cutOff(i *instance, brokers ...string) string {
	j.walls[i].Drop(brokers...)
	return "Instance " + i.settings.Instance + " is excluded: Kafka broker"
}

func (j *walledJob) cutOffAll(brokers ...string) string {
	for _, wall := range j.walls {
		wall.Drop(brokers...)
	}
	return "cannot reach Kafka broker"
}

func cutOffAndRestart(j *walledJob, _, a, b *instance) string {
	j.network.Cut(a.settings.Instance, b.settings.Instance)
	return j.cutOff(a, j.broker.Brokers()...)
}

func unlinkFollowers(j *walledJob, _, a, b *instance) string {
	j.walls[a].Drop(b.settings.Cluster.Advertise)
	j.walls[b].Drop(a.settings.Cluster.Advertise)
	return "is excluded: the last attempts with this instance failed"
}

func loseCoordinator(_ *walledJob, leader, _, _ *instance) string {
	leader.crash()
	return "no connection to 1 instance: " + leader.settings.Instance
}

func forgetConnections(j *walledJob, _, _, _ *instance) string {
	for _, wall := range j.walls {
		wall.Forget()
	}
	return ""
}

// starveFollower makes commits late enough to start the probes, and lets most dials of a fail.
func starveFollower(j *walledJob, leader, a, _ *instance) string {
	j.walls[a].LoseDials(0.7, j.broker.Brokers()...)
	j.stutters = leader
	return ""
}

// walledJob has three instances with the default timeouts, each behind a firewall.
type walledJob struct {
	*job
	random *rand.Rand
	walls  map[*instance]*virtual.Firewall
	// stutters, unless it is nil, keeps losing Kafka for less than any timeout.
	stutters *instance
}

func newWalledJob(t *testing.T, seed uint64) *walledJob {
	j := &walledJob{
		job:    newJob(t, scene{instances: 3, backend: statestore.Memory}, logFile(t, rand.Uint64())),
		random: rand.New(rand.NewPCG(seed, 0)), walls: map[*instance]*virtual.Firewall{},
	}
	for _, i := range j.instances {
		wall := virtual.NewFirewall(virtual.NewProcess(t), seed)
		j.walls[i] = wall
		t.Cleanup(wall.Close)

		s, c := &i.settings, i.settings.Cluster
		s.Kafka.Network, c.Network = wall, wall
		s.Subtasks = len(j.instances)
		s.Checkpoint.Interval = time.Second
		s.Timeouts.Transaction = 5 * time.Minute
		s.Restart.Min, s.Restart.Max = 200*time.Millisecond, 30*time.Second
		c.Heartbeat, c.Election, c.Lease = time.Second/2, time.Second/2, time.Second/2
		c.Wait, c.JoinDelay = 3*time.Second, 3*time.Second
		c.ServiceTimeout = 10 * time.Second

		i.start()
	}
	return j
}

// TestPartialFaults runs each fault on a new job. The seed draws the instances and the times.
func TestPartialFaults(t *testing.T) {
	for _, f := range partialFaults() {
		t.Run(f.name, func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				newWalledJob(t, testrun.Number(t, "SEED", 1)).survive(f)
			})
		})
	}
}

// Commits go on if only the sources need the silent broker, so no late commit starts the probes.
func TestACoordinatorWithoutTheBrokerOfItsSources(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		j := newWalledJob(t, testrun.Number(t, "SEED", 1))
		j.awaitAllWorking()
		ofCommits := []int32{j.broker.CoordinatorFor("sim-0"), j.broker.CoordinatorFor("sim-1")}
		var ofSources int32
		for slices.Contains(ofCommits, ofSources) {
			ofSources++
		}
		j.place(ofSources, j.in)
		j.place(ofCommits[0], append([]string{"sim-ledger"}, j.outputs...)...)

		silent := j.broker.Brokers()[ofSources]
		cutOff := func(j *walledJob, leader, _, _ *instance) string { return j.cutOff(leader, silent) }
		// Only some partitions wait, and feed takes the mean of all, so the limit is below movePause.
		j.survive(partialFault{name: t.Name(), workers: 2, pause: 11 * time.Second, begin: cutOff})
	})
}

// place gives all partitions of some topics to one broker. They must have no results yet, because
// kfake then tells their readers that the log was truncated.
func (j *walledJob) place(broker int32, topics ...string) {
	for _, topic := range topics {
		for _, p := range j.broker.PartitionInfos(topic) {
			if err := j.broker.MoveTopicPartition(topic, p.Partition, broker); err != nil {
				j.t.Fatal(err)
			}
		}
	}
}

// TestSimulationOfPartialFaults draws a series of faults for one job.
func TestSimulationOfPartialFaults(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		j, faults := newWalledJob(t, testrun.Number(t, "SEED", 1)), partialFaults()
		for range testrun.Number(t, "ROUNDS", 2) {
			j.survive(faults[j.random.IntN(len(faults))])
		}
	})
}

// survive checks one fault, and the return of all instances after it.
func (j *walledJob) survive(f partialFault) {
	j.awaitAllWorking()
	j.feed(3 * time.Second)
	time.Sleep(j.upTo(time.Second))
	synctest.Wait() // sarama would hold a mutex in an interrupted handshake, which stops the clock

	leader, a, b := j.roles()
	before := b.running.Status()
	finding := f.begin(j, leader, a, b)
	pause := j.feed(30*time.Second + j.upTo(5*time.Second))
	j.t.Logf("%s: results waited for %v", f.name, pause)
	if f.pause > 0 && pause > f.pause {
		j.t.Errorf("%s: results waited for more than %v", f.name, f.pause)
	}

	during := jobstatus.Complete(b.running.Status())
	if workers(during) != f.workers || !strings.Contains(fmt.Sprint(during.Verdict), finding) {
		j.t.Errorf("%s: %d workers and the verdict %v, want %d and %q",
			f.name, workers(during), during.Verdict, f.workers, finding)
	}

	j.heal()
	if pause := j.feed(15 * time.Second); pause > 10*time.Second {
		j.t.Errorf("%s: results waited for %v after the fault", f.name, pause)
	}
	j.awaitAllWorking()
	j.catchUp()
	if after := b.running.Status(); f.undisturbed && after.Attempt != before.Attempt {
		j.t.Errorf("%s: the job has restarted: %s", f.name, after.AttemptReason)
	}
}

// heal ends the fault for one instance after another.
func (j *walledJob) heal() {
	j.stutters = nil
	for _, i := range j.instances {
		time.Sleep(j.upTo(2 * time.Second))
		j.walls[i].Heal()
		i.start()
	}
}

func (j *walledJob) upTo(d time.Duration) time.Duration {
	return time.Duration(j.random.Int64N(int64(d)))
}

// feed writes to all partitions each second, and returns the longest wait for their results.
func (j *walledJob) feed(d time.Duration) (longest time.Duration) {
	first := j.produced
	for second := range int(d.Seconds()) {
		j.stutter(second)
		j.produce(partitions)
		time.Sleep(time.Second)
		j.alive()

		copied, counted, _ := j.reader.progress()
		complete := max(min(copied, counted)-first, 0) / partitions
		longest = max(longest, time.Duration(second+1-complete)*time.Second)
	}
	return longest
}

// stutter drops the packets in four of five seconds.
func (j *walledJob) stutter(second int) {
	if j.stutters == nil {
		return
	}
	synctest.Wait()
	if second%5 == 4 {
		j.walls[j.stutters].Drop()
	} else {
		j.walls[j.stutters].Drop(j.broker.Brokers()...)
	}
}

func (j *walledJob) roles() (leader, a, b *instance) {
	followers := slices.Clone(j.instances)
	at := slices.IndexFunc(followers, func(i *instance) bool { return i.running.Own().Peers.Coordinates })
	followers = slices.Delete(followers, at, at+1)
	first := j.random.IntN(2)
	return j.instances[at], followers[first], followers[1-first]
}

// sourceBroker returns the address of a broker that an instance reads from.
func (j *walledJob) sourceBroker(i *instance) string {
	return j.broker.Brokers()[j.broker.Leader(j.in, i.running.Own().Sources[0].Partition)]
}

// awaitAllWorking waits until all instances are ready and have subtasks.
func (j *walledJob) awaitAllWorking() {
	err := rig.Poll{Within: 2 * within, Every: time.Second}.Until(func() error {
		for _, i := range j.instances {
			s := i.running.Status()
			if workers(s) < len(j.instances) {
				return fmt.Errorf("%s sees the members %+v", s.Instance, s.Members)
			}
			if err := s.Ready(within); err != nil {
				return fmt.Errorf("%s: %w", s.Instance, err)
			}
		}
		return nil
	})
	if err != nil {
		j.t.Fatal(err)
	}
}

func workers(s jobstatus.Status) (n int) {
	for _, m := range s.Members {
		if len(m.Subtasks) > 0 {
			n++
		}
	}
	return n
}
