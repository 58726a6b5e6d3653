package sql

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/query"
	"github.com/weirstream/weir/record"
)

const disorderedTables = `
CREATE TABLE a (id INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts);
CREATE TABLE b (id INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts);
`

// askDisordered returns the sorted rows of a query, for inputs with the given seconds.
func askDisordered(t *testing.T, text string, a, b []int) []string {
	files := map[string]string{}
	for name, seconds := range map[string][]int{"a": a, "b": b} {
		for id, s := range seconds {
			files[name] += fmt.Sprintf(`{"id":%d,"ts":"2026-04-07 09:%02d:%02d"}`+"\n", id, s/60, s%60)
		}
	}

	out := ask(t, disorderedTables+text, files, query.Options{Final: true, JSON: true, Warn: quiet})
	return slices.Sorted(strings.Lines(out))
}

// The reference groups the rows of each side by their windows first, after which none is behind the
// watermark.
func TestAWindowJoinTakesTheRowsThatAGroupTakes(t *testing.T) {
	const text = `WITH x AS (SELECT id, window_start, window_end FROM %[1]s %[3]s),
		y AS (SELECT id, window_start, window_end FROM %[2]s %[3]s)
		SELECT x.id AS l, y.id AS r, COALESCE(x.window_end, y.window_end) AS ends FROM x %[4]s JOIN y
		ON x.id %% 3 = y.id %% 3 AND x.window_start = y.window_start AND x.window_end = y.window_end`

	eachSeed(t, 2, func(t *testing.T, random *rand.Rand) {
		var a, b []int
		for i := range 40 {
			a = append(a, 3*i+random.IntN(25))
			b = append(b, 3*i+random.IntN(25))
		}

		for _, window := range []string{
			"TUMBLE(TABLE %s, DESCRIPTOR(ts), INTERVAL '20' SECOND)",
			"HOP(TABLE %s, DESCRIPTOR(ts), INTERVAL '10' SECOND, INTERVAL '30' SECOND)",
			"CUMULATE(TABLE %s, DESCRIPTOR(ts), INTERVAL '10' SECOND, INTERVAL '30' SECOND)",
		} {
			for _, kind := range []string{"INNER", "FULL"} {
				rows := func(group string) []string {
					return askDisordered(t, fmt.Sprintf(text, fmt.Sprintf(window, "a"), fmt.Sprintf(window, "b"), group, kind), a, b)
				}
				got, want := rows(""), rows("GROUP BY id, window_start, window_end")
				if !slices.Equal(got, want) || len(want) < 10 {
					t.Errorf("%s, %s:\ngot  %v\nwant %v", window, kind, got, want)
				}
			}
		}
	})
}

func TestARowBehindTheWatermarkEntersAnOpenSession(t *testing.T) {
	const sessions = "SELECT SECOND(window_start) AS s, SECOND(window_end) AS e, COUNT(*) AS n " +
		"FROM SESSION(TABLE a, DESCRIPTOR(ts), INTERVAL '10' SECOND) "

	// 22 moves the start. 11 does not reach that start, and 12 does.
	seconds := []int{30, 40, 35, 22, 11, 12}
	want := []string{`{"s":12,"e":50,"n":5}` + "\n"}
	for _, group := range []string{"window_start, window_end", "SECOND(window_start), SECOND(window_end)"} {
		if got := askDisordered(t, sessions+"GROUP BY "+group, seconds, []int{0}); !slices.Equal(got, want) {
			t.Errorf("by %s: got %v, want %v", group, got, want)
		}
	}
}

// The file has the timer of a record that came behind the watermark.
func TestAStoredRecordFromBehindTheWatermarkLeavesItsJoin(t *testing.T) {
	job := startRetimed(t, `{version: 1, job: j,
	  sources: {in: {topic: in, format: json, time: {from: timestamp, disorder: 0s},
	    on_late: dead_letter, late_topic: late}},
	  operators: {pairs: {from: in, key: at, join: {with: in, key: at, type: left, between: [1s, 10s]}}},
	  sinks: {out: {from: pairs, topic: out}}}`, 1)
	for _, at := range []int64{5000, 3000, 6000} {
		sendRetimed(t, job, 0, at, at)
	}

	must(t, job.Restore(storedCheckpoint(t, "testdata/delayed-join-1.json", job), job.Options()))
	earlier := len(job.Output("late"))
	sendRetimed(t, job, 0, 14_000, 0)
	late, results := job.Output("late")[earlier:], job.Output("out")
	if len(late) != 1 || string(late[0].Value) != `{"at":3000}` || len(results) > 0 {
		t.Errorf("got the late records %v and the results %v, want only the late record of 3000", late, results)
	}
}

const joinOfWindows = `SELECT x.id AS l, y.id AS r FROM TUMBLE(a, ts, INTERVAL '1' MINUTE) x
	LEFT JOIN TUMBLE(b, ts, INTERVAL '1' MINUTE) y ON x.window_start = y.window_start AND x.window_end = y.window_end`

// With the further bound, the right row leaves before its window closes.
func TestAWindowJoinReportsARowThatMayHaveMissedAMatch(t *testing.T) {
	files := map[string]string{
		"a": `{"id":1,"ts":"2026-04-07 09:00:30"}` + "\n" + `{"id":2,"ts":"2026-04-07 09:00:10"}`,
		"b": `{"id":3,"ts":"2026-04-07 09:00:20"}`,
	}
	for _, bound := range []string{"", " AND x.ts <= y.ts"} {
		got := ask(t, disorderedTables+joinOfWindows+bound, files, query.Options{Final: true, JSON: true})
		if strings.Contains(got, `{"l":2,"r":3}`) == strings.Contains(got, "missed a match") {
			t.Errorf("with %q: got %s, want either the pair or a warning", bound, got)
		}
	}
}

// The releases have stored window joins without final_at.
func TestTheEndOfAWindowChangesNoStoredPlanOfAJoin(t *testing.T) {
	const text = `SELECT x.amount, y.amount FROM TUMBLE(payments, ts, INTERVAL '1' MINUTE) x
		LEFT JOIN TUMBLE(payments, ts, INTERVAL '1' MINUTE) y ON x.window_end = y.window_end`

	for _, setting := range []string{"", prunesState} {
		now := ask(t, setting+bankScript(text)+"; EXPLAIN", nil, query.Options{Warn: quiet})
		before := regexp.MustCompile(` +final_at: .*\n`).ReplaceAllString(now, "")

		got, want := load(t, "job.yaml", now).Graph.Blueprint().Text(), load(t, "job.yaml", before).Graph.Blueprint().Text()
		if got != want || now == before {
			t.Errorf("%s\ngot  %s\nwant %s", now, got, want)
		}
	}
}

func TestALatePairFollowsThePolicyOfItsDelayedRecord(t *testing.T) {
	const pipeline = `{version: 1, job: j,
	  sources: {
	    a: {topic: a, format: json, time: {from: timestamp, disorder: 0s, idle: never}, on_late: dead_letter, late_topic: late},
	    b: {topic: b, format: json, time: {from: timestamp, disorder: 0s, idle: never}, on_late: fail}},
	  operators: {
	    pairs: {from: a, key: at, order: arrival, join: {with: b, key: at, between: [-10s, 10s]}},
	    counts: {from: pairs, key: key, window: {size: 1s}, aggregate: {n: count()}}},
	  sinks: {out: {from: counts, topic: out}}}`

	for _, topics := range [][]string{{"a", "b"}, {"b", "a"}} {
		job := startRetimed(t, pipeline, 1)
		for _, topic := range topics {
			for _, at := range map[string][]int64{"a": {5000, 3000}, "b": {3000}}[topic] {
				_, err := job.Append(topic, record.Record{Timestamp: at, Value: fmt.Appendf(nil, `{"at":%d}`, at)})
				must(t, err)
				must(t, job.Commit(t.Context()))
			}
		}

		must(t, job.Finish(t.Context()))
		if got := job.Output("late"); len(got) != 1 {
			t.Errorf("in the order %v: got %v, want one late pair", topics, got)
		}
	}
}
