package sql

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
)

const (
	windowViews = `
CREATE VIEW assigned AS SELECT k, n, window_end AS w FROM TUMBLE(events, ts, INTERVAL '2' SECOND);
CREATE VIEW sums AS SELECT k, w, SUM(n) AS n FROM assigned GROUP BY k, w;
CREATE VIEW counts AS SELECT k, COUNT(*) AS n, window_start AS s, window_end AS w
FROM HOP(events, ts, INTERVAL '2' SECOND, INTERVAL '10' SECOND) GROUP BY k, window_start, window_end;
CREATE VIEW most AS SELECT MAX(n) AS n, s, w FROM counts GROUP BY s, w;
`
	// hotItems has the shape of Nexmark's q5.
	hotItems = "SELECT c.k, c.w, c.n FROM counts c JOIN most m ON c.s = m.s AND c.w = m.w AND c.n >= m.n"
)

func windowScript(settings, selected string) string {
	return settings + windowTables() + windowViews +
		"INSERT INTO result SELECT k, toMillis(w), CAST(n AS STRING) FROM (" + selected + ") q;"
}

// validation returns the error or the warnings of a file.
func validation(name, text string) string {
	loaded, err := config.Parse(name, []byte(text), nil)
	if err != nil {
		return err.Error()
	}
	return fmt.Sprint(loaded.Warnings)
}

// loadBounded is load for a script that must have no warning about its state.
func loadBounded(t *testing.T, script string) offline.Options {
	t.Helper()
	loaded, err := config.Parse("job.sql", []byte(script), nil)
	must(t, err)
	if said := fmt.Sprint(loaded.Warnings); strings.Contains(said, "keeps") {
		t.Error(said)
	}
	return offline.Options{Graph: loaded.Graph}
}

// finishLives gives a job its last events one by one, and returns its results.
func finishLives(t *testing.T, job *offline.Job, events []lifeEvent) map[string]string {
	for _, e := range events {
		e.appendTo(t, job, 1)
		must(t, job.Settle(t.Context()))
	}
	must(t, job.Finish(t.Context()))

	rows := lifeResult(job)
	if len(rows) == 0 {
		t.Fatal("the job has no results")
	}
	return rows
}

func resultsWithAllState(t *testing.T, settings, selected string, events []lifeEvent) map[string]string {
	return finishLives(t, startLives(t, load(t, "job.sql", windowScript(settings+keepForever, selected))), events)
}

// Without a TTL, each step whose key has a window bound keeps only its open windows.
func TestWindowsBoundTheStateOfRandomQueries(t *testing.T) {
	for seed := range testrun.Seeds(t, 6) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			c := &windowComposer{composer: composer{Rand: rand.New(rand.NewPCG(seed, 5))}}
			c.events, c.size = windowEvents(c.Rand, 300, 0.15), windowSlide*(1+c.IntN(2))
			c.write(askForFinalWindows + windowTables())
			if seed%3 == 2 {
				c.write("SET 'weir.order' = 'time';\n")
			}

			want := c.insert(c.table(1 + c.IntN(3)))
			t.Log(c.text())
			requireSameRows(t, runLives(t, c.Rand, loadBounded(t, c.text()), c.events), want)
		})
	}
}

func TestWindowsBoundTheStateOfFurtherQueries(t *testing.T) {
	testrun.Slow(t)
	for selected, settings := range map[string]string{
		hotItems: "",
		"SELECT k, w, n FROM counts c WHERE n = (SELECT MAX(n) FROM counts o WHERE o.w = c.w)":            "",
		"SELECT k, w, n FROM counts WHERE (w, k) IN (SELECT w, k + 1 FROM counts WHERE n > 7)":            "",
		"SELECT k, w, n FROM sums QUALIFY ROW_NUMBER() OVER (PARTITION BY w ORDER BY n, k) <= 2":          askForFinalWindows,
		"SELECT COALESCE(k, -1) AS k, w, SUM(n) AS n FROM sums s GROUP BY w, ROLLUP (s.k)":                askForFinalWindows,
		"SELECT k, w, 1 AS n FROM (SELECT k, w FROM assigned EXCEPT SELECT k + 1, w FROM assigned)":       askForFinalWindows,
		"SELECT a.k, a.w, a.n + b.n AS n FROM sums a LEFT JOIN sums b ON a.w = b.w AND MOD(a.n, 6) = b.k": askForFinalWindows,

		"SELECT COALESCE(a.k, b.k) AS k, COALESCE(a.w, b.w) AS w, a.n + b.n AS n " +
			"FROM sums a FULL JOIN sums b ON a.w = b.w AND a.k = b.k AND a.n > 5": askForFinalWindows,
		"SELECT k, window_start AS w, SUM(n) AS n FROM TUMBLE(events, ts, INTERVAL '2' SECOND) " +
			"GROUP BY k, window_start": askForFinalWindows,
	} {
		t.Run(selected, func(t *testing.T) {
			random := rand.New(rand.NewPCG(1, 0))
			events := windowEvents(random, 180, 0)
			got := runLives(t, random, loadBounded(t, windowScript(settings, selected)), events)
			requireSameRows(t, got, resultsWithAllState(t, "", selected, events))
		})
	}
}

// Local bounds are before or after the instants at which their windows close.
func TestLocalWindowsBecomeFinalAtTheirInstants(t *testing.T) {
	testrun.Slow(t)
	const selected = "SELECT a.k, a.w, SUM(a.n * b.n) AS n FROM assigned a JOIN sums b ON a.w = b.w GROUP BY a.k, a.w"
	random := rand.New(rand.NewPCG(2, 0))
	events := windowEvents(random, 180, 0)

	for _, zone := range []string{"Europe/Berlin", "America/New_York"} {
		script := "SET 'table.local-time-zone' = '" + zone + "';" +
			strings.Replace(windowScript("", selected), "ts TIMESTAMP(3)", "ts TIMESTAMP_LTZ(3)", 1)
		want := finishLives(t, startLives(t, load(t, "job.sql", keepForever+script)), events)
		requireSameRows(t, runLives(t, random, loadBounded(t, askForFinalWindows+script), events), want)
	}
}

func TestRowsThatAJoinByKeyNeedsLaterDoNotBecomeFinal(t *testing.T) {
	events := windowEvents(rand.New(rand.NewPCG(3, 0)), 80, 0)
	for _, selected := range []string{
		"SELECT a.k, a.w, b.n FROM sums a JOIN (SELECT k, SUM(n) AS n FROM events GROUP BY k) b ON a.k = b.k",
		"SELECT a.k, a.w, b.n FROM sums a LEFT JOIN sums b ON a.k = b.k AND a.w - INTERVAL '4' SECOND = b.w",
	} {
		job := startLives(t, load(t, "job.sql", windowScript(askForFinalWindows, selected)))
		requireSameRows(t, finishLives(t, job, events), resultsWithAllState(t, "", selected, events))
	}
}

// A key that leads a later window for a moment must keep the row of the window that it has won.
func TestASinkWithoutTheWindowInItsKeyLosesNoRow(t *testing.T) {
	for _, part := range []string{"0", "HOUR(w)", "toMillis(w) / 3600000"} {
		t.Run(part, func(t *testing.T) {
			script, events := winnersBy(part), windowEvents(rand.New(rand.NewPCG(5, 0)), 240, 0)

			want := finishLives(t, startLives(t, load(t, "job.sql", keepForever+script)), events)
			requireSameRows(t, finishLives(t, startLives(t, load(t, "job.sql", script)), events), want)

			said := validation("job.sql", script)
			if !strings.Contains(said, "forever") || strings.Contains(said, "weir.final_windows") {
				t.Errorf("%s, want a warning that does not recommend the setting", said)
			}
		})
	}
}

func TestFinalWindowsThatMayShareTheKeyOfASinkGetAWarning(t *testing.T) {
	for part, shared := range map[string]bool{"0": true, "HOUR(w)": true, "toMillis(w)": false} {
		said := validation("job.sql", askForFinalWindows+winnersBy(part))
		if strings.Contains(said, "several windows may share") != shared {
			t.Errorf("%s: shared is %t, got %s", part, shared, said)
		}
	}
}

// winnersBy returns a script that writes the leader of each window under a key of k and part.
func winnersBy(part string) string {
	return windowTables() + windowViews + "INSERT INTO result SELECT k, " + part + `, 'won'
FROM (SELECT k, w FROM (SELECT c.* FROM counts c JOIN most m ON c.w = m.w) q
  QUALIFY ROW_NUMBER() OVER (PARTITION BY w ORDER BY n DESC, k) = 1) winners;`
}

func TestAJobCanFollowTheWarningAboutAJoinThatKeepsItsRows(t *testing.T) {
	script := windowScript("", "SELECT a.k, a.w, a.n FROM assigned a JOIN most m ON a.w = m.w")
	job := startLives(t, load(t, "job.sql", script))
	commitLives(t, job, windowEvents(rand.New(rand.NewPCG(6, 0)), 20, 0)...)

	must(t, job.Restart(load(t, "job.sql", keepForever+script)))
}

// The setting arrives in the middle of a window.
func TestARunningJobGainsFinalWindows(t *testing.T) {
	events := windowEvents(rand.New(rand.NewPCG(4, 0)), 80, 0)
	for _, selected := range []string{
		hotItems,
		"SELECT 0 AS k, w, COUNT(DISTINCT n) + 100 * COUNT(DISTINCT k) AS n FROM assigned GROUP BY w",
		"SELECT 0 AS k, w, MAX(n) AS n FROM sums GROUP BY w",
		"SELECT a.k, a.w, b.n FROM sums a JOIN sums b ON a.w = b.w AND a.k + 1 = b.k",
		"SELECT k, w, n FROM sums QUALIFY ROW_NUMBER() OVER (PARTITION BY w ORDER BY n, k) <= 2",
	} {
		t.Run(selected, func(t *testing.T) {
			before := load(t, "job.sql", windowScript(keepForever, selected))
			job := startLives(t, before)
			commitLives(t, job, events[:36]...)

			must(t, job.Restart(loadBounded(t, windowScript(askForFinalWindows, selected))))
			requireSameRows(t, finishLives(t, job, events[36:]), resultsWithAllState(t, "", selected, events))
			if err := job.Restart(before); err == nil {
				t.Error("the job has continued without its final rows")
			}
		})
	}
}

// Release 23b9540 runs these scripts, and must be able to take their state back.
func TestAScriptThatIsValidWithoutFinalWindowsGetsNone(t *testing.T) {
	for _, script := range []string{
		windowScript(keepForever, hotItems), windowScript("", "SELECT 0 AS k, w, n FROM most"),
		windowScript("", "SELECT * FROM sums"),
	} {
		job := startLives(t, load(t, "job.sql", script))
		if plan := fmt.Sprint(job.Plan().Describe()); strings.Contains(plan, "final") {
			t.Error(plan)
		}
	}
}

func TestValidationOfFinalWindows(t *testing.T) {
	for _, selected := range []string{
		"SELECT * FROM sums", "SELECT a.k, a.w, a.n FROM assigned a JOIN most m ON a.w = m.w",
	} {
		if said := validation("job.sql", windowScript("", selected)); !strings.Contains(said, "weir.final_windows") {
			t.Errorf("%s: %s, want the setting", selected, said)
		}
	}

	const counts = "aggregate: {n: count()}, table: true, "
	for operator, want := range map[string]string{
		counts + "from: plain, final_at: w":                                     "needs an input with event time",
		counts + "from: rows, final_at: w":                                      "stay until they are deleted",
		counts + "from: timed, final_at: w, ttl: 1h":                            "remove one of the two",
		counts + "from: timed, final_at: w, window: {size: 1h}":                 "remove final_at",
		counts + "from: timed, final_at: string(w)":                             "expected an integer",
		counts + "from: timed, final_at: 'w +'":                                 "final_at",
		"from: timed, aggregate: {n: count()}, final_at: w":                     "only the rows of a table",
		"from: timed, top: {n: 1, by: [n], until: w}, final_at: w":              "remove final_at",
		"from: timed, join: {with: timed, key: w, ttl: 1h}, final_at: left.end": "join.ttl: forever",
	} {
		said := validation("job.yaml", `{version: 1, job: j, sources: {
  plain: {topic: a, format: json}, rows: {topic: b, format: json, table: true},
  timed: {topic: c, format: json, time: {disorder: 1s}, on_late: drop}},
operators: {a: {key: w, `+operator+`}}, sinks: {out: {from: a, topic: out}}}`)
		if !strings.Contains(said, want) {
			t.Errorf("%s: %s, want %q", operator, said, want)
		}
	}
}

// Each operator rejects the record without a time, and the one for a key that is final.
func TestFinalAtReportsLateAndInvalidRecords(t *testing.T) {
	for _, operator := range []string{
		"aggregate: {n: count()}, table: true, final_at: w",
		"top: {n: 5, by: [ts]}, table: true, final_at: w",
		`join: {with: other, key: k, type: left, ttl: forever}, order: arrival, final_at: "left.w ?? right.w"`,
	} {
		job := startLives(t, load(t, "job.yaml", `{version: 1, job: j, sources: {
  other: {topic: other, format: json, time: {disorder: 0s}, on_late: fail},
  events: {topic: events, format: json, time: {from: ts, disorder: 0s},
    on_error: dead_letter, dead_letter: invalid, on_late: dead_letter, late_topic: late}},
operators: {a: {from: events, key: k, `+operator+`}}, sinks: {result: {from: a, topic: result}}}`))

		for _, value := range []string{
			`{"k":1,"w":1700000000010,"ts":1700000000009}`, `{"k":2,"w":1700000000020,"ts":1700000000010}`,
			`{"k":1,"w":1700000000010,"ts":1700000000008}`, `{"k":3,"ts":1700000000011}`,
		} {
			_, err := job.Append("events", record.Record{Value: []byte(value), Timestamp: lifeStart})
			must(t, err)
		}
		must(t, job.Finish(t.Context()))

		for topic, want := range map[string]int{"result": 2, "late": 1, "invalid": 1} {
			if got := len(job.Output(topic)); got != want {
				t.Errorf("%s: %s has %d records, want %d", operator, topic, got, want)
			}
		}
	}
}
