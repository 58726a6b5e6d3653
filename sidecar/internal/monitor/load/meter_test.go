package load

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/task"
	"github.com/weirstream/weir/topology"
)

const pipeline = `version: 1
job: job
kafka: {brokers: [127.0.0.1:1]}
checkpoint: {store: file:///unused}
sources:
  orders: {topic: orders, format: json, time: {disorder: 1s}, on_error: dead_letter, dead_letter: dead, on_late: dead_letter}
  customers: {topic: customers, format: json, table: true}
operators:
  joined: {from: orders, key: customer, join: {with: customers}}
  score: {from: joined, key: left.private_field, call: {url: "http://127.0.0.1:1/private-path"}, branches: [bad]}
  totals: {from: score, key: shop, window: {size: 1m}, aggregate: {n: count()}}
sinks:
  totals: {from: totals, key: n, topic: totals}
  bad: {from: score.bad, topic: bad}
  copy: {from: customers, topic: copy}
`

func compile(t *testing.T) (*topology.Graph, *topology.Plan) {
	t.Helper()
	c, err := config.Parse("pipeline.yaml", []byte(pipeline), nil)
	if err != nil {
		t.Fatal(err)
	}
	plan, err := topology.NewPlan(c.Graph, topology.Partitions{
		"orders": 2, "customers": 2, "totals": 2, "bad": 2, "copy": 2, "dead": 1,
	}, 2)
	if err != nil {
		t.Fatal(err)
	}
	return c.Graph, plan
}

func TestDescribe(t *testing.T) {
	g, _ := compile(t)
	var edges []string
	for _, e := range Describe(g).Edges {
		edges = append(edges, strings.TrimSpace(fmt.Sprint(e.From, " ", e.To, " ", e.Kind, " ", e.Branch)))
	}
	want := []string{
		"orders joined records", "customers joined records", "joined score records", "score totals records",
		"totals sink/totals records",
		"score sink/bad records bad", "customers sink/copy records", "orders dead-letters/dead errors",
		"orders dead-letters/dead late",
	}
	if !slices.Equal(edges, want) || len(Describe(g).Nodes) != 9 {
		t.Errorf("edges %q, nodes %+v", edges, Describe(g).Nodes)
	}
	if text, _ := json.Marshal(Describe(g)); strings.Contains(string(text), "private") {
		t.Errorf("the graph has an expression or an address: %s", text)
	}
}

func TestEachStepBelongsToOneNode(t *testing.T) {
	g, plan := compile(t)
	steps, owned := map[string][]string{}, 0
	for _, n := range nodesOf(Describe(g), plan) {
		for _, i := range n.steps {
			steps[n.ID], owned = append(steps[n.ID], plan.Steps[i].Name), owned+1
		}
	}
	sink, operator := steps["sink/totals"], steps["totals"]
	want := []string{"totals.key", "totals.encode", "totals.key.reject", "totals.encode.reject"}
	if owned != len(plan.Steps) || !slices.Equal(sink, want) || !slices.Contains(operator, "totals.key") {
		t.Errorf("%d of %d steps have a node: %v", owned, len(plan.Steps), steps)
	}
}

func TestPreAggregatedOperatorCountsRecordsAndNotPartialResults(t *testing.T) {
	g, plan := compile(t)
	steps, nodes := make([]task.StepStats, len(plan.Steps)), nodesOf(Describe(g), plan)
	steps[stepOf(plan, "totals", topology.RoleCombine)].RecordsIn.Store(1000)
	steps[stepOf(plan, "totals", topology.RoleVerb)].RecordsIn.Store(3)
	var c counts
	c.add(&nodes[slices.IndexFunc(nodes, func(n node) bool { return n.ID == "totals" })], steps)
	if c.in != 1000 {
		t.Errorf("the operator has received %d records, want 1000", c.in)
	}
}

func TestASourcePassesOnOnlyWhatItHasNotRejected(t *testing.T) {
	g, plan := compile(t)
	steps := make([]task.StepStats, len(plan.Steps))
	steps[stepOf(plan, "orders", topology.RoleTime)].Rejected.Store(9)
	traffic := func() Traffic { return Traffic{Read: map[string]int64{"orders": 521}} }
	if got := NewMeter(g, plan, []Subtask{{Steps: steps}}, traffic).count()[0]; got != (counts{521, 512, 9, 0}) {
		t.Errorf("the source has the counts %+v", got)
	}
}

// stuck is a subtask whose state does not change.
type stuck struct {
	activity  int
	obstacles map[int]task.Obstacle
}

func (s stuck) Activity() int                    { return s.activity }
func (s stuck) Obstacle(chain int) task.Obstacle { return s.obstacles[chain] }

func TestMeter(t *testing.T) {
	g, plan := compile(t)
	synctest.Test(t, func(t *testing.T) {
		call, totals := stepOf(plan, "score", topology.RoleVerb), stepOf(plan, "totals", topology.RoleVerb)
		waiting := stuck{task.Sleeping, map[int]task.Obstacle{0: task.FullChannel, plan.Steps[call].Chain: task.PendingCalls}}
		subtasks := []Subtask{
			{0, make([]task.StepStats, len(plan.Steps)), waiting},
			{1, make([]task.StepStats, len(plan.Steps)), stuck{activity: totals}},
		}
		start := time.Now()
		m := NewMeter(g, plan, subtasks, func() Traffic { // 1,000 records a second for ten seconds
			return Traffic{Read: map[string]int64{"orders": min(time.Since(start).Milliseconds(), 10_000)}}
		})
		go m.Run(t.Context())
		after := func(d time.Duration) (map[string]jobstatus.Load, []jobstatus.Subtask) {
			time.Sleep(d)
			s, loads := jobstatus.Status{Subtasks: []jobstatus.Subtask{{Subtask: 0}, {Subtask: 1}}}, map[string]jobstatus.Load{}
			m.Fill(&s)
			for _, l := range s.Loads {
				loads[l.Node] = l
			}
			return loads, s.Subtasks
		}
		if loads, _ := after(200 * time.Millisecond); loads["score"].ServiceWait != 0.1 {
			t.Errorf("after two samples: %+v", loads["score"])
		}
		subtasks[0].Steps[call].RecordsOut.Add(3)
		subtasks[1].Steps[call].RecordsOut.Add(4)
		subtasks[1].Steps[call].Rejected.Add(1)
		loads, all := after(9800 * time.Millisecond)
		for _, want := range []jobstatus.Load{
			{
				Node: "orders", Subtasks: 2, RecordsIn: 10_000, RecordsOut: 10_000, InPerSecond: 1000,
				OutPerSecond: 1000, Backpressured: 1,
			},
			{Node: "score", Subtasks: 2, RecordsOut: 7, Rejected: 1, ServiceWait: 1},
			{Node: "totals", Subtasks: 2, Busy: 1},
			{Node: "sink/totals", Subtasks: 2},
		} {
			if loads[want.Node] != want {
				t.Errorf("got %+v, want %+v", loads[want.Node], want)
			}
		}
		if all[0].Busy != 0 || all[1].Busy != 1 {
			t.Errorf("subtasks %+v", all)
		}
		if loads, _ := after(7 * time.Second); loads["orders"].OutPerSecond != 0 {
			t.Errorf("after the input has ended: %+v", loads["orders"])
		}
	})
}

// watched is a subtask that counts its samples.
type watched struct {
	stuck
	now, samples atomic.Int64
}

func (w *watched) Activity() int {
	w.samples.Add(1)
	return int(w.now.Load())
}

func TestAnIdleSubtaskIsRarelySampled(t *testing.T) {
	g, plan := compile(t)
	synctest.Test(t, func(t *testing.T) {
		probe := new(watched)
		subtasks := []Subtask{{Steps: make([]task.StepStats, len(plan.Steps)), Probe: probe}}
		go NewMeter(g, plan, subtasks, func() Traffic { return Traffic{} }).Run(t.Context())
		for _, c := range []struct{ activity, want int64 }{{task.Sleeping, 10}, {task.Reading, 100}} {
			probe.now.Store(c.activity)
			time.Sleep(3 * time.Second)
			probe.samples.Store(0)
			time.Sleep(100 * sampleInterval)
			if got := probe.samples.Load(); got != c.want {
				t.Errorf("activity %d: %d samples, want %d", c.activity, got, c.want)
			}
		}
	})
}
