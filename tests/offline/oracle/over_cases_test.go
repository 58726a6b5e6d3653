package oracle

import (
	"encoding/json"
	"fmt"
	"math"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
)

func overPipeline(fields string) string {
	return `sources:
  a: {topic: a, format: json, time: {from: t, disorder: 0s, idle: never}, on_late: drop, on_error: dead_letter, dead_letter: dead}
operators:
  o: {from: a, key: key, over: {select: {` + fields + `}}}
sinks: {o: {from: o, topic: o}}
`
}

// overFinish sends the last events, and compares all rows of the key k.
func overFinish(t *testing.T, job *offline.Job, want string, events ...event) {
	t.Helper()
	send(t, job, events...)
	job.End()
	must(t, job.Commit(t.Context()))
	expect(t, "rows", output(t, job, "o"), rows{"k": strings.Fields(want)})
}

func TestOverRefusesWrongFields(t *testing.T) {
	for field, want := range map[string]string{
		"v": "has no call", "lag()": "expected lag(value)", "lag(v, 0)": "integer from 1", "rank(v)": "takes no argument",
		"lag(v).rows(2)": "takes no frame", "sum(v).rows(0)": "integer from 1", "sum(v).range(1h)": "needs quotes",
		`sum(v).range("x")`: "not a duration", "sum(lag(v))": "lag is inside sum", `lag(int(v), 1, "a")`: "expected int",
	} {
		if _, err := parse(overPipeline("x: '" + field + "'")); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", field, err, want)
		}
	}
}

func FuzzOverField(f *testing.F) {
	f.Add(`let d = v - lag(a?.b, 2, [1, "ä"]); {x: d, y: max(v).range("1h") + sum(v).rows(2)}`)
	f.Fuzz(func(_ *testing.T, field string) {
		_, _ = parse(overPipeline("x: " + strconv.Quote(field))) // it must not panic
	})
}

func TestOverFormulasReadTheRecord(t *testing.T) {
	job := start(t, overPipeline(`x: 'let d = v - lag(v, 1, v); {"ä": d, d: value.v + timestamp, k: upper(key)}'`), 1, nil)
	overFinish(t, job, `{"x":{"d":6,"k":"K","ä":0}} {"x":{"d":9,"k":"K","ä":2}}`, timedEvent("a", 1, 5),
		timedEvent("a", 2, 7))
}

func TestOverRejectsOnlyTheRecordThatFails(t *testing.T) {
	const huge = math.MaxInt64
	for _, c := range []struct {
		fields, want string
		values       [4]int
	}{
		{"n: count(), x: sum(7 % v)", `{"n":1,"x":1} {"n":2,"x":2} {"n":3,"x":5}`, [4]int{2, 0, 3, 4}},
		{"x: '7 % (lead(v) ?? 5)'", `{"x":1} {"x":3} {"x":2}`, [4]int{2, 0, 3, 4}},
		{
			"x: sum(v).rows(2) > 0, y: lead(t)", `{"x":true,"y":2} {"x":true,"y":3} {"x":false,"y":null}`,
			[4]int{huge, 1, 1, -1},
		},
		{`x: sum(v).range("0s")`, `{"x":1} {"x":2}`, [4]int{1, huge, huge, 2}},
	} {
		job := start(t, overPipeline(c.fields), 1, nil)
		for i, at := range []int64{1, 2, 2, 3} {
			send(t, job, timedEvent("a", at, c.values[i]))
		}
		overFinish(t, job, c.want)
		if len(job.Output("dead"))+len(job.Output("o")) != len(c.values) {
			t.Errorf("%s: %d dead letters", c.fields, len(job.Output("dead")))
		}
	}
}

// The records of one time, and the items that leave after the pause, each need several calls.
func TestOverWorksInParts(t *testing.T) {
	const n = 200
	for _, timed := range []bool{true, false} {
		pipeline, want := overPipeline(`n: count().range("1s"), x: max(v).range("1s"), r: row_number()`), ""
		if !timed {
			pipeline = regexp.MustCompile(`time: .*drop, `).ReplaceAllString(pipeline, "")
		}
		job := start(t, pipeline, 1, nil)
		for i := 1; i <= n+2; i++ {
			at, count, greatest := int64(0), i, -1
			if i > n {
				at, count, greatest = int64(5000+i), i-n, -n-1
			} else if timed {
				count = n
			}
			_, err := job.Append("a", record.Record{Key: []byte("k"), Value: timedEvent("a", at, -i).value(), Timestamp: at + 1})
			must(t, err)
			want += fmt.Sprintf(`{"n":%d,"r":%d,"x":%d} `, count, i, greatest)
		}
		overFinish(t, job, want)
		if len(job.State()["o"]) > 6 {
			t.Errorf("%d entries for two records", len(job.State()["o"]))
		}
	}
}

func TestOverContinuesAfterEdits(t *testing.T) {
	const before = "m: max(v).rows(3), s: sum(v).rows(2), l: lead(v)"
	for _, c := range []struct{ now, plan, want string }{
		{"x: '[lead(v, 1), sum( v ).rows(2), max(v).rows(3), t]'", "", `{"x":[2,13,9,2]} {"x":[null,6,9,3]}`},
		{
			"n: count(), " + before, "n covers only the records from now on",
			`{"l":2,"m":9,"n":null,"s":13} {"l":null,"m":9,"n":1,"s":6}`,
		},
		{
			"m: max(v).rows(2), s: sum(v).rows(2) + sum(v).rows(3), l: lead(value.v)", "s is incomplete for up to 2 further",
			`{"l":2,"m":9,"s":26} {"l":null,"m":4,"s":21}`,
		},
		{"s: sum(v).rows(2)", "no field has the call lead(v)", `{"s":13} {"s":6}`},
	} {
		job := start(t, overPipeline(before), 1, nil)
		send(t, job, timedEvent("a", 1, 9), timedEvent("a", 2, 4), timedEvent("a", 3, 2))
		must(t, job.Commit(t.Context()))
		list := comparePipelines(t, overPipeline(before), overPipeline(c.now))
		if plan := fmt.Sprintf("%#v", *transitionOf(list, "o")); !strings.Contains(plan, c.plan) {
			t.Errorf("%s: the plan lacks %q: %s", c.now, c.plan, plan)
		}
		o := job.Options()
		o.Graph, o.DropState = compile(t, overPipeline(c.now)), !strings.Contains(c.now, "lead")
		o.AcceptNulls = strings.Contains(c.now, "count()")
		must(t, job.Restart(o))
		overFinish(t, job, `{"l":4,"m":9,"s":9} `+c.want)
	}
}

// The file stands for the state of users, so it is never rewritten. WEIR_WRITE_OVER names a further one.
func TestStoredOverContinues(t *testing.T) {
	s := storedRun{
		Pipeline: overPipeline(`x: '[lag(v, 2), lead(v), rank(), sum(v).rows(3), max(v).range("1s"), count_distinct(v)]'`),
	}
	for i, v := range []int{9, 4, 2, 4} {
		s.Input = append(s.Input, storedRecord{"a", "k", timedEvent("a", int64(i), v).value()})
	}
	job := s.start(t, s.Input)
	must(t, job.Commit(t.Context()))
	if path := os.Getenv("WEIR_WRITE_OVER"); path != "" {
		saved, err := job.Save()
		must(t, err)
		text, err := json.Marshal(saved)
		must(t, err)
		must(t, os.WriteFile(path, append(text, '\n'), 0o600))
	}
	expectShown(t, job, `{"time":"1970-01-01T00:00:00.002Z","value":{"t":2,"v":2}}`,
		`{"records":3,"lag(v, 2)":{"stored":1,"last":2},"lead(v)":{"stored":0},"rank()":{"stored":0,"result":3},`+
			`"sum(v).rows(3)":{"stored":3,"result":15},"max(v).range(\"1s\")":{"stored":3},`+
			`"count_distinct(v)":{"stored":3,"result":3}}`)
	text, err := os.ReadFile("testdata/over-1.json")
	must(t, err)
	must(t, json.Unmarshal(text, &s.Checkpoint))
	job = s.start(t, s.Input)
	must(t, job.Restore(s.Checkpoint, job.Options()))
	overFinish(t, job, `{"x":[9,4,3,15,9,3]} {"x":[4,null,4,10,9,3]}`)
}

// expectShown compares the entries of the operator o, as weir state shows them. It omits the queue.
func expectShown(t *testing.T, job *offline.Job, want ...string) {
	t.Helper()
	graph, shown := job.Options().Graph, rows{}
	state, err := graph.StoredState(graph.Blueprint().Operator("o"))
	must(t, err)
	for _, table := range state.Tables() {
		for _, e := range job.State()["o"] {
			if e.Table == table.Name && table.Render != nil {
				entry, err := table.Render(e, nil)
				must(t, err)
				shown[""] = append(shown[""], string(entry.JSON))
			}
		}
	}
	expect(t, "weir state", shown.sorted(), rows{"": want}.sorted())
}

func TestOverInTimeOrderRefusesASourceWithAnotherWatermark(t *testing.T) {
	for order, refused := range map[string]bool{"": true, "order: arrival, ": false} {
		reading := func(from string) string {
			return changePipeline("out: {key: key, over: {select: {x: lag(v)}}, " + order + "from: " + from + "}")
		}
		if losses := lossesOf(comparePipelines(t, reading("a"), reading("[a, b]"))); strings.Contains(losses,
			"now reads b") != refused {
			t.Errorf("with %q, the losses are %q", order, losses)
		}
	}
}

func TestOverSlidesListsAndVariances(t *testing.T) {
	job := start(t, overPipeline(`x: '[collect_sorted(v).rows(2), collect_distinct(v).rows(3), var_pop(v).rows(2)]'`),
		1, nil)
	overFinish(t, job, `{"x":[[5],[5],0]} {"x":[[1,5],[1,5],4]} {"x":[[1,1],[1,5],0]} {"x":[[1,3],[1,3],1]}`,
		timedEvent("a", 1, 5), timedEvent("a", 2, 1), timedEvent("a", 3, 1), timedEvent("a", 4, 3))
}

func TestOverKeepsAKeyForever(t *testing.T) {
	job := start(t, strings.Replace(overPipeline("n: count()"), "over: {", "over: {ttl: forever, ", 1), 1, nil)
	overFinish(t, job, `{"n":1} {"n":2}`, timedEvent("a", 1, 5), timedEvent("a", 400*86_400_000, 7))
}

func TestOverTakesOnlyADefaultThatFitsTheValue(t *testing.T) {
	types := []string{"int", "float", "decimal", "string"}
	for _, value := range types {
		for _, fallback := range types {
			fits := value == fallback || fallback != "string" && (value == "float" || value == "decimal")
			field := fmt.Sprintf("x: 'lag(%s(v), 1, %s(t))'", value, fallback)
			if _, err := parse(overPipeline(field)); (err == nil) != fits {
				t.Errorf("%s: %v", field, err)
			}
		}
	}
}
