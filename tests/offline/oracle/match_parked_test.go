package oracle

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/topology/verb"
)

// matchOfSeries returns a pattern that begins with a series of high values.
func matchOfSeries(random *rand.Rand) *matchModel {
	m := matchAtRandom(random)
	m.within = 20 + random.Int64N(100)
	m.steps[0] = matchStep{"a", 1 + random.IntN(2), matchAnyNumber, random.IntN(4) == 0}
	m.steps[1].least = max(m.steps[1].least, random.IntN(2))
	m.conditions["a"] = matchConditions[1]
	m.conditions["b"] = matchConditions[2+random.IntN(8)/5]
	return m
}

func TestLongSeriesAgreeWithBacktracking(t *testing.T) {
	forSeeds(t, 30, func(t *testing.T, random *rand.Rand) {
		low := false
		events := generate(random, stream{source: "a", partitions: 1, count: 200, start: 1e6, step: 4, disorder: 5, keys: 1,
			fields: func(random *rand.Rand, value map[string]any) {
				low = random.IntN(40) == 0 || low && random.IntN(3) > 0
				value["v"] = 3 + random.IntN(4)
				if low {
					value["v"] = random.IntN(3)
				}
			}})
		m, matches, timeouts := matchOfSeries(random), rows{}, rows{}
		m.run(events, matches, timeouts)

		pipeline, showsTimeouts := m.pipeline(), random.IntN(3) == 0
		if !showsTimeouts {
			hide := strings.NewReplacer("timeout: slow", "", "timeouts: {from: m.slow, topic: timeouts}", "")
			pipeline = hide.Replace(pipeline)
		}
		job := runWithFaults(t, random, pipeline, nil, events)
		expect(t, "matches", output(t, job, "matches"), matches)
		if showsTimeouts {
			expect(t, "timeouts", output(t, job, "timeouts"), timeouts)
		}
		expectNoState(t, job, "m")
	})
}

// startSeries starts a job, and sends 40 low values from second 1 on: 1, 2, 3, 4, 1 and so on.
func startSeries(t *testing.T, pipeline string, wantParked bool) *offline.Job {
	t.Helper()
	job := start(t, pipeline, 1, nil)
	sendValues(t, job, 1, slices.Repeat([]any{1, 2, 3, 4}, 10)...)
	if slices.ContainsFunc(job.State()["m"], func(e verb.Entry) bool { return e.Table == "parked" }) != wantParked {
		t.Fatalf("want parked runs to be %t", wantParked)
	}
	return job
}

// A pattern with a list parks nothing, and so is the reference.
func TestParkedRunsKeepTheirResults(t *testing.T) {
	const values = "[sum(v), first(v, 2), last(low.v, 3), first(high.v), first_value(v), last_value(low.v), " +
		"min(v), stddev(v), approx_distinct(v), avg(decimal(v))]"
	for name, edit := range map[string][2]string{
		"no edit":       {"", ""},
		"tested cell":   {"v < 5", "v < 5 && sum(v) < 70"},
		"moved cells":   {"[sum(v), first(v, 2),", "[first(v, 2), sum(v),"},
		"added cell":    {"x: ", "y: max(v), x: "},
		"shorter time":  {"1m", "20s"},
		"smaller limit": {"1m", "1m, limit: 20"},
		"reached limit": {"1m", "1m, limit: 45"},
	} {
		t.Run(name, func(t *testing.T) {
			results := func(count string, parks bool) rows {
				pipeline := editedMatch("count(low)", count, "sum(v)", values, "1m", "1m, skip: to_next")
				job := startSeries(t, pipeline, parks)
				o := job.Options()
				o.Graph, o.AcceptNulls, o.Subtasks = compile(t, strings.Replace(pipeline, edit[0], edit[1], 1)), true, 2
				must(t, job.Restart(o))

				sendValues(t, job, 41, 2, "fails", 1, 4, 4, 3, 0, 2, 2, 1, 3, 4, 9)
				job.End()
				must(t, job.Commit(t.Context()))
				expectNoState(t, job, "m")
				return output(t, job, "out")
			}
			want := results("len(collect(low.v))", false)
			if len(want["k"]) < 10 {
				t.Fatalf("the reference has only the matches %v", want)
			}
			expect(t, "matches", results("count(low)", true), want)
		})
	}
}

// The file stands for the state of users, so it is never rewritten. WEIR_WRITE_MATCH_STATE names a new one.
func TestStoredParkedRunsContinue(t *testing.T) {
	job := startSeries(t, matchPipeline, true)
	restoreMatches(t, job, "testdata/state-match-parked-1.json")
	sendValues(t, job, 62, 9) // the first two attempts have run out of time
	expectMatches(t, job, `{"n":38,"x":106}`)
}
