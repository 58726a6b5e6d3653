package sql

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/app/query"
	"github.com/weirstream/weir/internal/contracts/cutoff"
	"github.com/weirstream/weir/internal/formats/zone"
	"github.com/weirstream/weir/record"
)

// Each query groups the rows of a local hour or day. Its results are then grouped again.
func TestGroupsCloseByLocalBounds(t *testing.T) {
	berlin, err := zone.Load("Europe/Berlin")
	must(t, err)

	const (
		tumble = "(SELECT * FROM TUMBLE(b, ts, INTERVAL '1' UNIT))"
		full   = "(SELECT 0 AS k, COALESCE(l.n, r.n) AS n, COALESCE(l.window_start, r.window_start) AS window_start " +
			"FROM " + tumble + " l FULL JOIN " + tumble + " r ON l.window_time = r.window_time AND l.n = r.n)"
	)
	var inputs []timedInput
	for _, day := range []time.Time{
		time.Date(2026, 3, 28, 21, 0, 0, 0, time.UTC), time.Date(2026, 10, 24, 21, 0, 0, 0, time.UTC),
	} {
		for i := range 56 {
			at := int(day.UnixMilli()) + i/2*60*minute - 1 + i%2
			inputs = append(inputs, timedInput{"b", 0, timedRow{n: len(inputs), ts: at}})
		}
	}
	last := timedInput{"b", 0, timedRow{ts: inputs[len(inputs)-1].row.ts + 9*24*60*minute}}

	for unit, layout := range map[string]string{"HOUR": "01-02 15", "DAY": "01-02"} {
		sums := map[string]int{}
		for _, in := range inputs {
			sums[time.UnixMilli(int64(in.row.ts)).In(berlin).Format(layout)] += in.row.n
		}
		var want []timedRow
		for _, sum := range sums {
			want = append(want, timedRow{n: sum})
		}
		slices.SortFunc(want, compareTimed)

		for _, groups := range []string{
			"window_start AS w FROM " + tumble + " GROUP BY window_start, window_end",
			"window_end AS w FROM TUMBLE(b, ts, INTERVAL '1' UNIT) GROUP BY window_end",
			"window_start AS w FROM " + tumble + " GROUP BY window_start, ROLLUP (k) HAVING k IS NULL",
			"window_start AS w FROM " + full + " GROUP BY window_start",
		} {
			script := fmt.Sprintf(timedTables, "Europe/Berlin", "TIMESTAMP_LTZ(3)") +
				"INSERT INTO results (n) SELECT MAX(n) FROM (SELECT SUM(n) AS n, " + groups + ") GROUP BY w"
			o := load(t, "job.sql", strings.ReplaceAll(script, "UNIT", unit))

			got := runTimed(t, o.Graph, append(slices.Clone(inputs), last), rand.New(rand.NewPCG(1, 0)))
			if !slices.Equal(got, want) {
				t.Errorf("%s by %s gives\n%v, want\n%v", groups, unit, got, want)
			}
		}
	}
}

// Running jobs have the state of the first form, also beside a statement that needs the second.
func TestAStepKeepsTheFormInWhichItIsValid(t *testing.T) {
	const (
		paid = "(SELECT a.k, a.ts FROM a JOIN b ON b.ts BETWEEN a.ts AND a.ts + INTERVAL '1' HOUR)"
		both = "(SELECT * FROM " + paid + " UNION ALL SELECT k, ts FROM b)"
	)
	for _, c := range []struct{ view, first, second string }{
		{"SELECT k FROM (SELECT * FROM TUMBLE(a, ts, INTERVAL '1' HOUR)) GROUP BY k, window_end", "table:", "window:"},
		{"SELECT k FROM " + paid + " QUALIFY ROW_NUMBER() OVER (ORDER BY ts) = 1", "top:", "deduplicate:"},
		{"SELECT u.k FROM " + both + " u LEFT JOIN a ON a.ts = u.ts", "ttl:", "between: [-1h, 0ms]"},
	} {
		script := fmt.Sprintf(timedTables, "UTC", "TIMESTAMP(3)") + "CREATE VIEW v AS " + c.view + ";"
		explain := func(statements string) string { return ask(t, script+statements, nil, query.Options{Warn: quiet}) }

		changes := explain("INSERT INTO results (k) SELECT k FROM v; EXPLAIN SELECT k FROM v")
		if !strings.Contains(changes, c.first) || strings.Contains(changes, c.second) {
			t.Errorf("want %s and no %s in\n%s", c.first, c.second, changes)
		}

		stream := explain("EXPLAIN INSERT INTO results (k) SELECT k FROM v")
		if !strings.Contains(stream, c.second) || !strings.Contains(stream, "v-final-") {
			t.Errorf("want %s and v-final in\n%s", c.second, stream)
		}
		load(t, "job.yaml", stream)
	}
}

const retimedCounts = `version: 1
job: times
sources:
  in: {topic: in, format: json, time: {disorder: 0s}, on_late: dead_letter, late_topic: late,
    on_error: dead_letter, dead_letter: errors}
operators:
  moved: {from: in, retime: {from: at, earlier: 5s, later: 1s}}
  counts: {from: moved, key: '"all"', window: {size: 10s}, aggregate: {n: count()}}
  plain: {from: counts, map: {n: n}}
sinks: {out: {from: plain, topic: out}}`

func TestRetimeWaitsByItsDistanceAndReportsTheRest(t *testing.T) {
	o := load(t, "job.yaml", retimedCounts)
	o.Start = versionsClock
	job, err := offline.Start(o)
	must(t, err)

	for _, step := range []struct {
		timestamp int64
		value     []byte
		// written counts the results, the late records and the errors so far.
		written [3]int
	}{
		{8_000, []byte(`{"at":9000}`), [3]int{0, 0, 0}},
		{8_000, []byte(`{"at":9001}`), [3]int{0, 0, 1}},
		{8_000, []byte(`{}`), [3]int{0, 0, 2}},
		{8_000, nil, [3]int{0, 0, 2}},
		{14_999, []byte(`{"at":9999}`), [3]int{0, 0, 2}},
		{14_999, []byte(`{"at":"1970-01-01T00:00:01Z"}`), [3]int{0, 0, 2}},
		{15_000, []byte(`{"at":9999}`), [3]int{1, 1, 2}},
		{10_000, []byte(`{"at":9999}`), [3]int{1, 2, 2}},
	} {
		_, err := job.Append("in", record.Record{Value: step.value, Timestamp: step.timestamp})
		must(t, err)
		must(t, job.Commit(t.Context()))
		must(t, job.Restart(o))

		got := [3]int{len(job.Output("out")), len(job.Output("late")), len(job.Output("errors"))}
		if got != step.written {
			t.Fatalf("after %s at %d: %v, want %v", step.value, step.timestamp, got, step.written)
		}
	}
	wantCompacted(t, job, "out", map[string]string{"all": `{"n":3}`})
}

func TestAnEditOfRetimeReopensNoWindow(t *testing.T) {
	for _, edit := range []struct {
		from, to string
		refused  bool
	}{
		{"earlier: 5s", "earlier: 6s", true},
		{"from: at", "from: other", true},
		{"retime: {from: at, earlier: 5s, later: 1s}", `filter: "true"`, true},
		{"earlier: 5s, later: 1s", "earlier: 5000ms, later: 1h", false},
		{"moved", "renamed", false},
	} {
		job, err := offline.Start(load(t, "job.yaml", retimedCounts))
		must(t, err)
		must(t, job.Commit(t.Context()))

		err = job.Restart(load(t, "job.yaml", strings.ReplaceAll(retimedCounts, edit.from, edit.to)))
		if (err != nil) != edit.refused {
			t.Errorf("%s: %v", edit.to, err)
		}
	}
}

func TestIncompleteWindowsBehindRetime(t *testing.T) {
	ofSource := func(string) cutoff.Cutoff { return cutoff.Cutoff{Skipped: 100, Missed: 200, Beyond: 60_000} }
	got := load(t, "job.yaml", retimedCounts).Graph.Cutoffs(nil, ofSource)["counts"]
	if want := (cutoff.Cutoff{Skipped: 1100, Missed: 1200, Beyond: 55_000}); *got != want {
		t.Errorf("got %v, want %v", *got, want)
	}
}
