package oracle

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir"
	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// processPipeline has the operator p, with further keys of the source and of p.
func processPipeline(source, operator string) string {
	return fmt.Sprintf(`
sources:
  a: {topic: a, %s}
operators:
  p: {from: a, %s}
sinks:
  out: {from: p, topic: out}
`, source, operator)
}

func processStart(t testing.TB, pipeline string, f weir.Option) *offline.Job {
	t.Helper()
	job, err := offline.Start(offline.Options{Graph: processCompile(t, pipeline, f), Start: wallClock})
	must(t, err)
	return job
}

// processSend commits values with the key k.
func processSend(t *testing.T, job *offline.Job, values ...string) {
	t.Helper()
	for _, v := range values {
		_, err := job.Append("a", record.Record{Key: []byte("k"), Value: []byte(v), Timestamp: job.Now().UnixMilli()})
		must(t, err)
	}
	must(t, job.Commit(t.Context()))
}

func processCount(c *weir.Context[int64, int64], _ weir.Event[struct{}]) error {
	n, _ := c.State()
	c.SetState(n + 1)
	c.Emit(n + 1)
	return nil
}

func TestProcessWallClockTimersSurviveRegrouping(t *testing.T) {
	job := processStart(t, processPipeline("format: json", "key: key, process: f"),
		weir.WithFunc("f", func(c *weir.Context[int, int64], e weir.Event[int]) error {
			if since := e.Time.Sub(wallClock); e.Timer != "" {
				c.Emit(int64(since.Seconds()))
			}
			if e.Time.Sub(wallClock) < 3*time.Minute {
				c.SetTimer("tick", e.Time.Add(time.Minute))
			}
			return nil
		}))
	processSend(t, job, "1")
	job.Wait(time.Minute - time.Millisecond)
	processSend(t, job)
	expect(t, "before the timer", output(t, job, "out"), rows{})
	o := job.Options()
	o.Subtasks, o.Groups = 3, 7
	must(t, job.Restart(o))
	job.Wait(time.Hour)
	processSend(t, job)
	expect(t, "after an hour", output(t, job, "out"), rows{"k": {"60", "120", "180"}})
	expectNoState(t, job, "p")
}

func TestProcessRearmingKeepsTheQueueSmall(t *testing.T) {
	for name, step := range map[string]time.Duration{"later": time.Second, "earlier": -time.Second} {
		job := processStart(t, processPipeline("format: json", "key: key, process: f"),
			weir.WithFunc("f", func(c *weir.Context[int, int64], e weir.Event[int]) error {
				if e.Timer != "" {
					c.Emit(int64(c.Now().Sub(wallClock).Seconds()))
				} else {
					c.SetTimer("t", wallClock.Add(time.Hour+step*time.Duration(*e.Value)))
					if *e.Value%2 == 1 {
						c.CancelTimer("t")
					}
				}
				return nil
			}))
		var values []string
		for i := range 3001 {
			values = append(values, fmt.Sprint(i))
		}
		processSend(t, job, values...)
		size := 0
		for _, e := range job.State()["p"] {
			size += len(e.Value)
		}
		if size > 500 {
			t.Errorf("%s: one timer takes %d bytes", name, size)
		}
		due := time.Hour + 3000*step
		for _, d := range []time.Duration{due - time.Second, time.Second, 3 * time.Hour} {
			job.Wait(d)
			processSend(t, job)
		}
		expect(t, name, output(t, job, "out"), rows{"k": {fmt.Sprint(due.Seconds())}})
		expectNoState(t, job, "p")
	}
}

func TestProcessTTLWithoutEventTime(t *testing.T) {
	for _, by := range []string{"event", "processing"} {
		job := processStart(t, processPipeline("format: json", "key: key, process: f, ttl: 1m, ttl_time: "+by),
			weir.WithFunc("f", processCount))
		for _, d := range []time.Duration{59 * time.Second, 59 * time.Second, time.Minute, 24 * time.Hour} {
			processSend(t, job, "{}")
			job.Wait(d)
		}
		_, err := job.Append("a", record.Record{Key: []byte("other"), Value: []byte("{}"), Timestamp: job.Now().UnixMilli()})
		must(t, err)
		processSend(t, job)
		expect(t, by, output(t, job, "out"), rows{"k": {"1", "2", "3", "1"}, "other": {"1"}})
		for _, e := range job.State()["p"] {
			if string(e.Key) == "k" {
				t.Errorf("%s: the expired key is still in table %s", by, e.Table)
			}
		}
	}
}

func TestProcessValuesAndHeaders(t *testing.T) {
	echo := weir.WithFunc("f", func(c *weir.Context[int, any], e weir.Event[any]) error {
		h, _ := c.Header("h")
		r := weir.Result[any]{Tombstone: e.Tombstone(), Headers: map[string]string{"h": h + "!", "id": c.ID()}}
		if !r.Tombstone {
			r.Value = *e.Value
		}
		c.EmitResult(r)
		return nil
	})
	const digits = `{"d":0.10000000000000000001,"n":9007199254740993,"s":"<"}`
	rowsOf := func(verb string) string {
		return strings.Replace(processPipeline("format: json", "process: f"), "p: {from: a",
			"m: {from: a, "+verb+"}\n  p: {from: m", 1)
	}
	for _, c := range []struct {
		pipeline string
		value    []byte
		want, id string
	}{
		{processPipeline("format: json", "process: f"), []byte(digits), digits, "a/0/0"},
		{processPipeline("format: json", "key: key, process: f"), nil, "", "a/0/0"},
		{processPipeline("format: string", "process: f"), []byte(`a"`), `"a\""`, "a/0/0"},
		{processPipeline("format: raw", "process: f"), []byte{255}, `"/w=="`, "a/0/0"},
		{rowsOf("map: {x: n}"), []byte(digits), `{"x":9007199254740993}`, "a/0/0"},
		{rowsOf("flat_map: '[1]'"), []byte(digits), "1", "a/0/0/0"},
	} {
		job := processStart(t, c.pipeline, echo)
		headers := []record.Header{{Key: []byte("h"), Value: []byte("1")}, {Key: []byte("kept"), Value: []byte("2")}}
		_, err := job.Append("a", record.Record{Key: []byte("k"), Value: c.value, Headers: headers})
		must(t, err)
		processSend(t, job)
		r := job.Output("out")[0]
		got, want := fmt.Sprintf("%s %s", r.Value, r.Headers), fmt.Sprintf("%s [{kept 2} {h 1!} {id %s}]", c.want, c.id)
		if got != want || (r.Value == nil) != (c.value == nil) {
			t.Errorf("%s\ngot %s, want %s", c.pipeline, got, want)
		}
	}
}

func TestProcessLimitsRejectTheWholeEvent(t *testing.T) {
	type context = weir.Context[any, any]
	times := func(n int, f func(*context, int)) func(*context) {
		return func(c *context) {
			for i := range n {
				f(c, i)
			}
		}
	}
	for want, misuse := range map[string]func(*context){
		"expected at most 1048576": func(c *context) { c.SetState(strings.Repeat("x", 1<<20)) },
		"no JSON form":             func(c *context) { c.Emit(math.NaN()) },
		"not a valid timer name":   func(c *context) { c.SetTimer("", c.Now()) },
		"years 1 to 9999":          func(c *context) { c.SetTimer("t", c.Now().AddDate(9000, 0, 0)) },
		"65 timers":                times(65, func(c *context, i int) { c.SetTimer(fmt.Sprint(i), c.Now()) }),
		"10000 records":            times(10_000, func(c *context, i int) { c.Emit(i) }),
	} {
		pipeline := processPipeline("format: json, on_error: dead_letter, dead_letter: dead", "key: key, process: f")
		job := processStart(t, pipeline, weir.WithFunc("f", func(c *context, _ weir.Event[int]) error {
			c.SetState(1)
			c.Emit(1)
			misuse(c)
			return nil
		}))
		processSend(t, job, "1")
		if dead := job.Output("dead"); len(dead) != 1 || !strings.Contains(fmt.Sprintf("%s", dead[0].Headers), want) ||
			len(job.Output("out")) > 0 {
			t.Errorf("%s: %d results, and the dead letters %v", want, len(job.Output("out")), dead)
		}
		expectNoState(t, job, "p")
	}
}

func TestProcessStopsIfTheProgramIsAtFault(t *testing.T) {
	const source = "format: json, on_error: drop"
	keyed := processPipeline(source, "key: key, process: f")
	job := processStart(t, keyed, weir.WithFunc("f", processCount))
	processSend(t, job, "{}")
	o := job.Options()
	o.Graph = processCompile(t, keyed,
		weir.WithFunc("f", func(*weir.Context[string, int], weir.Event[json.RawMessage]) error { return nil }))
	must(t, job.Restart(o))
	for want, job := range map[string]*offline.Job{
		"cannot read the stored state": job,
		"requires key": processStart(t, processPipeline(source, "process: f"),
			weir.WithFunc("f", processCount)),
	} {
		_, err := job.Append("a", record.Record{Key: []byte("k"), Value: []byte("{}")})
		must(t, err)
		var stops interface{ OperatorDecides() bool }
		if err := job.Commit(t.Context()); !errors.As(err, &stops) || !stops.OperatorDecides() ||
			!strings.Contains(err.Error(), want) {
			t.Errorf("error %v, want one that stops the job with %q", err, want)
		}
	}
}

func TestProcessValidation(t *testing.T) {
	for _, c := range [][3]string{
		{"branches: [late]", "p.lte", `p has no branch "lte", did you mean late?`},
		{"key: key", "p.late", "p has no branches"},
		{"branches: [rows]", "p", "p.rows is reserved"},
		{"branches: [x, x]", "p", "listed twice"},
		{"branches: [x.y]", "p", "not a valid name"},
		{"ttl: 1h", "p", "has no effect without key"},
	} {
		pipeline := strings.Replace(processPipeline("format: json", "process: f, "+c[0]), "from: p,", "from: "+c[1]+",", 1)
		if _, err := processParse(t, pipeline, weir.WithFunc("f", processCount)); err == nil ||
			!strings.Contains(err.Error(), c[2]) {
			t.Errorf("%s: error %v, want %q", c[0], err, c[2])
		}
	}
}

func TestProcessChanges(t *testing.T) {
	blueprint := func(source, operator string) *topology.Blueprint {
		pipeline := processPipeline("format: json"+source, "key: key, "+operator)
		return processCompile(t, pipeline, weir.WithFunc("f", processCount), weir.WithFunc("g", processCount)).Blueprint()
	}
	for _, c := range [][3]string{
		{"", "process: f, branches: x", "p: kept"},
		{"", "process: f, ttl: 1h", "p: kept, its state is restored, and the new ttl applies"},
		{"", "process: g", `p: incompatible, process was "f" and is now "g"`},
		{", time: {disorder: 0s}", "process: f", "p: incompatible, its timers ran on the wall clock"},
	} {
		got := topology.Compare(blueprint("", "process: f"), blueprint(c[0], c[1]),
			func(string) bool { return false })[0].Changes[0].String()
		if !strings.HasPrefix(got, c[2]) {
			t.Errorf("%s, want %s", got, c[2])
		}
	}
}

// BenchmarkProcessCount runs a job that counts 100-byte JSON events by a field and writes JSON.
// Kafka and the state store are replaced by memory. One operation is one record.
func BenchmarkProcessCount(b *testing.B) {
	type total struct {
		N int64 `json:"n"`
	}
	count := weir.WithFunc("count", func(c *weir.Context[int64, total], _ weir.Event[struct{}]) error {
		n, _ := c.State()
		c.SetState(n + 1)
		c.Emit(total{n + 1})
		return nil
	})
	for _, c := range [][2]string{{"aggregate", "aggregate: {n: count()}"}, {"process", "process: count"}} {
		b.Run(c[0], func(b *testing.B) {
			job := processStart(b, processPipeline("format: json", "key: user, "+c[1]), count)
			for i := range b.N {
				_, err := job.Append("a", record.Record{
					Value: fmt.Appendf(nil, `{"user":"u%04d","cents":250,"note":"%062d"}`, i%10_000, i),
				})
				must(b, err)
			}
			b.ResetTimer()
			must(b, job.Commit(b.Context()))
		})
	}
}
