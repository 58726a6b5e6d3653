package oracle

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/tests/oddinput"
	"github.com/weirstream/weir/topology"
)

// oddPipeline returns a chain of maps, filters and key changes, which may end in an aggregate. A second
// reader of the source shares its scans.
func oddPipeline(random *rand.Rand) string {
	sqlForms := map[string]string{
		"@T": "@T", "@N": "@N", "@I": "@I", "@C": "@C", "@R": "@R", "@C || @C": "@C OR @C", "[@I, @T]": "ROW(@I, @T)",
	}
	usesSQL := random.IntN(3) == 0
	expression := func(form string) string {
		if usesSQL && sqlForms[form] != "" {
			return fmt.Sprintf("%q", oddinput.SQL(random, sqlForms[form], random.IntN(3)))
		}
		return "'" + oddinput.Expression(random, form, random.IntN(3)) + "'"
	}
	each := func(value func(oddinput.Field) string) string {
		var list []string
		for _, f := range oddinput.Fields() {
			list = append(list, fmt.Sprintf("%q: %s", f.Name, value(f)))
		}
		return "{" + strings.Join(list, ", ") + "}"
	}
	column := func(f oddinput.Field) string {
		if random.IntN(5) == 0 {
			return expression(f.Form)
		}
		return "'" + f.Name + "'"
	}
	text := "sources:\n  o0: {topic: in, format: json, on_error: dead_letter, dead_letter: dead"
	if random.IntN(2) == 0 {
		text += ", fields: " + each(func(f oddinput.Field) string { return f.Type })
	}
	text += "}\noperators:\n  side: {from: o0, map: {t: t, m: m}}\n"
	var verbs []string
	for range 1 + random.IntN(4) {
		verb := []string{"map: " + each(column), "filter: " + expression("@C || @C")}[random.IntN(2)]
		if random.IntN(3) == 0 {
			verb += ", key: " + expression([]string{"@R", "[@I, @T]", "n", "t"}[random.IntN(4)])
		}
		verbs = append(verbs, verb)
	}
	if random.IntN(2) == 0 {
		calls := []string{"count(@C)", "sum(@I)", "sum(m)", "avg(e)", "min(m)", "max(m)", "min(e)", "max(@N)",
			"first(@A)", "last(@N)",
			"count_distinct(@A)", "count()", "first(t)", "max(t)", "min(s)", "last(o)"}
		fields := each(func(oddinput.Field) string { return expression(calls[random.IntN(len(calls))]) })
		verbs = append(verbs, "key: string(yes), aggregate: "+fields)
	}
	for i, verb := range verbs {
		text += fmt.Sprintf("  o%d: {from: o%d, %s}\n", i+1, i, verb)
	}
	return text + fmt.Sprintf("sinks:\n  out: {from: o%d, topic: out}\n  beside: {from: side, topic: side}\n", len(verbs))
}

// traceWithCrashes runs a graph on a schedule that depends only on seed. It returns the output, the
// state and the counters of each attempt, and the number of records that o1 has fused.
func traceWithCrashes(t *testing.T, graph *topology.Graph, seed uint64) (trace rows, fused int64) {
	random, trace := rand.New(rand.NewPCG(seed, 0)), rows{}
	note := func(name, format string, args ...any) {
		trace[name] = append(trace[name], fmt.Sprintf(format, args...))
	}
	o := offline.Options{
		Graph: graph, Partitions: topology.Partitions{"in": 2, "out": 3}, Start: wallClock, Groups: 6,
		Random: rand.New(rand.NewPCG(seed, 1)),
		// Merging would skip changes, and a job without rules never merges.
		Unmerged: true,
	}
	job, err := offline.Start(o)
	must(t, err)
	for attempt := range 4 {
		o.Subtasks, o.Unaligned = 1+random.IntN(3), random.IntN(2) == 0
		must(t, job.Restart(o))
		for i := range int32(60) {
			r := record.Record{Partition: i % 2, Value: oddinput.Document(random), Timestamp: int64(i)}
			r.Key = [][]byte{nil, {}, []byte("a/b"), []byte("k\xff"), []byte("7")}[random.IntN(5)]
			_, err := job.Append("in", r)
			must(t, err)
		}
		must(t, job.Step(t.Context(), random.IntN(20)))
		must(t, job.Checkpoint(t.Context()))
		must(t, job.Step(t.Context(), random.IntN(20)))
		if attempt == 3 {
			must(t, job.Commit(t.Context()))
		}
		for subtask := range o.Subtasks {
			for i, step := range job.Plan().Steps {
				s := &job.Stats(subtask).Steps[i]
				note("step "+step.Name, "%d in, %d out, %d rejected", s.RecordsIn.Load(), s.RecordsOut.Load(), s.Rejected.Load())
				if step.Name == "o1" || step.Name == "o1.key" {
					fused += s.Fused.Load()
				}
			}
		}
	}
	for _, topic := range []string{"out", "side", "dead"} {
		for _, r := range job.Output(topic) {
			note(topic, "%d %q %t %s %t %d %q",
				r.Partition, r.Key, r.Key == nil, r.Value, r.Value == nil, r.Timestamp, r.Headers)
		}
	}
	for name, entries := range job.State() {
		for _, e := range entries {
			note("state "+name, "%s %q %q", e.Table, e.Key, e.Value)
		}
		slices.Sort(trace["state "+name])
	}
	return trace, fused
}

func TestRandomPipelinesGiveTheSameBytesOnTheFastPath(t *testing.T) {
	var fused, runs int64
	forSeeds(t, 16, func(t *testing.T, random *rand.Rand) {
		for range 100 {
			text, seed := oddPipeline(random), random.Uint64()
			on, err := parse(text)
			if err != nil {
				continue
			}
			t.Log(text)
			got, fusedOn := traceWithCrashes(t, on, seed)
			want, fusedOff := traceWithCrashes(t, compile(t, optimizer(false, false)+text), seed)
			expect(t, "on the fast path", got, want)
			fused, runs = fused+fusedOn, runs+1
			if fusedOff > 0 {
				t.Errorf("%d records took the fast path without rules", fusedOff)
			}
			return
		}
		t.Fatal("no pipeline compiles")
	})
	if runs > 1 && fused < 60*runs {
		t.Errorf("only %d records of %d pipelines took the fast path", fused, runs)
	}
}

// With several subtasks and aligned checkpoints, the key change also drops the unread fields.
func TestAKeyChangeThatPrunesTakesTheFastPath(t *testing.T) {
	const pipeline = `
sources:
  in: {topic: in, format: json, on_error: drop}
operators:
  o1: {from: in, key: "[n, t]", aggregate: {records: count(), latest: last(e)}}
sinks:
  out: {from: o1, topic: out}
`
	run := func(rules bool) (results rows, fused int64) {
		job, err := offline.Start(offline.Options{
			Graph: compile(t, optimizer(rules, false)+pipeline), Partitions: topology.Partitions{"in": 1, "out": 1},
			Start: wallClock, Subtasks: 2,
		})
		must(t, err)

		random := rand.New(rand.NewPCG(1, 0))
		for range 500 {
			_, err := job.Append("in", record.Record{Value: oddinput.Document(random)})
			must(t, err)
		}
		must(t, job.Commit(t.Context()))

		results = rows{}
		for _, r := range job.Output("out") {
			results[string(r.Key)] = append(results[string(r.Key)], string(r.Value))
		}
		key := slices.IndexFunc(job.Plan().Steps, func(s topology.Step) bool { return s.Name == "o1.key" })
		return results, job.Stats(0).Steps[key].Fused.Load() + job.Stats(1).Steps[key].Fused.Load()
	}

	got, fused := run(true)
	want, _ := run(false)
	expect(t, "with pruning", got, want)
	if len(want) == 0 || fused < 250 {
		t.Errorf("%d of 500 records took the fast path, and %d keys have results", fused, len(want))
	}
}

// The second sum overflows for some records, after last and the first sum have changed in place.
func TestUpdatesInPlaceKeepSharedDistinctValues(t *testing.T) {
	const pipeline = `
sources:
  in: {topic: in, format: json, on_error: dead_letter, dead_letter: dead}
operators:
  totals:
    from: in
    key: string(yes)
    emit: %s
    aggregate:
      all: count_distinct(m)
      some: 'count_distinct(offset %% 2 == 0 ? m : nil)'
      latest: last(e)
      small: sum(offset)
      large: 'sum(offset %% 5 == 0 ? 5000000000000000000 : 1)'
      first: first(t)
      offsets: count_distinct(offset)
sinks:
  out: {from: totals, topic: out}
`
	for seed, emit := range []string{"every_update", "on_checkpoint"} {
		text := fmt.Sprintf(pipeline, emit)
		got, _ := traceWithCrashes(t, compile(t, optimizer(true, false)+text), uint64(seed))
		want, _ := traceWithCrashes(t, compile(t, optimizer(false, false)+text), uint64(seed))
		expect(t, "with emit: "+emit, got, want)
		if !slices.ContainsFunc(got["state totals"], func(entry string) bool {
			return strings.HasPrefix(entry, "distinct ")
		}) {
			t.Errorf("the state does not have form 2: %q", got["state totals"])
		}
	}
}

func TestChosenPipelinesGiveTheSameBytesOnTheFastPath(t *testing.T) {
	const pipeline = `
sources:
  in:
    {topic: in, format: json, on_error: dead_letter, dead_letter: dead,
     fields: {n: int, m: any, t: string, s: any, d: decimal, o: any}}
operators:%s
sinks:
  out: {from: last, topic: out}
`
	const join = `
  last:
    from: in
    key: n
    join:
      with: rows
      type: left
      select: {n: left.n, t: left.t, d: left.d * 2, m: left.m, k: left.key, rn: right.n, rt: right.t, a: right.o.a}`
	const table = `
  kept: {from: in, key: m, table: true, aggregate: {n: last(n), t: last(t), o: last(o), all: last(value)}}`
	for name, operators := range map[string]string{
		"join with rows": table + "\n  rows: {from: kept, map: {n: n + 1, t: t, o: o}}" + join,
		"join with JSON": table + "\n  rows: {from: kept, map: all}" + join,
		"key before and after its change": `
  some: {from: in, filter: key != "7" && n > 0}
  last: {from: some, key: t, map: {k: key, n: n, d: d, s: s}}`,
		"copied ints": `
  copied: {from: in, map: {a: n, b: 'sql("m::BIGINT")', c: n}}
  last: {from: copied, map: {a: a, b: 'sql("b::INT")', c: c, odd: c % 2}}`,
		"new keys with texts": `
  last: {from: in, key: offset, aggregate: {t: first(t), s: max(s), total: sum(m), least: min(value.e)}}`,
	} {
		text := fmt.Sprintf(pipeline, operators)
		got, _ := traceWithCrashes(t, compile(t, optimizer(true, false)+text), 1)
		want, _ := traceWithCrashes(t, compile(t, optimizer(false, false)+text), 1)
		expect(t, name, got, want)
		if len(got["out"]) < 50 {
			t.Errorf("%s: only %d results", name, len(got["out"]))
		}
	}
}
