package oracle

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/weirstream/weir"
	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// processParse is parse for a program with functions.
func processParse(t testing.TB, pipeline string, options ...weir.Option) (*topology.Graph, error) {
	t.Helper()
	verbs, err := weir.Verbs(options...)
	must(t, err)
	file := filepath.Join(t.TempDir(), "pipeline.yaml")
	must(t, os.WriteFile(file, []byte("version: 1\njob: oracle\nkafka: {brokers: [127.0.0.1:1]}\n"+
		"checkpoint: {store: file:///unused}\n"+pipeline), 0o600))
	c, err := config.Load(config.Options{File: file, Verbs: verbs})
	if err != nil {
		return nil, err
	}
	topology.Lint(c.Spec, c.Graph, topology.LintOptions{})
	return c.Graph, nil
}

func processCompile(t testing.TB, pipeline string, options ...weir.Option) *topology.Graph {
	t.Helper()
	graph, err := processParse(t, pipeline, options...)
	must(t, err)
	return graph
}

// processWithFaults is runWithFaults for a compiled pipeline whose source a has three partitions.
func processWithFaults(t *testing.T, random *rand.Rand, graph *topology.Graph, events []event) *offline.Job {
	t.Helper()
	return processWithSlowCalls(t, random, graph, events, new(slowCalls))
}

// processWithSlowCalls is processWithFaults for a pipeline whose functions may use slow.
func processWithSlowCalls(
	t *testing.T, random *rand.Rand, graph *topology.Graph, events []event, slow *slowCalls,
) *offline.Job {
	t.Helper()
	o := offline.Options{
		Graph: graph, Partitions: topology.Partitions{"a": 3}, Start: wallClock, Random: random, Groups: 6, Retries: true,
	}
	vary := func() {
		o.Subtasks, o.Unaligned, o.ReadAhead = 1+random.IntN(4), random.IntN(3) == 0, 1<<(4+4*random.IntN(4))
		o.Expires = random.IntN(3) > 0
	}
	vary()
	job, err := offline.Start(o)
	must(t, err)
	t.Cleanup(job.Close)
	slow.job = job
	disturb := func() {
		if retriesOf(job) != nil {
			job.Wait(time.Duration(random.IntN(1500)) * time.Millisecond)
		}
		must(t, job.Step(t.Context(), random.IntN(12)))
		if n := random.IntN(10); n < 4 {
			job.Trigger()
		} else if n == 4 {
			vary()
			if job.HasInFlight() {
				o.Groups = 0
			} else {
				o.Groups = 1 + random.IntN(9)
			}
			must(t, job.Restart(o))
		}
	}
	for part := range slices.Chunk(interleave(random, events), 1+random.IntN(8)) {
		send(t, job, part...)
		disturb()
	}
	job.End()
	for range 20 {
		disturb()
	}
	outlastRetries(t, job, disturb)
	slow.job = nil // a barrier that a call triggers would not cover all input
	must(t, job.Commit(t.Context()))
	return job
}

// processCommand tells processScript what to do.
type processCommand struct {
	ID, Op, Name string
	Delay        int64
}

type processRow = map[string]any

// processScript counts the events of a key. The timer "tick" sets itself, and "bad" fails.
func processScript(c *weir.Context[int, processRow], e weir.Event[processCommand]) error {
	n, _ := c.State()
	c.SetState(n + 1)
	if e.Timer != "" {
		c.EmitResult(weir.Result[processRow]{
			To: "fired", Value: processRow{"timer": e.Timer, "at": e.Time.UnixMilli(), "n": n},
		})
		if e.Timer == "bad" {
			c.CancelTimer("tick")
			return errors.New("bad timer")
		}
		if e.Timer == "tick" {
			c.SetTimer("tick", c.Now().Add(25*time.Millisecond))
		}
		return nil
	}
	c.Emit(processRow{"id": c.ID(), "n": n})
	c.EmitResult(weir.Result[processRow]{To: "moved", Key: e.Value.Op, Value: processRow{}})
	c.SetTimer(e.Value.Name, c.Now().Add(time.Duration(e.Value.Delay)*time.Millisecond))
	switch e.Value.Op {
	case "cancel":
		c.CancelTimer(e.Value.Name)
	case "clear":
		c.ClearState()
	case "error":
		return errors.New("refused")
	case "panic":
		panic("refused")
	case "typo":
		c.EmitResult(weir.Result[processRow]{To: "fierd"})
	}
	return nil
}

// processModel computes the results of processScript for one key, without queues or stored bytes.
type processModel struct {
	key              string
	ttl, used        int64
	n                int
	timers           map[string]int64
	chained          bool
	out, fired, dead rows
}

func (m *processModel) count(now int64) int {
	if m.ttl > 0 && now-m.used >= m.ttl {
		return 0
	}
	return m.n
}

// fireBefore fires the timers before limit. A repeated tick fires only up to greatest.
func (m *processModel) fireBefore(limit, greatest int64) {
	for len(m.timers) > 0 {
		name := slices.MinFunc(slices.Collect(maps.Keys(m.timers)), func(a, b string) int {
			return cmp.Or(cmp.Compare(m.timers[a], m.timers[b]), cmp.Compare(a, b))
		})
		at := m.timers[name]
		if at >= limit {
			return
		}
		delete(m.timers, name)
		switch {
		case name == "bad":
			m.dead.add(m.key, nil)
			continue
		case name == "tick" && m.chained && at > greatest:
			continue
		case name == "tick":
			m.timers[name], m.chained = at+25, true
		}
		n := m.count(at)
		m.fired.add(m.key, processRow{"timer": name, "at": at, "n": n})
		m.n = n + 1
		if n == 0 {
			m.used = at
		}
	}
}

// record reports whether the function accepts e.
func (m *processModel) record(e event) bool {
	op, name := e.fields["op"], e.fields["name"].(string)
	if op == "error" || op == "panic" || op == "typo" {
		m.dead.add(m.key, e.fields)
		return false
	}
	n := m.count(e.due)
	m.out.add(m.key, processRow{"id": fmt.Sprintf("a/%d/%d", e.partition, e.offset), "n": n})
	m.n, m.used, m.timers[name] = n+1, e.due, e.due+max(0, e.fields["delay"].(int64))
	m.chained = m.chained && name != "tick"
	if op == "cancel" {
		delete(m.timers, name)
	}
	if op == "clear" {
		m.n = 0
	}
	return true
}

func TestProcessOnEventTime(t *testing.T) {
	scriptOnEventTime(t, 20, func(*testing.T, *rand.Rand) string { return "process: script" })
}

// scriptOnEventTime compares a verb that behaves like processScript with processModel.
func scriptOnEventTime(t *testing.T, seeds int, verb func(*testing.T, *rand.Rand) string) {
	t.Helper()
	forSeeds(t, seeds, func(t *testing.T, random *rand.Rand) {
		disorder, ttl, option := random.Int64N(20), int64(0), ""
		s := stream{source: "a", partitions: 3, count: 150, start: -100, step: 8, disorder: disorder, keys: 4}
		if random.IntN(2) == 0 {
			ttl, option, s.step, s.count = 1000, ", ttl: 1s", 700, 40
		}
		s.fields = func(random *rand.Rand, v map[string]any) {
			v["op"] = []string{"set", "set", "set", "set", "cancel", "clear", "error", "panic", "typo"}[random.IntN(9)]
			v["name"], v["delay"] = []string{"x", "y", "tick", "bad"}[random.IntN(4)], random.Int64N(s.step<<random.IntN(7))-3
		}
		events := generate(random, s)
		slow := new(slowCalls)
		job := processWithSlowCalls(t, random, processCompile(t, fmt.Sprintf(`
sources:
  a: {topic: a, format: json, time: {from: t, disorder: %dms, idle: never}, on_late: fail}
operators:
  moved: {from: p.moved, key: key, aggregate: {n: count()}}
  windows: {from: [p, p.fired], key: key, window: {size: 1ms}, aggregate: {n: count()}}
  p: {from: a, key: k, %s, branches: [fired, moved], on_error: dead_letter, dead_letter: dead%s}
sinks:
  out: {from: p, topic: out}
  fired: {from: p.fired, topic: fired}
  moved: {from: moved, topic: moved}
  windows: {from: windows, topic: windows}
`, disorder, verb(t, random), option), weir.WithFunc("script", processScript),
			weir.WithFunc("retrying", retrying(23, processScript)), weir.WithFunc("postponing", postponingScript),
			weir.WithFunc("slow", slowed(slow, processScript)),
			asyncFunc(t, "async", 1, processScript), asyncFunc(t, "wide", 5, processScript),
			asyncFunc(t, "async_postponing", 3, postponingScript)), events, slow)

		out, fired, dead, moved, models, greatest :=
			rows{}, rows{}, rows{}, rows{}, map[string]*processModel{}, int64(math.MinInt64)
		for _, e := range inOrder(events) {
			if models[e.key] == nil {
				models[e.key] = &processModel{key: e.key, ttl: ttl, timers: map[string]int64{}, out: out, fired: fired, dead: dead}
			}
			greatest = max(greatest, e.time)
			models[e.key].fireBefore(e.due, math.MaxInt64)
			if op := e.fields["op"].(string); models[e.key].record(e) {
				moved.add(op, processRow{"n": len(moved[op]) + 1})
			}
		}
		for _, m := range models {
			m.fireBefore(math.MaxInt64, greatest)
		}
		expect(t, "main output", output(t, job, "out"), out)
		expect(t, "timers", output(t, job, "fired"), fired)
		expect(t, "counts by the new key", output(t, job, "moved"), moved)
		expect(t, "dead letters", output(t, job, "dead").sorted(), dead.sorted())
		expect(t, "windows of the results", processWindows(t, job), countsByTime(job.Output("out"), job.Output("fired")))
		if ttl > 0 {
			expectNoState(t, job, "p")
		}
	})
}

// processWindows returns the time and the count of each row of the topic windows.
func processWindows(t *testing.T, job *offline.Job) rows {
	t.Helper()
	counts := rows{}
	for _, r := range job.Output("windows") {
		var row struct{ N int64 }
		must(t, json.Unmarshal(r.Value, &row))
		counts.add(string(r.Key), [2]int64{r.Timestamp, row.N})
	}
	return counts
}

// countsByTime returns what processWindows must give if no result is behind its operator's watermark.
func countsByTime(results ...[]record.Record) rows {
	byKey, counts := map[string]map[int64]int64{}, rows{}
	for _, r := range slices.Concat(results...) {
		if byKey[string(r.Key)] == nil {
			byKey[string(r.Key)] = map[int64]int64{}
		}
		byKey[string(r.Key)][r.Timestamp]++
	}
	for key, byTime := range byKey {
		for _, at := range slices.Sorted(maps.Keys(byTime)) {
			counts.add(key, [2]int64{at, byTime[at]})
		}
	}
	return counts
}

func TestProcessWithoutKey(t *testing.T) {
	split := func(c *weir.Context[int, string], e weir.Event[processCommand]) error {
		c.Emit(e.Value.ID + "x")
		c.EmitResult(weir.Result[string]{To: "other", Value: e.Value.ID + "y"})
		c.EmitResult(weir.Result[string]{To: "other", Value: e.Value.ID + "z"})
		return nil
	}
	splitWithoutKey(t, 5, func(*testing.T, *rand.Rand) string { return "process: split" }, weir.WithFunc("split", split))
}

// splitWithoutKey checks a verb that emits one result and two more to a branch.
func splitWithoutKey(t *testing.T, seeds int, verb func(*testing.T, *rand.Rand) string, options ...weir.Option) {
	t.Helper()
	forSeeds(t, seeds, func(t *testing.T, random *rand.Rand) {
		events := generate(random, stream{source: "a", partitions: 3, count: 80, step: 2, disorder: 5, keys: 3})
		job := processWithFaults(t, random, processCompile(t, `
sources:
  a: {topic: a, format: json, time: {from: t, disorder: 5ms, idle: never}}
operators:
  p: {from: a, `+verb(t, random)+`, branches: other}
  seen: {from: p.other, key: key, aggregate: {v: last(value)}}
sinks:
  out: {from: p, topic: out}
  seen: {from: seen, topic: seen}
`, options...), events)
		out, seen := rows{}, rows{}
		for _, e := range inOrder(events) {
			out.add(e.key, e.id()+"x")
			seen.add(e.key, processRow{"v": e.id() + "y"})
			seen.add(e.key, processRow{"v": e.id() + "z"})
		}
		expect(t, "main output", output(t, job, "out").sorted(), out.sorted())
		expect(t, "branch", output(t, job, "seen"), seen)
	})
}
