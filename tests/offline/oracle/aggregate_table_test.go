package oracle

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"math/big"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/topology"
)

type aggregateTable = map[string]map[string]any

// aggregateBy groups a table by a field, and makes a row of each group.
func aggregateBy(table aggregateTable, field string, of func(members []map[string]any) map[string]any) aggregateTable {
	groups, result := map[string][]map[string]any{}, aggregateTable{}
	for _, row := range table {
		groups[fmt.Sprint(row[field])] = append(groups[fmt.Sprint(row[field])], row)
	}
	for key, members := range groups {
		result[key] = of(members)
	}
	return result
}

func aggregateValues[T any](members []map[string]any, field string) (values []T) {
	for _, row := range members {
		if v, ok := row[field].(T); ok {
			values = append(values, v)
		}
	}
	return values
}

const aggregateColumns = `
      rows: count()
      large: count(n > 2)
      total: sum(x)
      mean: avg(n)
      money: sum(decimal(price))
      least: min(x)
      greatest: max(x)
      word: max(s)
      words: count_distinct(s)`

// aggregateRow computes aggregateColumns from scratch.
func aggregateRow(members []map[string]any) map[string]any {
	row := map[string]any{"rows": len(members), "total": nil, "least": nil, "greatest": nil, "word": nil}
	large, n, scale, money, total := 0, 0, 0, new(big.Rat), new(big.Rat)
	for _, member := range members {
		n += member["n"].(int)
		if member["n"].(int) > 2 {
			large++
		}
		price, _ := new(big.Rat).SetString(member["price"].(string))
		_, fraction, _ := strings.Cut(member["price"].(string), ".")
		money, scale = money.Add(money, price), max(scale, len(fraction))
	}
	row["large"], row["mean"], row["money"] =
		large, float64(n)/float64(len(members)), json.Number(money.FloatString(scale))
	if xs := aggregateValues[float64](members, "x"); len(xs) > 0 {
		for _, x := range xs {
			total.Add(total, new(big.Rat).SetFloat64(x))
		}
		row["total"], _ = total.Float64()
		row["least"], row["greatest"] = slices.Min(xs), slices.Max(xs)
	}
	words := slices.Compact(slices.Sorted(slices.Values(aggregateValues[string](members, "s"))))
	row["words"] = len(words)
	if len(words) > 0 {
		row["word"] = words[len(words)-1]
	}
	return row
}

func aggregateFields(random *rand.Rand, value map[string]any) {
	value["g"], value["n"] = fmt.Sprint("g", random.IntN(4)), random.IntN(6)
	value["price"] = strconv.FormatFloat(float64(random.IntN(2000)+100)/100, 'f', random.IntN(4), 64)
	if random.IntN(4) > 0 { // whole numbers are ints in JSON
		value["x"] = []float64{0.1, -0.3, 1e30, -1e30, 7, -12, 2.5e-5}[random.IntN(7)]
		value["s"] = []string{"", "a", "a\x00", "ab", "b"}[random.IntN(5)]
	}
	if random.IntN(12) == 0 {
		value["x"] = "not a number"
	}
}

func aggregateExpect(t *testing.T, job *offline.Job, topic string, timed bool, want *changelog) {
	t.Helper()
	if got := output(t, job, topic); timed {
		expect(t, topic, got, want.rows)
	} else {
		expect(t, "final rows of "+topic, got.last(), want.rows.last())
	}
}

func TestAggregateOfATable(t *testing.T) {
	forSeeds(t, 10, func(t *testing.T, random *rand.Rand) {
		disorder, timed, timing := random.Int64N(20), random.IntN(3) > 0, ""
		events := generate(random, stream{
			source: "a", partitions: 2, count: 200, step: 3, disorder: disorder, keys: 12, table: true, fields: aggregateFields,
		})
		if timed {
			timing = fmt.Sprintf(", time: {from: t, disorder: %dms, idle: never}", disorder)
		}
		job := runWithFaults(t, random, `
sources:
  a: {topic: a, format: json, table: true, on_error: drop`+timing+`}
operators:
  some: {from: a, filter: n > 0}
  groups:
    from: some
    key: g
    aggregate:`+aggregateColumns+`
  sizes: {from: groups, key: rows, aggregate: {groups: count(), words: max(words)}}
sinks:
  groups: {from: groups, topic: groups}
  sizes: {from: sizes, topic: sizes}
`, nil, events)
		var groups, sizes changelog
		tableSteps(events, func(_ int64, table aggregateTable) {
			table = maps.Clone(table)
			maps.DeleteFunc(table, func(_ string, row map[string]any) bool {
				return row["n"] == 0 || row["x"] == "not a number"
			})
			groups.step(aggregateBy(table, "g", aggregateRow))
			sizes.step(aggregateBy(groups.current, "rows", func(members []map[string]any) map[string]any {
				return map[string]any{"groups": len(members), "words": slices.Max(aggregateValues[int](members, "words"))}
			}))
		})
		aggregateExpect(t, job, "groups", timed, &groups)
		aggregateExpect(t, job, "sizes", timed, &sizes)
	})
}

func TestAggregateOfARunningAggregate(t *testing.T) {
	forSeeds(t, 10, func(t *testing.T, random *rand.Rand) {
		timed, timing := random.IntN(3) > 0, ""
		events := generate(random, stream{source: "a", partitions: 3, count: 150, step: 3, disorder: 5, keys: 20})
		if timed {
			timing = ", time: {from: t, disorder: 5ms, idle: never}"
		}
		job := runWithFaults(t, random, `
sources:
  a: {topic: a, format: json`+timing+`}
operators:
  counts: {from: a, key: k, aggregate: {n: count()}, table: true}
  histogram: {from: counts, key: n, aggregate: {keys: count()}}
sinks:
  out: {from: histogram, topic: out}
`, nil, events)
		var want changelog
		counts, ordered := aggregateTable{}, inOrder(events)
		for i, e := range ordered {
			n, _ := counts[e.key]["n"].(int)
			counts[e.key] = (map[string]any{"n": n + 1})
			if i+1 == len(ordered) || ordered[i+1].due != e.due {
				want.step(aggregateBy(counts, "n", func(members []map[string]any) map[string]any {
					return map[string]any{"keys": len(members)}
				}))
			}
		}
		aggregateExpect(t, job, "out", timed, &want)
	})
}

func aggregatePipeline(operator string) string {
	return `
sources:
  a: {topic: a, format: json, table: true, on_error: dead_letter, dead_letter: dead}
operators:
  all: {from: a, key: '"all"', ` + operator + `}
sinks:
  out: {from: all, topic: out}
`
}

// aggregateSet sets the field x of a row, or deletes the row for nil.
func aggregateSet(t *testing.T, job *offline.Job, key, x any) {
	t.Helper()
	e := event{source: "a", key: fmt.Sprint(key)}
	if x != nil {
		e.fields = map[string]any{"x": x}
	}
	send(t, job, e)
}

func TestAggregateOfALargeGroup(t *testing.T) {
	const n = 1500
	job := start(t, aggregatePipeline(`aggregate: {lo: min(x), hi: max(x), n: count_distinct(x), p: "percentile(x, `+
		`90)", s: stddev(x)}`), 2, nil)
	for i := range n {
		aggregateSet(t, job, i, i-200)
	}
	for i := range 300 {
		aggregateSet(t, job, i, nil)
		aggregateSet(t, job, n-1-i, nil)
	}
	must(t, job.Commit(t.Context()))
	var got struct{ Lo, Hi, N, P, S float64 }
	last := job.Output("out")[len(job.Output("out"))-1].Value
	must(t, json.Unmarshal(last, &got))
	if got.Lo != 100 || got.Hi != 999 || got.N != 900 || math.Abs(got.P/909-1) > 0.01 || got.S != math.Sqrt(900*901/12) {
		t.Errorf("the numbers from 100 to 999 give %s", last)
	}
	for i := range n {
		aggregateSet(t, job, i, nil)
	}
	must(t, job.Commit(t.Context()))
	expect(t, "final rows", output(t, job, "out").last(), rows{})
	expectNoState(t, job, "all")
}

func TestAggregateOfATableWithErrors(t *testing.T) {
	job := start(t, aggregatePipeline("aggregate: {s: sum(x)}"), 1, nil)
	aggregateSet(t, job, "a", 1)
	must(t, job.Commit(t.Context()))
	values := []any{2, "text", int64(math.MaxInt64), 4}
	for _, x := range values {
		aggregateSet(t, job, "b", x)
		must(t, job.Commit(t.Context()))
	}
	expect(t, "rows", output(t, job, "out"), rows{"all": {`{"s":1}`, `{"s":3}`, `{"s":1}`, "null", `{"s":5}`}})

	for _, x := range values { // these rows do not stay
		aggregateSet(t, job, "b", x)
	}
	must(t, job.Commit(t.Context()))
	if dead := job.Output("dead"); len(dead) != 2 || string(dead[0].Value) != `{"x":"text"}` {
		t.Errorf("the dead letters are %v, want the text and the overflow", dead)
	}
}

func TestAggregateOfATableInState(t *testing.T) {
	pipeline := aggregatePipeline("aggregate: {s: sum(x), lo: min(x)}")
	job := start(t, pipeline, 1, nil)
	aggregateSet(t, job, "a", 1)
	aggregateSet(t, job, "b", 2)
	must(t, job.Commit(t.Context()))
	blueprint := compile(t, pipeline).Blueprint()
	i := slices.IndexFunc(blueprint.Operators, func(o topology.OperatorBlueprint) bool { return o.Name == "all" })
	state, err := compile(t, pipeline).StoredState(&blueprint.Operators[i])
	must(t, err)
	var shown []string
	for _, table := range state.Tables() {
		for _, e := range job.State()["all"] {
			if e.Table == table.Name && !table.Hidden {
				rendered, err := table.Render(e, nil)
				must(t, err)
				shown = append(shown, string(rendered.JSON))
			}
		}
	}
	if !slices.Equal(shown, []string{`{"s":3,"lo":1}`}) {
		t.Errorf("the state is shown as %v", shown)
	}
	for columns, want := range map[string]string{
		"s: sum(x), lo: min(x)":             "",
		"s: sum(x), lo: min(y)":             "the field lo was min(x) and is now min(y)",
		"s: sum(x)":                         "the field lo was removed",
		"s: sum(x), lo: min(x), n: count()": "the field n is new",
		"lo: min(x), s: sum(x)":             "the order of the fields has changed",
	} {
		var losses []topology.Change
		now := compile(t, aggregatePipeline("aggregate: {"+columns+"}")).Blueprint()
		for _, transition := range topology.Compare(blueprint, now, func(string) bool { return false }) {
			losses = append(losses, notContinued(transition)...)
		}
		if (len(losses) == 0) != (want == "") || !strings.Contains(fmt.Sprint(losses), want) {
			t.Errorf("%s loses %v, want %q", columns, losses, want)
		}
	}
}

func TestAggregateValidation(t *testing.T) {
	for operator, want := range map[string]string{
		"aggregate: {a: collect(x)}":                     "rows have no order for collect",
		"aggregate: {a: approx_distinct(x)}":             "use count_distinct",
		"aggregate: {a: count()}, ttl: 1h":               "remove ttl",
		"aggregate: {a: count()}, emit: on_checkpoint":   "remove emit",
		"aggregate: {a: percentile(x)}":                  "from 0 to 100",
		`aggregate: {a: "percentile(max(x, 5))"}`:        "from 0 to 100",
		`aggregate: {a: "percentile(x, 100.1)"}`:         "from 0 to 100",
		`aggregate: {a: "percentile(x, NaN)"}`:           "from 0 to 100",
		`aggregate: {a: "percentile(, 5)"}`:              "has no argument",
		`aggregate: {a: "collect(x, 1001)"}`:             "from 1 to 1000",
		`aggregate: {a: "stddev(string(x))"}`:            "expected a number",
		`aggregate: {a: "percentile(max(x, 5) , 99.9)"}`: "",
	} {
		if _, err := parse(aggregatePipeline(operator)); (err == nil) != (want == "") ||
			!strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v, want %q", operator, err, want)
		}
	}
}
