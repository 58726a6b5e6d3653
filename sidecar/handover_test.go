package sidecar_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/delivertest"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/ports"
	"github.com/weirstream/weir/tests/servicetest"
	"github.com/weirstream/weir/tests/virtual"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

func (m *instance) handOver() {
	m.e.t.Helper()
	m.job.StartHandover()
	if _, err := m.job.AwaitHandover(m.e.t.Context()); err != nil {
		m.e.t.Fatalf("%s: %v", m.settings.Instance, err)
	}
}

// TestAnInstanceThatHasHandedOverReadsLaterCommits hands over the coordinator, and then the rest.
func TestAnInstanceThatHasHandedOverReadsLaterCommits(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		g := newEnsemble(t, kafkatest.Fake(t).Endpoint, 3, 3).steady()
		g.produce(100)
		g.startAll()
		g.awaitVoters()
		first := g.role(jobstatus.RoleCoordinator)
		first.handOver()
		g.produce(100)
		reader := readContinuously(t, first.job)
		defer reader.stop()
		g.e.Until("a read of the state that the others have committed", func(context.Context) error {
			if _, sum := reader.last.Load().counts(); sum != 200 {
				return fmt.Errorf("the counts add up to %d", sum)
			}
			return nil
		})
		for _, m := range g.members {
			m.handOver()
		}
		for _, m := range g.members {
			if s := m.job.Status(); len(m.done) > 0 || s.State != jobstatus.Draining || len(s.Subtasks) > 0 {
				t.Errorf("%s is %s with %d subtasks", s.Instance, s.State, len(s.Subtasks))
			}
		}
		reader.stop()
		g.stopAll()
		g.wantNothingOpen()
		g.check()
	})
}

// serviceEnsemble is a job whose instances each have a service, which counts the records by key.
type serviceEnsemble struct {
	*ensemble
	down map[*instance]*atomic.Bool
	urls []string
}

func newServiceEnsemble(t *testing.T, n int, up bool) *serviceEnsemble {
	g := &serviceEnsemble{newEnsemble(t, kafkatest.Fake(t).Endpoint, n, n).steady(), map[*instance]*atomic.Bool{}, nil}
	for _, m := range g.members {
		down := new(atomic.Bool)
		down.Store(!up)
		server := virtual.Serve(t, servicetest.Service{Func: countEvent,
			Intercept: func(w http.ResponseWriter, _ *http.Request, _ *servicetest.Call) bool {
				refuses := down.Load()
				if refuses {
					w.WriteHeader(http.StatusServiceUnavailable)
				}
				return refuses
			}})
		g.urls = append(g.urls, server.URL)
		g.down[m], m.settings.Graph = down, g.graph(server.URL)
		m.settings.Cluster.ServiceTimeout, m.settings.Checkpoint.Alignment.Timeout = 400*time.Millisecond, 50*time.Millisecond
	}
	return g
}

func countEvent(e *servicetest.Invocation) error {
	n, _ := strconv.Atoi(string(e.State)) // 0 for a new key
	e.State, e.Results = []byte(strconv.Itoa(n+1)), []servicetest.Result{{Value: n + 1}}
	return nil
}

func (g *serviceEnsemble) graph(url string, more ...topology.SinkSpec) *topology.Graph {
	graph, faults := topology.Compile(topology.Spec{
		Job:     g.settings.Job,
		Network: virtual.NetworkOf(g.t),
		Sources: []topology.SourceSpec{{Name: "src", Topic: g.in, Format: "json"}},
		Operators: []topology.OperatorSpec{{Name: "count", From: []string{"src"}, Key: "key",
			Args: []verb.Arg{{Name: "call", Items: []verb.Arg{{Name: "url", Text: url}}}}}},
		Sinks: append(more, topology.SinkSpec{Name: "copies", Topic: g.copies, From: []string{"count"}}),
	})
	if len(faults) > 0 {
		g.t.Fatal(faults)
	}
	return graph
}

func (g *serviceEnsemble) setService(m *instance, up bool) { g.down[m].Store(!up) }

// awaitWorkers waits until exactly the instances in want have subtasks, and the others say why they
// have none. It returns the status of the coordinator.
func (g *serviceEnsemble) awaitWorkers(want ...*instance) (s jobstatus.Status) {
	g.t.Helper()
	leader := g.role(jobstatus.RoleCoordinator)
	g.e.Until(fmt.Sprintf("subtasks in %d instances", len(want)), func(context.Context) error {
		s = leader.job.Status()
		if s.State != jobstatus.Running || len(s.Members) < len(want) {
			return errors.New("the job is not running")
		}
		for _, m := range s.Members {
			works := slices.ContainsFunc(want, func(w *instance) bool { return w.settings.Instance == m.Instance })
			if works != (len(m.Subtasks) > 0) || works == strings.Contains(m.LeftOut, "the service of count is unreachable") {
				return fmt.Errorf("%s has subtasks %v: %q", m.Instance, m.Subtasks, m.LeftOut)
			}
		}
		return nil
	})
	return s
}

// awaitWaiting waits until the status of every instance shows n waiting records.
func (g *serviceEnsemble) awaitWaiting(n int64) {
	g.t.Helper()
	g.e.Until(fmt.Sprintf("%d waiting records", n), func(context.Context) error {
		for _, m := range g.members {
			if s := m.job.Status(); s.Waiting() != n {
				return fmt.Errorf("%s shows %d", m.settings.Instance, s.Waiting())
			}
		}
		return nil
	})
}

// awaitOutages waits until every instance shows the outages of exactly the instances in down, in the
// status of the job. Its own status, which the metrics show, must have only its own outage.
func (g *serviceEnsemble) awaitOutages(down ...*instance) {
	g.t.Helper()
	affected := func(s jobstatus.Status) (instances []string) {
		for _, service := range s.Services {
			for _, o := range service.Outages {
				if service.Operator == "count" && o.Kind == jobstatus.CallNotNow && o.Seconds > 0 {
					instances = append(instances, o.Instance)
				}
			}
		}
		return instances
	}
	var want []string
	for _, m := range down {
		want = append(want, m.settings.Instance)
	}
	g.e.Until(fmt.Sprintf("outages at %v", want), func(context.Context) error {
		for _, m := range g.members {
			job, own := affected(m.job.Status()), affected(m.job.Own())
			if !slices.Equal(job, want) || (len(own) > 0) != slices.Contains(down, m) {
				return fmt.Errorf("%s shows %v for the job and %v for itself", m.settings.Instance, job, own)
			}
		}
		return nil
	})
}

func (g *serviceEnsemble) without(m *instance) []*instance {
	return slices.DeleteFunc(slices.Clone(g.members), func(other *instance) bool { return other == m })
}

// checkCounts waits for a result of each record, and fails if one is counted twice or not at all.
func (g *serviceEnsemble) checkCounts() {
	g.t.Helper()
	g.awaitCopies()
	counts, results := map[string]int{}, g.e.ReadCommitted(g.copies)
	for _, r := range results {
		counts[string(r.Key)]++
		if string(r.Value) != strconv.Itoa(counts[string(r.Key)]) {
			g.t.Fatalf("result %d of key %s is %s", counts[string(r.Key)], r.Key, r.Value)
		}
	}
	if len(results) != g.produced {
		g.t.Errorf("%d results of %d records", len(results), g.produced)
	}
}

func TestSubtasksFollowTheService(t *testing.T) {
	testrun.Slow(t)
	t.Parallel()
	g := newServiceEnsemble(t, 3, true)
	g.startAll()
	g.awaitWorkers(g.members...)
	for _, role := range []jobstatus.Role{jobstatus.RoleWorker, jobstatus.RoleCoordinator} {
		m := g.role(role)
		g.setService(m, false)
		g.produce(100)
		g.awaitWorkers(g.without(m)...)
		g.checkCounts()
		g.awaitOutages(m)
		g.setService(m, true)
		g.awaitWorkers(g.members...)
		g.awaitOutages()
	}

	m := g.role(jobstatus.RoleWorker)
	m.stop()
	before := g.awaitWorkers(g.without(m)...)
	g.setService(m, false)
	m.start()
	if after := g.awaitWorkers(g.without(m)...); after.Attempt != before.Attempt {
		t.Errorf("an instance without its service has restarted the job: attempt %d after %d", after.Attempt, before.Attempt)
	}
	g.stopAll()
}

func TestUnansweredRecordsDoNotBlockAHandover(t *testing.T) {
	for _, role := range []jobstatus.Role{jobstatus.RoleWorker, jobstatus.RoleCoordinator} {
		virtual.Subtest(t, string(role), func(t *testing.T) {
			g := newServiceEnsemble(t, 3, true)
			for _, m := range g.members {
				m.settings.Cluster.ServiceTimeout = time.Hour
			}
			g.startAll()
			g.awaitVoters()
			g.awaitWorkers(g.members...)
			m := g.role(role)
			g.setService(m, false)
			g.produce(200)
			g.e.Until("a failed call", func(context.Context) error {
				if s := m.job.Own().Services; len(s) == 0 || len(s[0].Outages) == 0 {
					return errors.New("no outage")
				}
				return nil
			})
			m.handOver()
			g.checkCounts()
			g.stopAll()
		})
	}
}

// TestAJobWithoutAnyServiceWaits also starts one service, which then gets all subtasks.
func TestAJobWithoutAnyServiceWaits(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		g := newServiceEnsemble(t, 3, false)
		g.produce(100)
		g.startAll()
		before := g.awaitWorkers(g.members...)
		leader := g.role(jobstatus.RoleCoordinator)
		g.e.Until("an outage of several times cluster.service_timeout", func(context.Context) error {
			s := leader.job.Status()
			if s.Attempt != before.Attempt {
				t.Fatalf("attempt %d after %d", s.Attempt, before.Attempt)
			}
			if len(s.Services) == 0 || len(s.Services[0].Outages) == 0 || s.Services[0].Outages[0].Seconds < 3 {
				return errors.New("not yet")
			}
			if s.Services[0].Retries == 0 {
				t.Fatal("no retry is counted")
			}
			return nil
		})
		g.awaitWaiting(100)
		m := g.role(jobstatus.RoleWorker)
		g.setService(m, true)
		if s := g.awaitWorkers(m); s.AttemptReason == "" ||
			len(s.Failures) == 0 && !strings.HasPrefix(s.AttemptReason, "rebalance, because") {
			t.Errorf("the reason for attempt %d is %q", s.Attempt, s.AttemptReason)
		}
		g.checkCounts()
		g.awaitWaiting(0)
	})
}

func TestARevisionTakesOverDuringASharedOutage(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		g := newServiceEnsemble(t, 3, false)
		g.startAll()
		g.awaitVoters()
		g.awaitWorkers(g.members...)

		var revised *topology.Graph
		for _, m := range g.without(g.role(jobstatus.RoleCoordinator)) {
			added := topology.SinkSpec{Name: "counts", Topic: g.counts, From: []string{"count"}}
			revised = g.graph(g.urls[slices.Index(g.members, m)], added)
			m.stop()
			m.settings.Graph = revised
			m.start()
			m.ready()
		}
		g.awaitRevision(revised, 2)
	})
}

// TestDeliveriesMoveToAnInstanceWithTheService starts one instance whose service refuses
// connections.
func TestDeliveriesMoveToAnInstanceWithTheService(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		g := newEnsemble(t, kafkatest.Fake(t).Endpoint, 2, 2)
		working := &deliverBench{g.bench, delivertest.Start(t)}
		absent := &deliverBench{g.bench, &delivertest.Service{URL: "http://" + ports.Free(t)}}
		for i, b := range []*deliverBench{working, absent} {
			g.members[i].settings.Graph, g.members[i].settings.Cluster.ServiceTimeout = b.graph("copies", true), time.Second
		}
		g.produce(100)
		g.startAll()
		working.awaitDelivered()
	})
}
