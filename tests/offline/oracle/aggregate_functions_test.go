package oracle

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/aggregate"
)

// functionsSpan is the TTL and the window size in functionOperators, in milliseconds.
const functionsSpan = 1000

// functionOperator is one way to run all functions.
type functionOperator struct {
	name, options string
	// splits reports whether two successive times of a key belong to different results.
	splits func(before, after int64) bool
	// valuesExpire is true if a distinct value counts again after the TTL.
	valuesExpire, overTable bool
}

func functionOperators() []functionOperator {
	never := func(_, _ int64) bool { return false }
	pause := func(before, after int64) bool { return after-before >= functionsSpan }
	border := func(before, after int64) bool { return after/functionsSpan != before/functionsSpan }
	const batched, final = ", emit: on_checkpoint", ", table: true, final: true"
	return []functionOperator{
		{name: "running", options: "from: a", splits: never},
		{name: "batched", options: "from: a" + batched, splits: never},
		{name: "uptime", options: "from: a, ttl: 1d, ttl_time: processing", splits: never},
		{name: "expiring", options: "from: a, ttl: 1s", splits: pause, valuesExpire: true},
		{name: "expiring_batched", options: "from: a, ttl: 1s" + batched, splits: pause, valuesExpire: true},
		{name: "ending", options: "from: a, ttl: 1s" + final, splits: pause, valuesExpire: true},
		{name: "ending_batched", options: "from: a, ttl: 1s" + final + batched, splits: pause, valuesExpire: true},
		{name: "tumbling", options: "from: a, window: {size: 1s}", splits: border},
		{name: "sessions", options: "from: a, window: {gap: 999ms}", splits: pause}, // a gap includes its end
		{name: "of_table", options: "from: live", splits: never, overTable: true},
		{name: "of_final_rows", options: "from: final_rows, ttl: 1s", splits: pause, overTable: true},
	}
}

// calls returns a call of each function that the operator has, and the list of its records.
func (o functionOperator) calls() (calls []string) {
	arguments := map[string]string{
		"count": "v != nil", "percentile": "v, 50", "percentile_cont": "v, 0.5", "collect": "v, 3",
		"collect_once": "v, 3", "collect_sorted": "v, 3", "collect_distinct": "v, 3", "approx_percentile_cont": "v, 0.5",
	}
	for _, name := range aggregate.Names() {
		if !o.overTable || !slices.Contains([]string{"first", "last", "collect", "collect_once", "approx_distinct"}, name) {
			calls = append(calls, fmt.Sprintf("%s: '%[1]s(%s)'", name, cmp.Or(arguments[name], "v")))
		}
	}
	return append(calls, "money: 'sum(decimal(v ?? 0))'", "ids: 'collect_sorted(id, 200)'")
}

// functionsPipeline returns a pipeline without the sinks of the operators.
func functionsPipeline(operators []functionOperator) (pipeline string, names []string) {
	pipeline = `
sources:
  a: {topic: a, format: json, time: {from: t, disorder: 500ms, idle: never}, on_late: drop}
  live: {topic: live, format: json, table: true}
operators:
  final_rows: {from: a, key: id, aggregate: {id: last(id), g: last(g), v: last(v)}, ttl: 1s, table: true, final: true}
`
	for _, o := range operators {
		pipeline += fmt.Sprintf("  %s: {key: g, %s, aggregate: {%s}}\n", o.name, o.options, strings.Join(o.calls(), ", "))
		names = append(names, o.name)
	}
	return pipeline + "sinks:\n  copy: {from: live, topic: copy}\n  rows: {from: final_rows, topic: rows}\n", names
}

// differentValues returns the values of events that are new, or back after a pause of ttl.
func differentValues(events []event, ttl int64) (values []float64) {
	used := map[float64]int64{}
	for _, e := range events {
		if v, ok := e.fields["v"].(float64); ok {
			if at, seen := used[v]; !seen || e.due-at >= ttl {
				values = append(values, v)
			}
			used[v] = e.due
		}
	}
	return values
}

// moments returns the sum, and the variances of the population and the sample. NaN stands for null.
func moments(values []float64) (sum, population, sample float64) {
	if len(values) == 0 {
		return math.NaN(), math.NaN(), math.NaN()
	}
	var squares float64
	for _, v := range values {
		sum += v
		squares += v * v
	}
	n := float64(len(values))
	return sum, (n*squares - sum*sum) / (n * n), (n*squares - sum*sum) / (n * (n - 1))
}

// results computes each function over events, which are in order.
func (o functionOperator) results(events []event) map[string]any {
	all, once := differentValues(events, 0), differentValues(events, math.MaxInt64)
	distinct, sorted, n := once, slices.Sorted(slices.Values(all)), len(all)
	if o.valuesExpire {
		distinct = differentValues(events, functionsSpan)
	}
	sum, population, sample := moments(all)
	three := func(values []float64) []float64 { return values[:min(3, len(values))] }

	want := map[string]any{
		"count": n, "count_distinct": len(distinct), "approx_distinct": len(once), "sum": sum, "avg": sum / float64(n),
		"var_pop": population, "var_samp": sample, "stddev_pop": math.Sqrt(population), "stddev": math.Sqrt(sample),
		"collect": three(all), "collect_once": three(once), "collect_sorted": three(sorted),
		"collect_distinct": three(slices.Sorted(slices.Values(once))), "money": 0,
	}
	want["sum_distinct"], want["var_pop_distinct"], want["var_samp_distinct"] = moments(distinct)
	if n > 0 {
		maps.Copy(want, map[string]any{
			"first": all[0], "last": all[n-1], "min": sorted[0], "max": sorted[n-1], "money": sum,
			"percentile": sorted[(n-1)/2], "percentile_cont": (sorted[(n-1)/2] + sorted[n/2]) / 2,
		})
		want["approx_percentile_cont"] = want["percentile_cont"]
	}
	return want
}

// groups returns the events of each result, by the sorted list of their ids.
func (o functionOperator) groups(events []event) map[string][]event {
	groups, byKey := map[string][]event{}, map[any][]event{}
	for _, e := range inOrder(events) {
		byKey[e.fields["g"]] = append(byKey[e.fields["g"]], e)
	}
	for _, rest := range byKey {
		for len(rest) > 0 {
			n := 1
			for n < len(rest) && !o.splits(rest[n-1].due, rest[n].due) {
				n++
			}
			ids := windowValues[string](rest[:n], "id")
			slices.Sort(ids)
			groups[fmt.Sprint(ids)] = rest[:n]
			rest = rest[n:]
		}
	}
	return groups
}

func sameResult(function string, got, want any) bool {
	wanted, isFloat := want.(float64)
	number, isNumber := got.(float64)
	switch {
	case isFloat && math.IsNaN(wanted):
		return got == nil
	case isFloat && function == "percentile":
		return isNumber && within(number, wanted, 0.0101)
	case isFloat && strings.HasPrefix(function, "stddev"):
		return isNumber && within(number, wanted, 1e-15)
	}
	return fmt.Sprint(got) == fmt.Sprint(want)
}

// expect compares the last row of each group with the reference.
func (o functionOperator) expect(t *testing.T, results []record.Record, events []event) {
	t.Helper()
	got := map[string]map[string]any{}
	for _, r := range results {
		var fields map[string]any
		must(t, json.Unmarshal(r.Value, &fields))
		got[fmt.Sprint(fields["ids"])] = fields
	}

	for ids, group := range o.groups(events) {
		if got[ids] == nil {
			t.Fatalf("%s has no row for the records %s", o.name, ids)
		}
		want := o.results(group)
		want["ids"] = ids
		for _, call := range o.calls() {
			if name, _, _ := strings.Cut(call, ":"); !sameResult(name, got[ids][name], want[name]) {
				t.Fatalf("%s: %s of %s is %v, want %v", o.name, name, ids, got[ids][name], want[name])
			}
		}
	}
}

func TestEveryFunctionInGroupsWindowsAndTables(t *testing.T) {
	pipeline, names := functionsPipeline(functionOperators())
	for _, name := range names {
		pipeline += fmt.Sprintf("  to_%s: {from: %[1]s, topic: %[1]s}\n", name)
	}
	values := []any{nil, 0.0, 10.0, 2.5, -7.0, 0.125, 3.0} // the reference adds these without rounding
	forSeeds(t, 4, func(t *testing.T, random *rand.Rand) {
		s := stream{source: "a", partitions: 2, count: 70, start: 1e6, step: 900, disorder: 150, keys: 1}
		s.fields = func(random *rand.Rand, value map[string]any) {
			value["g"], value["v"] = random.IntN(2), values[random.IntN(len(values))]
		}
		events := generate(random, s)
		var changes []event
		for i, e := range events {
			events[i].due = e.time        // the source allows more disorder than any record has
			wrong := maps.Clone(e.fields) // the table takes this row back
			wrong["v"] = 99.75
			for _, fields := range []map[string]any{wrong, e.fields} {
				changes = append(changes, event{source: "live", key: e.id(), fields: fields})
			}
		}

		job := runWithFaults(t, random, pipeline, nil, slices.Concat(events, changes))
		for _, o := range functionOperators() {
			o.expect(t, job.Output(o.name), events)
		}
	})
}

// The files are never rewritten. WEIR_WRITE_AGGREGATES=testdata/FILE writes one for a new form of
// state. Release d4beb77 wrote the first.
func TestStoredAggregatesContinue(t *testing.T) {
	if path := os.Getenv("WEIR_WRITE_AGGREGATES"); path != "" {
		pipeline, names := functionsPipeline([]functionOperator{
			{name: "running", options: "from: a"},
			{name: "uptime", options: "from: a, ttl: 1d, ttl_time: processing"},
			{name: "expiring", options: "from: a, ttl: 1500ms"},
			{name: "ending", options: "from: a, ttl: 1500ms, table: true, final: true"},
			{name: "batched", options: "from: a, ttl: 1h, emit: on_checkpoint"},
			{name: "tumbling", options: "from: a, window: {size: 4s}"},
		})
		pipeline = strings.ReplaceAll(pipeline, "money:",
			"tenths: avg(v / 10), wide: 'sum(v > 4 ? 1e100 : v / 10)', price: avg(decimal(v)), end: last(id), money:")
		s := newStoredRun(t, pipeline, names)
		whole := s.start(t, s.Input)
		whole.End()
		must(t, whole.Commit(t.Context()))
		s.Output["batched"] = wholeRecords(whole, "batched", true) // its rows depend on the checkpoints
		text, err := json.Marshal(s)
		must(t, err)
		must(t, os.WriteFile(path, append(text, '\n'), 0o600))
	}
	expectContinuation(t, "testdata/state-aggregate-2.json")
	expectContinuation(t, "testdata/state-aggregate-3.json")
}
