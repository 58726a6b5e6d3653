package oracle

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// The pipelines of this file have the placeholder PRE for the value of pre_aggregate.
func preAggregated(t testing.TB, pipeline string, on bool) *topology.Graph {
	t.Helper()
	return compile(t, strings.ReplaceAll(pipeline, "PRE", fmt.Sprint(on)))
}

// hotInput returns records of which most have the key of their partition, and nearly all the same g.
// n is a number that depends on the order of a sum, and x is any value. If bad is true, n is
// sometimes a string.
func hotInput(random *rand.Rand, disorder int64, bad bool) []event {
	numbers := []any{
		1, -7, 0.1, 1e16, -1e16, 2.5, json.Number("2.50"), json.Number("0.10000000000000000001"), nil, 1 << 53,
	}
	values := slices.Concat(numbers, []any{
		1, json.Number("1.0"), "", "a", strings.Repeat("z", 80), true, []int{1}, map[string]int{"a": 1},
		1152921504606846990, json.Number("1152921504606847000.0"), json.Number("1152921504606846995.5"),
	})
	if bad {
		numbers = append(numbers, "one")
	}
	events := generate(random, stream{source: "a", partitions: 3, count: 400, start: -120, step: 2, disorder: disorder,
		keys: 6, table: true,
		fields: func(random *rand.Rand, value map[string]any) {
			value["n"], value["x"], value["i"] =
				numbers[random.IntN(len(numbers))], values[random.IntN(len(values))], random.IntN(900)
			value["g"] = max(0, random.IntN(20)-17)
		}})
	for i := range events {
		if random.IntN(10) > 0 {
			events[i].key = fmt.Sprint("k", events[i].partition)
		}
	}
	return events
}

// startWith starts a job whose input is complete. Each record has a timestamp of its own.
func startWith(t testing.TB, o offline.Options, events []event) *offline.Job {
	t.Helper()
	o.Partitions, o.Start, o.Groups = topology.Partitions{"a": 3}, wallClock, 6
	job, err := offline.Start(o)
	must(t, err)
	for _, e := range events {
		_, err := job.Append(e.source, record.Record{
			Key: []byte(e.key), Value: e.value(), Partition: int32(e.partition),
			Timestamp: wallClock.UnixMilli() + int64(e.offset),
		})
		must(t, err)
	}
	job.End()
	return job
}

// combined returns the number of records that the combiners of the current attempt have saved.
func combined(job *offline.Job) (saved int64) {
	for i, step := range job.Plan().Steps {
		for subtask := range job.Plan().Subtasks {
			if stats := &job.Stats(subtask).Steps[i]; step.Combiner {
				saved += stats.RecordsIn.Load() - stats.RecordsOut.Load()
			}
		}
	}
	return saved
}

func hasPartialsInFlight(job *offline.Job) bool {
	saved, _ := job.Save() // without a checkpoint nothing is in flight
	return slices.ContainsFunc(saved.InFlight, func(f offline.InFlight) bool {
		return strings.HasPrefix(f.Handle.Channels[0].Into[0], "partial results ")
	})
}

// coverage counts what the seeds of a test have exercised.
type coverage struct{ saved, restored int64 }

func (c *coverage) check(t *testing.T) {
	t.Helper()
	t.Logf("combiners saved %d records, and %d restores had partial results", c.saved, c.restored)
	if os.Getenv("WEIR_SEED") == "" && !testing.Short() && !t.Failed() && (c.saved == 0 || c.restored == 0) {
		t.Error("the seeds do not exercise pre-aggregation")
	}
}

// runBoth runs a pipeline without a combiner, and again with crashes after which the parallelism and
// pre_aggregate may change.
func (c *coverage) runBoth(t *testing.T, random *rand.Rand, pipeline string, events []event) (plain, job *offline.Job) {
	t.Helper()
	t.Log(pipeline)
	on, off := preAggregated(t, pipeline, true), preAggregated(t, pipeline, false)
	plain = startWith(t, offline.Options{Graph: off}, events)
	must(t, plain.Commit(t.Context()))
	job = startWith(t, offline.Options{Graph: on, Subtasks: 3, Unaligned: true, Random: random}, events)
	for range 6 {
		must(t, job.Step(t.Context(), random.IntN(30)))
		must(t, job.Checkpoint(t.Context()))
		must(t, job.Step(t.Context(), random.IntN(6)))
		c.saved += combined(job)
		if hasPartialsInFlight(job) {
			c.restored++
		}
		o := job.Options()
		o.Graph, o.Subtasks, o.Unaligned =
			[]*topology.Graph{on, on, on, off}[random.IntN(4)], 1+random.IntN(4), random.IntN(4) > 0
		must(t, job.Restart(o))
	}
	must(t, job.Commit(t.Context()))
	c.saved += combined(job)
	return plain, job
}

func expectSameLetters(t *testing.T, job, plain *offline.Job, topic string) {
	t.Helper()
	expect(t, topic, wholeRecords(job, topic, true).sorted(), wholeRecords(plain, topic, true).sorted())
}

func TestPreAggregatedWindowsGiveTheSameResults(t *testing.T) {
	var c coverage
	forSeeds(t, 8, func(t *testing.T, random *rand.Rand) {
		w, disorder := windowShape{size: 20 + random.Int64N(100), offset: random.Int64N(50)}, random.Int64N(20)
		w.every = []int64{w.size, 15 + random.Int64N(w.size-15)}[random.IntN(2)]
		functions := []string{`{all: count()}`,
			`{all: count(), some: count(i > 400), sum: sum(n), avg: avg(n), min: min(x), max: max(x), first: first(x),
      last: last(x), about: approx_distinct(i), p: 'percentile(n, 90)', sd: stddev(n), ids: 'collect(id, 5)', money: 'sum(decimal(n ?? 0))'}`}
		plain, job := c.runBoth(t, random, fmt.Sprintf(`
sources:
  a: {topic: a, format: json, time: {from: t, disorder: %dms, idle: never}, on_late: dead_letter, late_topic: late, on_error: dead_letter, dead_letter: bad}
operators:
  w: {from: a, key: %s, window: %v, pre_aggregate: PRE, aggregate: %s}
  again: {from: w, key: '"all"', window: {size: 200ms}, pre_aggregate: PRE, aggregate: {n: sum(all), last: last(all)}}
  left: {from: a, map: {id: string(id), g: int(g)}}
  sorted: {from: left, key: g, deduplicate: {within: 1ms}}
  both: {from: [left, sorted], key: g, window: {size: 200ms}, pre_aggregate: PRE, aggregate: {n: count(), ids: 'collect(id, 9)'}}
sinks:
  out: {from: w, topic: out}
  totals: {from: again, topic: totals}
  merged: {from: both, topic: merged}
`, disorder, []string{"g", "key"}[random.IntN(2)], w, functions[min(random.IntN(4), 1)]),
			hotInput(random, disorder, true))
		for _, topic := range []string{"out", "totals", "merged"} {
			expect(t, topic, wholeRecords(job, topic, true), wholeRecords(plain, topic, true))
		}
		expectSameLetters(t, job, plain, "late")
		expectSameLetters(t, job, plain, "bad")
		expectNoState(t, job, "w")
	})
	c.check(t)
}

// Each key has one partition, so the order of its records is fixed.
func TestPreAggregatedRowsAtCheckpointsAreTheSame(t *testing.T) {
	var c coverage
	forSeeds(t, 10, func(t *testing.T, random *rand.Rand) {
		onError, more :=
			"fail", `sum: sum(n), ints: sum(i), avg: avg(n), money: 'sum(decimal(n ?? 0))', price: 'avg(decimal(i))'`
		bad := random.IntN(2) == 0
		if bad {
			onError, more = "dead_letter, dead_letter: bad", "positive: 'count((n ?? 0) > 0)', most: 'max(decimal(i))'"
		}
		plain, job := c.runBoth(t, random, fmt.Sprintf(`
sources:
  a: {topic: a, format: json, on_error: %s}
operators:
  w:
    from: a
    key: %s
    emit: on_checkpoint
    pre_aggregate: PRE
    aggregate: {all: count(), min: min(x), max: max(x), low: min(n), high: max(n), first: first(x), last: last(x), %s}
sinks:
  out: {from: w, topic: out}
`, onError, []string{"partition", "key"}[random.IntN(2)], more), hotInput(random, 0, bad))
		expect(t, "last rows", wholeRecords(job, "out", true).last(), wholeRecords(plain, "out", true).last())
		expectSameLetters(t, job, plain, "bad")
	})
	c.check(t)
}

func hotPipeline(source, operator string) string {
	return fmt.Sprintf("sources:\n  a: {topic: a, format: json%s}\noperators:\n  w: {from: a, key: key, %s}\nsinks:\n"+
		"  out: {from: w, topic: out}\n", source, operator)
}

const hotTime = ", time: {from: t, disorder: 0s, idle: never}, on_late: drop"

// appendValues appends records with the key k to partition 0.
func appendValues(t *testing.T, job *offline.Job, values ...string) {
	t.Helper()
	for _, v := range values {
		_, err := job.Append("a", record.Record{Key: []byte("k"), Value: []byte(v)})
		must(t, err)
	}
}

// No other step scans these values.
func TestCombinerLeavesInvalidJSONToTheAggregate(t *testing.T) {
	job := start(t, hotPipeline(", time: {disorder: 0s}, on_late: drop, on_error: dead_letter, dead_letter: bad",
		"window: {size: 1s}, aggregate: {n: count(), s: sum(v)}"), 2, nil)
	appendValues(t, job, `{"v":1}`, `{"v":2,}`, "\ufeff{\"v\":4}", `{"v":8}`, `{"v":16}`)
	job.End()
	must(t, job.Commit(t.Context()))
	expect(t, "windows", output(t, job, "out"), rows{"k": {`{"n":4,"s":29,"window_end":1000,"window_start":0}`}})
	if bad := job.Output("bad"); len(bad) != 1 || string(bad[0].Value) != `{"v":2,}` || combined(job) != 3 {
		t.Errorf("the dead letters are %v, and %d records were saved", bad, combined(job))
	}
}

// The total of these records fits, but the running sum does not.
func TestPreAggregatedSumOverflowsLikeItsRecords(t *testing.T) {
	job := start(t, hotPipeline("", "emit: on_checkpoint, pre_aggregate: true, aggregate: {s: sum(v)}"), 2, nil)
	appendValues(t, job, `{"v":9223372036854775807}`, `{"v":1}`, `{"v":-1}`, `{"v":-1}`)
	const want = "the pre-aggregated records up to offset 3 of partition 0 cannot be processed: s: " +
		"the sum does not fit into 64 bits"
	if err := job.Commit(t.Context()); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("the error is %v, want %s", err, want)
	}
}

func TestAFailureNamesTheKeyThatSetsThePolicy(t *testing.T) {
	for source, want := range map[string]string{
		"": "(sources.a.on_error)", ", on_error: drop": "(operators.NAME.on_error)",
	} {
		job := start(t, hotPipeline(source, "on_error: fail, aggregate: {s: sum(v)}"), 1, nil)
		appendValues(t, job, `{"v":"text"}`)
		if err := job.Commit(t.Context()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("the error is %v, want %s", err, want)
		}
	}
}

func TestWhereThePlanHasACombiner(t *testing.T) {
	const window, running = "window: {size: 1s}, aggregate: {n: count()}", "emit: on_checkpoint, aggregate: {n: count()}"
	for _, c := range []struct {
		source, operator string
		subtasks         int
		want             bool
	}{
		{hotTime, window, 2, true},
		{hotTime, window, 1, false},
		{hotTime, window + ", pre_aggregate: false", 2, false},
		{hotTime, "window: {size: 1s}, aggregate: {n: count_distinct(v)}", 2, false},
		{"", running, 2, false},
		{"", running + ", pre_aggregate: true, ttl: 1h, ttl_time: processing", 2, true},
		{", on_error: drop", "emit: on_checkpoint, pre_aggregate: true, on_error: fail, aggregate: {s: sum(v)}", 2, true},
	} {
		text := start(t, hotPipeline(c.source, c.operator), c.subtasks, nil).Plan().Describe().Text()
		if strings.Contains(text, "w.combine: pre-aggregate") != c.want {
			t.Errorf("%s with %d subtasks has the plan\n%s", c.operator, c.subtasks, text)
		}
	}
}

// Instances compare blueprints, so that all of them build the same plan.
func TestPreAggregateIsPartOfTheBlueprint(t *testing.T) {
	for _, pipeline := range []string{
		hotPipeline(hotTime, "window: {size: 1s}, pre_aggregate: PRE, aggregate: {n: count()}"),
		hotPipeline("", "emit: on_checkpoint, pre_aggregate: PRE, aggregate: {n: count()}"),
	} {
		if text := preAggregated(t, pipeline, true).Blueprint().
			Text(); text == preAggregated(t, pipeline, false).Blueprint().Text() {
			t.Errorf("both settings give %s", text)
		}
	}
}

func TestPreAggregateIsRefusedWithItsReason(t *testing.T) {
	const count, sum = "aggregate: {n: count()}", "emit: on_checkpoint, aggregate: {s: sum(v)}"
	for _, c := range [][3]string{
		{"", count, "a row for every record"},
		{", table: true", count, "the input is a table"},
		{hotTime, "emit: on_checkpoint, " + count, "the input has event time"},
		{"", "emit: on_checkpoint, ttl: 1h, " + count, "ttl needs the timestamp"},
		{"", "emit: on_checkpoint, aggregate: {d: stddev(v)}", "stddev needs every value"},
		{", on_error: drop", sum, "the total of s may overflow"},
		{"", "on_error: dead_letter, dead_letter: bad, " + sum, "the total of s may overflow"},
		{hotTime, "window: {gap: 1s}, " + count, "sessions need"},
		{hotTime, "window: {size: 1s}, emit: every_update, " + count, "a row for every record"},
		{hotTime, "window: {size: 1s}, aggregate: {d: count_distinct(v)}", "count_distinct needs every value"},
	} {
		_, err := parse(hotPipeline(c[0], "pre_aggregate: true, "+c[1]))
		if err == nil || !strings.Contains(err.Error(), "pre_aggregate") || !strings.Contains(err.Error(), c[2]) {
			t.Errorf("%s: the error is %v, want %s", c[1], err, c[2])
		}
	}
}

// storedPartials is a checkpoint with partial results in flight.
type storedPartials struct {
	Pipeline   string
	Checkpoint offline.Saved
}

func newStoredPartials(t *testing.T, events []event) (all []storedPartials) {
	const functions = "pre_aggregate: PRE, aggregate: {n: count(), s: sum(i), lo: min(x), end: last(id)}"
	for _, pipeline := range []string{
		hotPipeline(hotTime, "window: {size: 1h}, "+functions), hotPipeline("", "emit: on_checkpoint, "+functions),
	} {
		for seed := uint64(0); ; seed++ {
			job := startWith(t, offline.Options{
				Graph: preAggregated(t, pipeline, true), Subtasks: 2, Unaligned: true, Random: rand.New(rand.NewPCG(seed, 1)),
			}, events)
			must(t, job.Step(t.Context(), 6))
			must(t, job.Checkpoint(t.Context()))
			if hasPartialsInFlight(job) {
				saved, err := job.Save()
				must(t, err)
				all = append(all, storedPartials{pipeline, saved})
				break
			}
		}
	}
	return all
}

// The file stands for the checkpoints of users, so it is never rewritten. A new form of partial
// results gets a further file, which WEIR_WRITE_PARTIALS=testdata/partials-N.json writes.
func TestStoredPartialResultsContinue(t *testing.T) {
	var events []event
	for i := range 60 {
		e := event{source: "a", partition: i % 3, offset: i / 3, key: fmt.Sprint("k", i%3)}
		e.fields = map[string]any{"id": e.id(), "t": i, "i": i * i, "x": 0.5 - float64(i%7)}
		events = append(events, e)
	}
	if path := os.Getenv("WEIR_WRITE_PARTIALS"); path != "" {
		text, err := json.Marshal(newStoredPartials(t, events))
		must(t, err)
		must(t, os.WriteFile(path, append(text, '\n'), 0o600))
	}
	text, err := os.ReadFile("testdata/partials-1.json")
	must(t, err)
	var all []storedPartials
	must(t, json.Unmarshal(text, &all))
	for _, s := range all {
		plain := startWith(t, offline.Options{Graph: preAggregated(t, s.Pipeline, false)}, events)
		job, o := startWith(t, plain.Options(), events), plain.Options()
		must(t, job.Restore(s.Checkpoint, o))
		must(t, job.Commit(t.Context()))
		must(t, plain.Commit(t.Context()))
		expect(t, "rows", wholeRecords(job, "out", true).last(), wholeRecords(plain, "out", true).last())

		o.Graph = preAggregated(t, strings.Replace(s.Pipeline, "n: count(), ", "", 1), true)
		if err := job.Restore(s.Checkpoint, o); err == nil || !strings.Contains(err.Error(), "has changed: partial results") {
			t.Errorf("an aggregate with other fields takes the partial results: %v", err)
		}
	}
}
