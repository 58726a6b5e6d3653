package oracle

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/topology"
)

// keepers has an operator of each kind that keeps all values for the field x, whose call is %s. Each
// has a row with all records of the first 20 seconds.
var keepers = map[string]string{
	"running":     `aggregate: {x: '%s'}, emit: on_checkpoint`,
	"expiring":    `aggregate: {x: '%s'}, emit: on_checkpoint, ttl: 1h`,
	"uptime":      `aggregate: {x: '%s'}, emit: on_checkpoint, ttl: 1h, ttl_time: processing`,
	"tumbling":    `aggregate: {x: '%s'}, window: {size: 1m}`,
	"hopping":     `aggregate: {x: '%s'}, window: {size: 1m, every: 10s}`,
	"sessions":    `aggregate: {x: '%s'}, window: {gap: 1m}`,
	"provisional": `aggregate: {x: '%s'}, window: {size: 1m, every: 30s}, emit: every_update`,
	"open":        `aggregate: {x: '%s'}, window: {gap: 1m}, emit: every_update`,
	"over":        `over: {select: {x: '%s'}}`,
	"sliding":     `over: {select: {x: '%s.rows(1000)'}}`,
	"match":       `match: {pattern: 'head tail+', within: 1m, define: {head: t == 0, tail: 'true'}, select: {x: '%s'}}`,
}

const withLetters = ", on_error: dead_letter, dead_letter: dead"

func keeperPipeline(kind, call, policy string) string {
	return hotPipeline(hotTime+policy, fmt.Sprintf(keepers[kind], call))
}

// sendSpread sends values in the first 20 seconds.
func sendSpread[T any](t *testing.T, job *offline.Job, values []T) {
	t.Helper()
	for i, v := range values {
		text, err := json.Marshal(v)
		must(t, err)
		appendValues(t, job, fmt.Sprintf(`{"t":%d,"v":%s}`, i*20_000/len(values), text))
	}
}

// finishKeeper ends the input, and returns the field x of each row.
func finishKeeper[T any](t *testing.T, job *offline.Job) (results []T) {
	t.Helper()
	job.End()
	must(t, job.Commit(t.Context()))
	for _, r := range job.Output("out") {
		var row struct{ X T }
		must(t, json.Unmarshal(r.Value, &row))
		results = append(results, row.X)
	}
	return results
}

func longestOf[T any](lists [][]T) []T {
	return slices.MaxFunc(append(lists, nil), func(a, b []T) int { return len(a) - len(b) })
}

// advised returns the part of an error's message that matches the group in pattern.
func advised(t *testing.T, err error, pattern string) string {
	t.Helper()
	found := regexp.MustCompile(pattern).FindStringSubmatch(fmt.Sprint(err))
	if found == nil {
		t.Fatalf("got %.600v, want an error with %s", err, pattern)
	}
	return found[1]
}

func ascending(n int) (values []int) {
	for i := range n {
		values = append(values, i)
	}
	return values
}

func TestAListWithoutALengthHasAllValues(t *testing.T) {
	for kind := range keepers {
		for _, function := range []string{"collect", "collect_once", "collect_sorted", "collect_distinct"} {
			t.Run(kind+" "+function, func(t *testing.T) {
				job := start(t, keeperPipeline(kind, function+"(v)", ""), 1, nil)
				sendSpread(t, job, ascending(150))
				if got := longestOf(finishKeeper[[]int](t, job)); !slices.Equal(got, ascending(150)) {
					t.Errorf("got %v, want the numbers below 150", got)
				}
			})
		}
	}
}

func TestAWholeListAndACutOneStayApart(t *testing.T) {
	for _, operator := range []string{
		`aggregate: {x: '[len(collect(v, 100)), len(collect(v))]'}`,
		`over: {select: {x: '[len(collect(v, 100)), len(collect(v))]'}}`,
		fmt.Sprintf(keepers["match"], "[len(collect(v, 100)), len(collect(v))]"),
	} {
		job := start(t, hotPipeline(hotTime, operator), 1, nil)
		sendSpread(t, job, ascending(150))
		must(t, job.Commit(t.Context()))
		must(t, job.Restart(job.Options()))
		if got := finishKeeper[[]int](t, job); !slices.Equal(got[len(got)-1], []int{100, 150}) {
			t.Errorf("%s: the lists have the lengths %v", operator, got[len(got)-1])
		}
	}
}

// largeValues returns texts of which the third takes a list beyond its limit.
func largeValues() []string {
	return []string{strings.Repeat("a", 800_000), strings.Repeat("b", 800_000), strings.Repeat("c", 800_000), "d"}
}

func TestARecordThatOverfillsAListLeavesNoTrace(t *testing.T) {
	for _, kind := range []string{"running", "expiring", "uptime", "provisional", "open", "over", "sliding"} {
		t.Run(kind, func(t *testing.T) {
			values := largeValues()
			run := func(times ...int) *offline.Job {
				job := start(t, keeperPipeline(kind, "collect(v)", withLetters), 1, nil)
				for _, i := range times {
					appendValues(t, job, fmt.Sprintf(`{"t":%d,"v":%q}`, 1000*i, values[i]))
				}
				return job
			}
			job, without := run(0, 1, 2, 3), run(0, 1, 3)
			got, want := finishKeeper[[]string](t, job), finishKeeper[[]string](t, without)
			if !reflect.DeepEqual(got, want) || len(longestOf(got)) != 3 {
				t.Errorf("the lists are %.1q, want %.1q", got, want)
			}
			if letters := joinErrors(job); len(letters) != 1 || !strings.Contains(letters[0], "at most 2 MiB") {
				t.Errorf("the dead letters have the errors %.300q", letters)
			}
		})
	}
}

func TestARefusedRecordDoesNotRenewTheTTL(t *testing.T) {
	job := start(t, hotPipeline(hotTime+withLetters, "aggregate: {x: len(collect(v))}, ttl: 10s"), 1, nil)
	for i, v := range largeValues() {
		appendValues(t, job, fmt.Sprintf(`{"t":%d,"v":%q}`, 6000*i, v))
	}
	if got := finishKeeper[int](t, job); !slices.Equal(got, []int{1, 2, 1}) {
		t.Errorf("the lengths are %v, want a new list 12 seconds after the second record", got)
	}
}

// In a hopping window, no pane is too large, but their merge is.
func TestAFullListStopsTheJobUntilItGetsALength(t *testing.T) {
	for _, kind := range []string{"running", "tumbling", "hopping", "sessions"} {
		for _, call := range []string{"collect(v)", "collect_sorted(v, 10)"} {
			t.Run(kind+" "+call, func(t *testing.T) {
				job := start(t, keeperPipeline(kind, call, ""), 1, nil)
				o, values := job.Options(), largeValues()
				sendSpread(t, job, values[:2])
				must(t, job.Commit(t.Context()))
				appendValues(t, job, fmt.Sprintf(`{"t":10000,"v":%q}`, values[2]), `{"t":10000,"v":"d"}`)
				job.End()

				o.Graph = compile(t, keeperPipeline(kind, advised(t, job.Commit(t.Context()), `ones with (\w+\(v, 3\))`), ""))
				must(t, job.Restart(o))
				if got := longestOf(finishKeeper[[]string](t, job)); !slices.Equal(got, values[:3]) {
					t.Errorf("got %.5q, want the first three values", got)
				}
			})
		}
	}
}

func TestOnlyALowerLimitKeepsAList(t *testing.T) {
	two, three := keeperPipeline("running", "collect(v // few, 2)", ""), keeperPipeline("running", "collect(v, 3)", "")
	if lossesOf(comparePipelines(t, two, three)) == "" {
		t.Error("a list of two values continues as one of three")
	}

	job := start(t, three, 1, nil)
	sendSpread(t, job, ascending(4))
	must(t, job.Commit(t.Context()))
	must(t, restartAs(t, job, two))
	appendValues(t, job, `{"t":20000,"v":9}`)
	if got := finishKeeper[[]int](t, job); !slices.Equal(got[len(got)-1], ascending(2)) {
		t.Errorf("the lists are %v, want the first two values at last", got)
	}
}

func TestAListOfTheGreatestLengthMayBeCutToo(t *testing.T) {
	job := start(t, keeperPipeline("running", "collect(v, 1000)", ""), 1, nil)
	sendSpread(t, job, ascending(1001))
	must(t, job.Commit(t.Context()))
	advised(t, restartAs(t, job, keeperPipeline("running", "collect(v)", "")), `write (collect\(v, 1000\))`)
}

func TestAWindowWithAFullListGoesToTheDeadLetters(t *testing.T) {
	job := start(t, keeperPipeline("tumbling", "len(collect(v))", withLetters), 1, nil)
	sendSpread(t, job, largeValues())
	appendValues(t, job, `{"t":60000,"v":"e"}`)
	if got := finishKeeper[int](t, job); !slices.Equal(got, []int{1}) || len(joinErrors(job)) != 1 {
		t.Errorf("got the lengths %v and the errors %.300q, want the second window and one error", got, joinErrors(job))
	}
}

func TestAListOfATableIsWholeOrAnError(t *testing.T) {
	pipeline := hotPipeline(", table: true"+withLetters, "aggregate: {x: len(collect_sorted(v))}")
	job := start(t, strings.Replace(pipeline, "key: key", "key: '0'", 1), 1, nil)
	for i := range 150 {
		send(t, job, event{source: "a", key: fmt.Sprint(i), fields: map[string]any{"v": fmt.Sprint(i)}})
	}
	must(t, job.Commit(t.Context()))
	for _, v := range largeValues() {
		send(t, job, event{source: "a", key: v[:1], fields: map[string]any{"v": v}})
	}
	must(t, job.Commit(t.Context()))
	if letters := joinErrors(job); len(letters) == 0 || !strings.Contains(letters[0], "at most 2 MiB") {
		t.Errorf("the dead letters have the errors %.300q", letters)
	}

	send(t, job, event{source: "a", key: "c"})
	must(t, job.Commit(t.Context()))
	if out := job.Output("out"); string(out[len(out)-1].Value) != `{"x":153}` {
		t.Errorf("the last row is %s, want all values but the deleted one", out[len(out)-1].Value)
	}
}

func TestPercentilesOfLargeGroupsAreExact(t *testing.T) {
	random, values := rand.New(rand.NewPCG(1, 0)), make([]float64, 5001)
	for i := range values {
		values[i] = random.Float64()
	}
	want := slices.Sorted(slices.Values(values))[len(values)/2]
	for kind := range keepers {
		if kind == "sliding" { // its frame is too short
			continue
		}
		t.Run(kind, func(t *testing.T) {
			if kind != "running" && kind != "hopping" {
				testrun.Slow(t)
			}
			job := start(t, keeperPipeline(kind, "percentile_cont(v, 0.5)", ""), 2, nil)
			sendSpread(t, job, values)
			must(t, job.Commit(t.Context()))
			must(t, job.Restart(job.Options()))
			got := finishKeeper[float64](t, job)
			if kind == "hopping" { // the first and the last window lack a pane
				got = got[:len(got)-1]
			}
			if got[len(got)-1] != want {
				t.Errorf("the median is %v, want %v", got[len(got)-1], want)
			}
		})
	}
}

// The excess of the window arises in the merge of a partial result.
func TestAFullPercentileStopsTheJobUntilItMayRound(t *testing.T) {
	testrun.Slow(t)
	for _, kind := range []string{"running", "tumbling"} {
		t.Run(kind, func(t *testing.T) {
			job := start(t, keeperPipeline(kind, "percentile_cont(v, 0.5)", ""), 2, nil)
			o := job.Options()
			sendSpread(t, job, ascending(1_000_000))
			appendValues(t, job, `{"t":20000,"v":7}`, `{"t":21000,"v":7}`)
			must(t, job.Commit(t.Context()))
			appendValues(t, job, slices.Repeat([]string{`{"t":22000,"v":-1}`}, 10)...)
			job.End()

			o.Graph = compile(t, keeperPipeline(kind, advised(t, job.Commit(t.Context()), `write (.+?) instead`), ""))
			must(t, job.Restart(o))
			if got := finishKeeper[float64](t, job); !within(got[len(got)-1], 500_000, 0.01) {
				t.Errorf("the median is %v", got[len(got)-1])
			}
		})
	}
}

// The calls before the edit store what every call did up to plan version 5.
func TestOnlyACompleteAccumulatorBecomesExact(t *testing.T) {
	for _, c := range []struct {
		before, now string
		fits, loses int
	}{
		{"collect(v, 100)", "collect(v)", 99, 600},
		{"approx_percentile_cont(v, 0.5)", "percentile_cont(v, 0.5)", 99, 9000},
	} {
		for kind := range keepers {
			if c.loses > 1000 && kind == "sliding" { // its frame is too short to be rounded
				continue
			}
			t.Run(kind+" "+c.now, func(t *testing.T) {
				if c.loses > 1000 && kind != "running" {
					testrun.Slow(t)
				}
				before, now := keeperPipeline(kind, c.before, ""), keeperPipeline(kind, c.now, "")
				run := func(pipeline string, values int) *offline.Job {
					job := start(t, pipeline, 1, nil)
					sendSpread(t, job, ascending(values))
					must(t, job.Commit(t.Context()))
					return job
				}
				finish := func(job *offline.Job) any {
					appendValues(t, job, slices.Repeat([]string{`{"t":20000,"v":1}`}, 20)...)
					return finishKeeper[any](t, job)
				}

				isTried := func(step topology.Transition) bool { return step.MayRefuse() }
				if !slices.ContainsFunc(comparePipelines(t, before, now), isTried) {
					t.Error("weir upgrade would not try the stored entries")
				}

				small := run(before, c.fits)
				must(t, restartAs(t, small, now))
				if got, want := finish(small), finish(run(now, c.fits)); !reflect.DeepEqual(got, want) {
					t.Errorf("got %.300v, want %.300v", fmt.Sprint(got), fmt.Sprint(want))
				}

				large := run(before, c.loses)
				call := advised(t, restartAs(t, large, now), `exact result; write (.+?) instead`)
				must(t, restartAs(t, large, keeperPipeline(kind, call, "")))
				if !reflect.DeepEqual(finish(large), finish(run(before, c.loses))) {
					t.Error("the advised call has not continued the state")
				}
			})
		}
	}
}
