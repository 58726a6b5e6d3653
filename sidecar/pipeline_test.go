package sidecar_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"sync"
	"testing"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/spectest"
	"github.com/weirstream/weir/tests/virtual"
	"github.com/weirstream/weir/topology"
)

// without is the pipeline of the bench with a filter before the copies, which drops one value.
func (b *bench) without(value string) *topology.Graph {
	b.t.Helper()
	graph, faults := topology.Compile(topology.Spec{
		Job:     b.settings.Job,
		Sources: []topology.SourceSpec{{Name: "src", Topic: b.in, Format: "string"}},
		Operators: []topology.OperatorSpec{
			{Name: "count", From: []string{"src"}, Key: "key", Args: spectest.Aggregate("count", "count()")},
			{Name: "some", From: []string{"src"}, Args: spectest.Filter(fmt.Sprintf("value != %q", value))},
		},
		Sinks: []topology.SinkSpec{
			{Name: "counts", Topic: b.counts, From: []string{"count"}, Format: "int64"},
			{Name: "copies", Topic: b.copies, From: []string{"some"}},
		},
	})
	if len(faults) > 0 {
		b.t.Fatal(faults)
	}
	return graph
}

// copied says how often a value was copied.
func (b *bench) copied(value string) (n int) {
	for _, r := range b.e.ReadCommitted(b.copies) {
		if string(r.Value) == value {
			n++
		}
	}
	return n
}

// lines counts the lines of a log that have a text.
type lines struct {
	text string
	mu   sync.Mutex
	n    int
}

func (l *lines) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if strings.Contains(string(line), l.text) {
		l.n++
	}
	return len(line), nil
}

func (l *lines) count() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.n
}

// TestAnInstanceWithAnotherPipelineIsLeftOut, also when the coordinator is lost: the others go on
// as if it were not there.
func TestAnInstanceWithAnotherPipelineIsLeftOut(t *testing.T) {
	virtual.Test(t, testAnInstanceWithAnotherPipelineIsLeftOut)
}

func testAnInstanceWithAnotherPipelineIsLeftOut(t *testing.T) {
	testrun.Slow(t)
	g := newEnsemble(t, kafkatest.Fake(t).Endpoint, 3, 3).steady()
	right, wrong := g.without("right"), g.without("wrong")
	told := map[*instance]*lines{}
	for _, m := range g.members {
		told[m] = &lines{text: "excluded"}
		m.settings.Graph, m.settings.Logger = right,
			slog.New(slog.NewTextHandler(io.MultiWriter(t.Output(), told[m]), nil)).With("at", m.settings.Instance)
	}
	g.produce(300)
	g.startAll()
	g.awaitCopies()
	odd := g.role(jobstatus.RoleWorker)
	odd.stop()
	coordinator := g.role(jobstatus.RoleCoordinator)
	before := coordinator.ready().Attempt
	odd.settings.Graph = wrong
	odd.start()
	s := odd.ready()
	if own := odd.place(s); own.Role != jobstatus.RoleSpare ||
		!strings.Contains(own.LeftOut, coordinator.settings.Instance) || s.Attempt != before {
		t.Errorf("ready in attempt %d after %d as %+v", s.Attempt, before, own)
	}
	for range 3 {
		g.produce(100)
		g.awaitCopies()
	}
	if s := coordinator.job.Status(); s.Attempt != before || told[odd].count() != 1 || told[coordinator].count() != 1 {
		t.Errorf("attempt %d after %d, said %d and %d times", s.Attempt, before, told[odd].count(), told[coordinator].count())
	}
	coordinator.crash()
	g.produce(300)
	g.awaitCopies()
	if now := g.role(jobstatus.RoleCoordinator); now == odd {
		t.Error("the instance that was left out has taken the job over")
	}
	coordinator.start()
	odd.stop()
	odd.settings.Graph = right
	odd.start()
	if own := odd.place(odd.ready()); own.Role == jobstatus.RoleSpare || own.LeftOut != "" {
		t.Errorf("with the right pipeline: %+v", own)
	}
	g.stopAll()
	g.check()
}

// TestThePipelineChangesOneInstanceAfterTheOther restarts each instance as soon as the previous one
// is ready. It begins once with the coordinator, and once with a worker.
func TestThePipelineChangesOneInstanceAfterTheOther(t *testing.T) {
	testrun.Slow(t)
	for _, first := range []jobstatus.Role{jobstatus.RoleCoordinator, jobstatus.RoleWorker} {
		virtual.Subtest(t, "first the "+string(first), func(t *testing.T) {
			g := newEnsemble(t, kafkatest.Fake(t).Endpoint, 3, 3)
			before, after := g.without("before"), g.without("after")
			for _, m := range g.members {
				m.settings.Graph = before
			}
			g.produce(300)
			g.startAll()
			for _, m := range g.members {
				m.ready()
			}
			for i := range g.members {
				m := g.next(first, before)
				m.stop()
				g.produce(100)
				m.settings.Graph = after
				m.start()
				m.ready()
				g.awaitRevision([]*topology.Graph{before, after, after}[i], max(2, i+1))
				g.awaitCopies()
			}
			for _, m := range g.role(jobstatus.RoleCoordinator).job.Status().Members {
				if len(m.Subtasks) != 1 || m.LeftOut != "" {
					t.Errorf("at the end: %+v", m)
				}
			}
			g.check()
			g.e.Produce(g.in, kafkatest.Record{Key: []byte("k0"), Value: []byte("after")},
				kafkatest.Record{Key: []byte("k0"), Value: []byte("before")})
			g.e.Until("the last record is copied", func(context.Context) error {
				if g.copied("before") == 0 {
					return errors.New("not yet")
				}
				return nil
			})
			if n, old := g.copied("after"), g.copied("before"); n != 0 || old != 1 {
				t.Errorf("the new filter lets its value pass %d times, and that of the old one %d times", n, old)
			}
			g.stopAll()
		})
	}
}

// next is an instance that still has a pipeline, one with the role if there is any.
func (g *ensemble) next(role jobstatus.Role, has *topology.Graph) (m *instance) {
	g.t.Helper()
	s := g.role(jobstatus.RoleCoordinator).job.Status()
	for _, of := range g.members {
		if of.settings.Graph == has && (m == nil || of.place(s).Role == role) {
			m = of
		}
	}
	return m
}
