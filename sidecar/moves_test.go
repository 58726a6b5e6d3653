package sidecar_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/remote/store/s3store"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/servicetest"
	"github.com/weirstream/weir/tests/virtual"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// The state of a movingJob has ballastKeys keys of ballastKeySize bytes, in three subtasks.
const ballastKeys, ballastKeySize = 600, 1000

// gatedBucket can hold preloads back, and counts the bytes that restores download. It recognizes a
// restore by the marker of the attempt.
type gatedBucket struct {
	guardedBucket
	restoring atomic.Bool
	restored  atomic.Int64
	gate      atomic.Pointer[chan struct{}]
	// attemptGate holds the markers of attempts, as gate holds preloads.
	attemptGate atomic.Pointer[chan struct{}]
	// restoreGate holds the downloads of restores.
	restoreGate atomic.Pointer[chan struct{}]
	// held is the number of requests at the gates.
	held atomic.Int64
}

func (b *gatedBucket) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	key := strings.TrimPrefix(r.URL.Path, "/bucket/")
	content, exists := b.objects.Load(key)

	switch {
	case strings.HasSuffix(key, "/announced"):
		b.restoring.Store(r.Method != http.MethodDelete)
		b.waitAt(b.attemptGate.Load(), r)
	case r.Method != http.MethodGet || !exists || strings.HasSuffix(key, ".json"):
	case b.restoring.Load():
		b.restored.Add(int64(len(content.([]byte))))
		b.waitAt(b.restoreGate.Load(), r)
	case len(content.([]byte)) > 10*ballastKeySize:
		b.waitAt(b.gate.Load(), r)
	}
	b.guardedBucket.ServeHTTP(w, r)
}

func (b *gatedBucket) waitAt(gate *chan struct{}, r *http.Request) {
	if gate == nil {
		return
	}

	b.held.Add(1)
	defer b.held.Add(-1)
	select {
	case <-*gate:
	case <-r.Context().Done():
	}
}

// hold makes preloads hang until the returned function is called.
func (b *gatedBucket) hold() (release func()) {
	gate := make(chan struct{})
	b.gate.Store(&gate)
	return func() { close(gate) }
}

// movingJob is a deployment whose state is worth a preload.
type movingJob struct {
	*deployment
	bucket           gatedBucket
	ballast, weighed string
	// more is a topic for a further sink.
	more      string
	configure func(*movingJob, *instance)
}

func newMovingJob(t *testing.T, configure func(*movingJob, *instance)) *movingJob {
	j := &movingJob{deployment: newDeployment(t), configure: configure}
	j.bucket.mayDelete.Store(true)
	server := virtual.Serve(t, &j.bucket)

	j.ballast, j.weighed = j.e.CreateTopic("ballast", 1), j.e.CreateTopic("weighed", 1)
	j.more = j.e.CreateTopic("more", 1)
	j.settings.Graph = j.revised(j.addBallast)
	j.settings.Checkpoint.Interval = 250 * time.Millisecond
	j.settings.Timeouts.Shutdown = time.Hour
	// Each restore reads the journal, whose size follows the cache. It must be far smaller than the ballast.
	j.settings.State.Cache = 128 << 10
	j.settings.Checkpoint.Store = checkpoint.Location{S3: &s3store.S3Options{
		Bucket: "bucket", Endpoint: server.URL, Region: "test-1", Silence: time.Hour, Network: virtual.NetworkOf(t),
		Credentials: s3store.S3Credentials{AccessKey: "key", SecretKey: "secret"},
	}}

	for range 3 {
		j.join()
	}
	j.awaitWorkers(3)
	j.countBallast(1)
	j.processes(50)
	return j
}

func (j *movingJob) addBallast(s *topology.Spec) {
	weigh := counter("weigh")
	weigh.From = []string{"ballast"}
	s.Sources = append(s.Sources, topology.SourceSpec{Name: "ballast", Topic: j.ballast, Format: "raw"})
	s.Operators = append(s.Operators, weigh)
	sink := topology.SinkSpec{Name: "weighed", Topic: j.weighed, From: []string{"weigh"}, Format: "int64"}
	s.Sinks = append(s.Sinks, sink)
}

// countBallast writes each key of the ballast for the nth time, and checks the counts.
func (j *movingJob) countBallast(n int) {
	j.t.Helper()
	random := rand.NewChaCha8([32]byte{})
	records := make([]kafkatest.Record, ballastKeys)
	for i := range records {
		records[i] = kafkatest.Record{Key: make([]byte, ballastKeySize), Value: []byte("v")}
		_, _ = random.Read(records[i].Key)
	}
	j.e.Produce(j.ballast, records...)

	j.await("the counts of the ballast", func() bool { return len(j.e.ReadCommitted(j.weighed)) == n*ballastKeys })
	for _, r := range j.e.ReadCommitted(j.weighed)[(n-1)*ballastKeys:] {
		if int(r.Value[7]) != n {
			j.t.Fatalf("a key has the count %v, want %d", r.Value, n)
		}
	}
}

func (j *movingJob) await(what string, done func() bool) {
	j.t.Helper()
	j.e.Until(what, func(context.Context) error {
		if !done() {
			return errors.New("not yet")
		}
		return nil
	})
}

func (j *movingJob) join() *instance {
	m := j.newPod()
	m.settings.Cluster.PreloadTimeout = time.Hour
	j.configure(j, m)
	m.start()
	return m
}

func (j *movingJob) awaitWorkers(n int) (coordinator *instance) {
	j.t.Helper()
	return j.awaitRevision(j.settings.Graph, n)
}

// processesDuringAPreload checks that results are committed while a download hangs.
func (j *movingJob) processesDuringAPreload() {
	j.t.Helper()
	j.await("a download", func() bool { return j.bucket.held.Load() > 0 })
	j.processes(20)
}

// wantPreloaded checks whether the restores since the last call have found the ballast on disk.
func (j *movingJob) wantPreloaded(want bool) {
	j.t.Helper()
	const halfASubtask = ballastKeys * ballastKeySize / 6
	if n := j.bucket.restored.Swap(0); (n < halfASubtask) != want {
		j.t.Errorf("%d bytes were downloaded while the job paused; want a preload: %t", n, want)
	}
}

func (j *movingJob) checkResults() {
	j.t.Helper()
	j.countBallast(2)
	j.processes(50)
	j.check()
}

func TestARollOntoEmptyDisksDownloadsWhileTheJobRuns(t *testing.T) {
	testrun.Slow(t)
	virtual.TestUnlessRace(t, func(t *testing.T) {
		j := newMovingJob(t, func(*movingJob, *instance) {})
		for _, old := range j.members[:3] {
			j.join().ready()
			release := j.bucket.hold()
			old.job.StartHandover()
			j.processesDuringAPreload()
			j.await("the status", func() bool { return old.place(old.job.Status()).Stopping })

			release()
			old.stop()
			j.awaitWorkers(3)
			j.wantPreloaded(true)
		}
		j.checkResults()

		j.await("the removal of the caches", func() bool {
			return !slices.ContainsFunc(j.members, func(m *instance) bool {
				caches, _ := filepath.Glob(filepath.Join(m.settings.State.Dir, "*", ".weir-scratch-*"))
				return len(caches) > 0
			})
		})
	})
}

func TestOverlappingStopsPreloadForAnotherRevision(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		j := newMovingJob(t, func(*movingJob, *instance) {})
		j.settings.Graph = j.revised(func(s *topology.Spec) {
			j.addBallast(s)
			s.Sinks = append(s.Sinks, topology.SinkSpec{Name: "more", Topic: j.more, From: []string{"src"}})
		})
		for _, m := range []*instance{j.join(), j.join(), j.join()} {
			m.ready()
		}

		release := j.bucket.hold()
		for _, old := range j.members[:3] {
			old.job.Stop()
		}
		j.processesDuringAPreload()

		release()
		for _, old := range j.members[:3] {
			old.stop()
		}
		j.awaitWorkers(3)
		j.wantPreloaded(true)
		j.checkResults()
	})
}

func TestAJoinWaitsForItsPreloadThroughCrashes(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		j := newMovingJob(t, func(*movingJob, *instance) {})
		j.role(jobstatus.RoleWorker).stop()
		j.awaitWorkers(2)

		release := j.bucket.hold()
		joining := j.join()
		j.processesDuringAPreload()
		joining.crash()
		j.processes(20)

		joining = j.join()
		joining.awaitReason("for the move of subtasks")
		coordinator := j.awaitWorkers(2)
		j.await("the progress", func() bool {
			p := joining.place(coordinator.job.Status()).Preload
			return p != nil && p.Move && p.MissingBytes > 0
		})

		release()
		j.awaitWorkers(3)
		j.wantPreloaded(true)
		j.checkResults()
	})
}

func TestAHangingPreloadBlocksNoMove(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		j := newMovingJob(t, func(_ *movingJob, m *instance) {
			m.settings.Cluster.PreloadTimeout = 300 * time.Millisecond
		})
		j.bucket.hold()

		j.role(jobstatus.RoleWorker).stop()
		j.awaitWorkers(2)
		j.wantPreloaded(false)

		j.join()
		j.awaitWorkers(3)
		j.wantPreloaded(false)
		j.checkResults()
	})
}

func TestAStopWaitsForAPreloadOnlyWithinItsTimeout(t *testing.T) {
	testrun.OnlyLong(t, "TestAHangingPreloadBlocksNoMove")
	virtual.Test(t, func(t *testing.T) {
		j := newMovingJob(t, func(_ *movingJob, m *instance) { m.settings.Timeouts.Shutdown = 15 * time.Second })
		j.bucket.hold()

		j.role(jobstatus.RoleWorker).stop()
		j.awaitWorkers(2)
		j.wantPreloaded(false)
		j.checkResults()
	})
}

func TestAStopKeepsItsPreloadThroughASlowRestore(t *testing.T) {
	testrun.OnlyLong(t, "TestOverlappingStopsPreloadForAnotherRevision")
	virtual.Test(t, func(t *testing.T) {
		j := newMovingJob(t, func(*movingJob, *instance) {})
		coordinator := j.awaitWorkers(3)
		workers := slices.DeleteFunc(slices.Clone(j.members), func(m *instance) bool { return m == coordinator })
		stopping, crashing := workers[0], workers[1]

		releasePreloads := j.bucket.hold()
		stopping.job.StartHandover()
		j.processesDuringAPreload()

		// The restore takes twice the time after which a job counts as down.
		c := stopping.settings.Cluster
		gate := make(chan struct{})
		j.bucket.restoreGate.Store(&gate)
		time.AfterFunc(2*(2*(c.Heartbeat+c.Election)+c.MemberTimeout), func() { close(gate) })
		crashing.crash()
		<-gate

		j.processesDuringAPreload()
		j.awaitWorkers(2)

		releasePreloads()
		stopping.stop()
	})
}

// A coordinator plans no moves between attempts, so a spare must not wait for its plan.
func TestASpareStopsWhileTheJobRecovers(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		j := newMovingJob(t, func(*movingJob, *instance) {})
		worker := j.role(jobstatus.RoleWorker)
		spare := j.join()
		spare.ready()

		gate := make(chan struct{})
		release := sync.OnceFunc(func() { close(gate) })
		defer release()
		j.bucket.attemptGate.Store(&gate)

		worker.stop()
		j.await("the next attempt", func() bool { return j.bucket.held.Load() > 0 })
		spare.stop()

		release()
		j.awaitWorkers(2)
		j.checkResults()
	})
}

func TestAnInstanceWhoseServiceEndsStopsWaitingForAPreload(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		services := map[*instance]*httptest.Server{}
		j := newMovingJob(t, func(j *movingJob, m *instance) {
			services[m] = virtual.Serve(t, servicetest.Service{Func: countEvent})
			m.settings.Cluster.ServiceTimeout = 5 * time.Second
			m.settings.Graph = j.revised(func(s *topology.Spec) {
				j.addBallast(s)
				s.Network = virtual.NetworkOf(t)
				call := []verb.Arg{{Name: "call", Items: []verb.Arg{{Name: "url", Text: services[m].URL}}}}
				s.Operators = append(s.Operators, topology.OperatorSpec{
					Name: "ask", From: []string{"count"}, Key: "key", Args: call,
				})
				s.Sinks = append(s.Sinks, topology.SinkSpec{Name: "replies", Topic: j.more, From: []string{"ask"}})
			})
			j.settings.Graph = m.settings.Graph
		})
		j.bucket.hold()

		worker := j.role(jobstatus.RoleWorker)
		worker.job.StartHandover()
		j.processesDuringAPreload()

		services[worker].Close()
		worker.stop()
		j.awaitWorkers(2)
		j.checkResults()
	})
}

// awaitStandbys waits until the instances given have current copies of all subtasks.
func (j *movingJob) awaitStandbys(standbys ...*instance) {
	j.t.Helper()
	j.e.Until("the standbys", func(context.Context) error {
		var subtasks []int
		var bytes int64
		for _, m := range standbys {
			if peers := m.job.Own().Peers; peers != nil && peers.Preload != nil && peers.Preload.MissingBytes == 0 {
				subtasks = append(subtasks, peers.Preload.Subtasks...)
				bytes += peers.Preload.Bytes
			}
		}
		if len(subtasks) != 3 || bytes < ballastKeys*ballastKeySize {
			return fmt.Errorf("they have %d bytes of the subtasks %v", bytes, subtasks)
		}
		return nil
	})
	j.processes(20)
}

func TestAStandbySavesTheDownloadAfterACrash(t *testing.T) {
	virtual.TestUnlessRace(t, func(t *testing.T) {
		j := newMovingJob(t, func(_ *movingJob, m *instance) { m.settings.Cluster.Standbys = 1 })
		workers := j.members[:3]
		j.awaitStandbys(workers...)

		spare := j.join() // it would inherit from each worker
		spare.ready()
		j.awaitStandbys(spare)
		spare.crash()
		j.awaitStandbys(workers...)

		spare = j.join()
		spare.ready()
		j.awaitStandbys(spare)
		j.awaitWorkers(3).crash()
		j.awaitWorkers(3)
		j.wantPreloaded(true)
		j.checkResults()
	})
}

func TestIdlenessOutlastsTheCoordinator(t *testing.T) {
	testrun.Slow(t)
	virtual.Test(t, func(t *testing.T) {
		const idle = 8 * time.Second
		d := newDeployment(t)
		d.settings.Graph = d.inEventTimeOrder(idle.String(), "clock")
		d.settings.Checkpoint.Interval = 250 * time.Millisecond
		for range 3 {
			d.startPod()
		}

		// The record comes out once all partitions are idle.
		d.produceAt(0, 1)
		d.awaitValues("1")
		d.role(jobstatus.RoleCoordinator).stop()

		// A partition that began a new idle period would be caught up long before it is idle.
		next := d.awaitRevision(d.settings.Graph, 2)
		d.e.Until("a partition that is caught up", func(context.Context) error {
			clocks := next.job.Own().Clocks
			if len(clocks) == 0 || len(clocks[0].Partitions) == 0 || !clocks[0].Partitions[0].CaughtUp {
				return errors.New("none is caught up")
			}

			if p := clocks[0].Partitions[0]; !p.Idle {
				t.Errorf("partition %d is no longer idle after the move", p.Partition)
			}
			return nil
		})
	})
}
