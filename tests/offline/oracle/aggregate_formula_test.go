package oracle

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/big"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/topology"
)

// The field share fails for a group without an n above 2.
const formulaFields = `
      mean: round(sum(decimal(price)) / count(*), 2)
      rows: count(*)
      spread: max(max(n) - min(n), 1)
      share: count() / count(n > 2)
      label: 'max(g) + ") count(" + string(count_distinct(n))'`

// formulaRow computes formulaFields from scratch. It returns nil if the row fails.
func formulaRow(members []map[string]any) map[string]any {
	money, large := new(big.Rat), 0
	for _, member := range members {
		price, _ := new(big.Rat).SetString(member["price"].(string))
		money.Add(money, price)
		if member["n"].(int) > 2 {
			large++
		}
	}
	if large == 0 {
		return nil
	}
	ns := slices.Compact(slices.Sorted(slices.Values(aggregateValues[int](members, "n"))))
	return map[string]any{
		"mean": json.Number(money.Quo(money, big.NewRat(int64(len(members)), 1)).FloatString(2)),
		"rows": len(members), "spread": max(ns[len(ns)-1]-ns[0], 1), "share": float64(len(members)) / float64(large),
		"label": fmt.Sprint(slices.Max(aggregateValues[string](members, "g")), ") count(", len(ns)),
	}
}

func formulaPipeline(source, option string) string {
	return `
sources:
  a: {topic: a, format: json, on_error: dead_letter, dead_letter: dead, time: {from: t, disorder: 5ms, idle: never}, ` +
		source + `}
operators:
  out:
    from: a
    key: g
    ` + option + `
    aggregate:` + formulaFields + `
sinks:
  out: {from: out, topic: out}
`
}

func TestFormulasOverAStream(t *testing.T) {
	never := func(_, _ int64) bool { return false }
	tumbles := func(last, next int64) bool { return last/20 != next/20 }
	for option, c := range map[string]struct {
		// closes reports whether a window ends between two records of a key.
		closes func(last, next int64) bool
		each   bool
	}{
		"emit: every_update":                           {never, true},
		"window: {size: 20ms}":                         {tumbles, false},
		"window: {gap: 6ms}":                           {func(last, next int64) bool { return next-last > 6 }, false},
		"window: {size: 20ms}\n    emit: every_update": {tumbles, true},
	} {
		forSeeds(t, 3, func(t *testing.T, random *rand.Rand) {
			events := generate(random, stream{
				source: "a", partitions: 2, count: 150, start: 100, step: 3, keys: 3, fields: aggregateFields,
			})
			for i := range events { // the disorder of the source covers all records
				events[i].due = events[i].time
			}
			late := ""
			if strings.HasPrefix(option, "window") {
				late = "on_late: fail"
			}
			job := runWithFaults(t, random, formulaPipeline(late, option), nil, events)
			byKey, want, failed := map[string][]event{}, rows{}, 0
			for _, e := range inOrder(events) {
				byKey[e.fields["g"].(string)] = append(byKey[e.fields["g"].(string)], e)
			}
			for key, list := range byKey {
				var members []map[string]any
				for i, e := range list {
					members = append(members, e.fields)
					row, closes := formulaRow(members), i+1 == len(list) || c.closes(e.time, list[i+1].time)
					if (closes || c.each) && row == nil {
						failed++
					} else if closes || c.each {
						want.add(key, row)
					}
					if closes {
						members = nil
					}
				}
			}
			got := output(t, job, "out")
			for _, list := range got {
				for i, text := range list {
					if fields, _, hasBounds := strings.Cut(text, `,"window_end"`); hasBounds {
						list[i] = fields + "}"
					}
				}
			}
			expect(t, option, got, want)
			if got := len(job.Output("dead")); got != failed {
				t.Errorf("%s: %d dead letters, want %d", option, got, failed)
			}
			for _, letter := range job.Output("dead") {
				if c.each && letter.Value == nil {
					t.Fatalf("%s: a dead letter has lost its value", option)
				}
			}
		})
	}
}

func TestFormulasOverATable(t *testing.T) {
	forSeeds(t, 5, func(t *testing.T, random *rand.Rand) {
		events := generate(random, stream{
			source: "a", partitions: 2, count: 200, step: 3, disorder: 5, keys: 12, table: true, fields: aggregateFields,
		})
		pipeline := strings.Replace(formulaPipeline("table: true", ""), "sinks:",
			"  sizes: {from: out, key: rows, aggregate: {twice: 2 * sum(spread)}}\nsinks:\n"+
				"  sizes: {from: sizes, topic: sizes}", 1)
		job := runWithFaults(t, random, pipeline, nil, events)
		var groups, sizes changelog
		tableSteps(events, func(_ int64, table aggregateTable) {
			next := aggregateBy(table, "g", formulaRow)
			maps.DeleteFunc(next, func(_ string, row map[string]any) bool { return row == nil })
			groups.step(next)
			sizes.step(aggregateBy(next, "rows", func(members []map[string]any) map[string]any {
				twice := 0
				for _, spread := range aggregateValues[int](members, "spread") {
					twice += 2 * spread
				}
				return map[string]any{"twice": twice}
			}))
		})
		aggregateExpect(t, job, "out", true, &groups)
		aggregateExpect(t, job, "sizes", true, &sizes)
	})
}

func TestAFormulaThatFailsAtACheckpoint(t *testing.T) {
	job := start(t, `
sources: {a: {topic: a, format: json, on_error: dead_letter, dead_letter: dead}}
operators: {out: {from: a, key: key, emit: on_checkpoint, aggregate: {r: 6 / (count() - 1)}}}
sinks: {out: {from: out, topic: out}}
`, 2, nil)
	for range 3 {
		send(t, job, timedEvent("a", 0, 0))
		must(t, job.Commit(t.Context()))
		must(t, job.Restart(job.Options()))
	}
	expect(t, "rows", output(t, job, "out"), rows{"k": {`{"r":6}`, `{"r":3}`}})
	expect(t, "dead letters", output(t, job, "dead"), rows{"k": {"null"}})
}

func TestChangedFormulasKeepTheirAccumulators(t *testing.T) {
	const running, hopping, table = "from: a, order: arrival", "from: a, window: {size: 2s, every: 1s}", "from: p"
	all, streams := []string{running, hopping, table}, []string{running, hopping}
	// The values 1, 2 and 2 precede the change, and 2 and 8 follow it.
	for _, c := range []struct {
		kinds             []string
		before, now, want string
		says              string
	}{
		{all, "m: sum(v) / count()", "m: 1 / (count(*) / sum( v )) + 1", `"m":4`, ""},
		{all, "m: count_distinct(v)", "m: count_distinct(v) * 10", `"m":30`, ""},
		{all, "m: count_distinct(v) * 10", "m: count_distinct(v)", `"m":3`, ""},
		{all, "m: sum(v*2) - min(v)", "m: sum(v * 2) + min(v)", `"m":31`, ""},
		{streams, "m: avg(v)", "m: 'round(avg(v), 2)'", `"m":3.00`, "continues the state of m"},
		{streams, "n: count(), m: sum(v) / count()", "m: sum(v) / count()", `"m":3`, "continues the state of n"},
		{streams, "m: count_distinct(v) + 1", "m: count_distinct(v), n: count_distinct(v)", `"m":3,"n":3`, ""},
		{streams, "n: sum(v), m: -sum(v)", "n: sum(v * 0), m: -sum(v)", `"m":-15,"n":5`, ""},
		{
			streams, "n: count()", "n: count(), m: sum(v) / count()", `"m":2,"n":5`,
			"sum(v) covers only the records from now on",
		},
		{streams, "m: sum(v) / count()", "m: sum(v) / 2", "", "no longer has the call count(), which was used by m"},
		{streams, "m: sum(v) / 2", "m: sum(t) / 2", "", "sum(t)"},
		{[]string{"from: p"}, "m: sum(v) / 2", "m: sum(t) / 2", `"m":2500`, "computed from the stored rows"},
	} {
		for _, kind := range c.kinds {
			t.Run(c.now+"/"+kind, func(t *testing.T) {
				pipeline := func(fields string) string {
					return changePipeline("out: {key: '1', " + kind + ", aggregate: {" + fields + "}}")
				}
				job := start(t, pipeline(c.before), 2, nil)
				add := func(at int64, values ...int) {
					for i, v := range values {
						e := timedEvent(kind[len("from: "):][:1], at+100*int64(i), v)
						e.key = fmt.Sprint(at, i)
						send(t, job, e)
					}
					must(t, job.Commit(t.Context()))
				}
				add(800, 1, 2, 2)
				var plan []topology.Change
				now := compile(t, pipeline(c.now)).Blueprint()
				for _, transition := range topology.Compare(job.Plan().Blueprint(), now, func(string) bool { return false }) {
					plan = append(plan, transition.Changes...)
				}
				o := job.Options()
				o.Graph, o.AcceptNulls = compile(t, pipeline(c.now)), strings.Contains(c.says, "from now on")
				err := job.Restart(o)
				if !strings.Contains(fmt.Sprint(plan), c.says) || (err != nil) != (c.want == "") {
					t.Fatalf("the restart gives %v, and the plan is %v, want %q", err, plan, c.says)
				}
				if err != nil {
					return
				}
				add(1100, 2, 8)
				job.End()
				must(t, job.Commit(t.Context()))
				got, want := output(t, job, "to_out")["1"], "{"+c.want+"}"
				if kind == hopping {
					got, want = got[:2], "{"+c.want+`,"window_end":2000,"window_start":0}`
				}
				if got[len(got)-1] != want {
					t.Errorf("the rows are %s, want %s at the end", got, want)
				}
			})
		}
	}
}

func TestInvalidFormulas(t *testing.T) {
	for field, want := range map[string]string{
		"sum(v) / v":                         "v is outside an aggregate function",
		"sum(v) + timestamp":                 "timestamp is outside an aggregate function",
		"sum(v) + _0":                        "_0 is outside an aggregate function",
		"sum(v) + window_end":                "window_end is outside an aggregate function",
		"sum(v - avg(v))":                    "avg(v) is inside sum",
		"1 + max(count(*))":                  "count(*) is inside max",
		"max(sum(int(v)))":                   "sum(int(v)) is inside max",
		"let v = 2; sum(v)":                  "cannot read the variable v",
		"now().Unix() - max(t)":              "now() cannot be used outside",
		"sum(*) + 1":                         "sum has no argument",
		`count() + "a"`:                      "int and string",
		"sum(v) / cuont()":                   "cuont",
		"len(collect(v))":                    "whose rows have no order",
		strings.Repeat("min(v)+", 101) + "1": "expected at most 100",
	} {
		_, err := parse(strings.Replace(changePipeline("out: {from: p, key: key, aggregate: {m: 'FIELD'}}"),
			"FIELD", field, 1))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", field, err, want)
		}
	}
}

func TestEqualCallsShareAnAccumulator(t *testing.T) {
	g := compile(t, changePipeline("out: {from: a, key: key, aggregate: "+
		"{m: sum(v) / count(*), n: count(), o: sum(value.v) + sum(sum(list)) + sum(v)}}"))
	var got []string
	for _, f := range g.Operators[0].State.Fields {
		got = append(got, f.Name+" for "+f.UsedBy)
	}
	if want := []string{"sum(v) for m, o", "n for m", "sum(sum(list)) for o"}; !slices.Equal(got, want) {
		t.Errorf("the accumulators are %q, want %q", got, want)
	}
}

func TestAFormulaReadsTheBoundsOfItsWindow(t *testing.T) {
	job := start(t, changePipeline("out: {from: a, key: key, window: {gap: 1s}, "+
		"aggregate: {rate: count() * 1000 / (window_end - window_start)}}"), 1, nil)
	send(t, job, timedEvent("a", 1000, 0), timedEvent("a", 1600, 0))
	job.End()
	must(t, job.Commit(t.Context()))
	expect(t, "rows", output(t, job, "to_out"), rows{"k": {`{"rate":1.25,"window_end":2600,"window_start":1000}`}})
}
