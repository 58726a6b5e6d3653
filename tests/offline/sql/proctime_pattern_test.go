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
	"github.com/weirstream/weir/record"
)

const arrivalTables = `SET pipeline.name=j;
CREATE TABLE a (k INT, n INT, pt AS PROCTIME()) WITH ('connector' = 'kafka', 'topic' = 'a', 'format' = 'json');
CREATE TABLE b (k INT, n BIGINT) WITH ('connector' = 'kafka', 'topic' = 'b', 'format' = 'json');
INSERT INTO b `

const risesOnArrival = `a MATCH_RECOGNIZE (PARTITION BY k ORDER BY pt MEASURES B.n AS n, MATCH_PROCTIME() AS pt
  AFTER MATCH SKIP TO NEXT ROW PATTERN (A B) WITHIN INTERVAL '1' HOUR DEFINE B AS B.n > A.n)`

func startOnArrival(t *testing.T, text string) *offline.Job {
	o := load(t, "job.sql", arrivalTables+text)
	o.Start, o.Subtasks, o.Random = time.Unix(1e6, 0), 2, rand.New(rand.NewPCG(1, 1))
	job, err := offline.Start(o)
	must(t, err)
	t.Cleanup(job.Close)
	return job
}

func keyAndNumber(k, n int) string { return fmt.Sprintf(`{"k":%d,"n":%d}`, k, n) }

func wantCommitted(t *testing.T, job *offline.Job, topic string, want ...string) {
	t.Helper()
	var got []string
	for _, r := range job.Output(topic) {
		got = append(got, string(r.Value))
	}

	slices.Sort(got)
	if !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		t.Fatalf("%s has %s, want %s", topic, got, want)
	}
}

func TestAPatternOnProcTimeFollowsArrivalAndDoesNotWait(t *testing.T) {
	job, random := startOnArrival(t, "SELECT k, n FROM "+risesOnArrival), rand.New(rand.NewPCG(1, 0))

	var want []string
	var hour int64
	last := map[int]int{}
	for range 120 {
		if random.IntN(20) == 0 { // all partial matches run out of time
			hour += 2
			clear(last)
		}

		k, n := random.IntN(3), random.IntN(100)
		if before, ok := last[k]; ok && n > before {
			want = append(want, keyAndNumber(k, n))
		}
		last[k] = n

		at := hour*3_600_000 + random.Int64N(600_000)
		_, err := job.Append("a", record.Record{Timestamp: at, Value: []byte(keyAndNumber(k, n))})
		must(t, err)
		if random.IntN(10) == 0 {
			must(t, job.Step(t.Context(), 3))
			must(t, job.Restart(job.Options()))
		}
		must(t, job.Commit(t.Context()))
		wantCommitted(t, job, "b", want...)
	}
}

func TestTheProcTimeOfAResultFeedsAWindow(t *testing.T) {
	const minutes = `(SELECT k, MAX(n) AS n, TUMBLE_PROCTIME(pt, INTERVAL '1' MINUTE) AS pt
		FROM a GROUP BY k, TUMBLE(pt, INTERVAL '1' MINUTE))`
	for from, firstHour := range map[string]int{minutes: 4 + 8, risesOnArrival: 2 + 4 + 8} {
		job := startOnArrival(t, "SELECT k, SUM(n) FROM "+from+" GROUP BY k, TUMBLE(pt, INTERVAL '1' HOUR)")
		for i, second := range []int64{1, 2, 3, 3599, 3600} {
			_, err := job.Append("a", record.Record{Timestamp: second * 1000, Value: []byte(keyAndNumber(0, 1<<i))})
			must(t, err)
		}

		must(t, job.Finish(t.Context()))
		wantCommitted(t, job, "b", keyAndNumber(0, firstHour), keyAndNumber(0, 16))
	}
}

func TestTheSignOfAnIntervalMayPrecedeItsQuotes(t *testing.T) {
	got := ask(t, `CREATE TABLE t (ts TIMESTAMP(3), WATERMARK FOR ts AS ts - INTERVAL - '5' SECONDS);
		SELECT SECOND(ts + INTERVAL -'1' SECOND) AS a, SECOND(ts + INTERVAL -'-2' SECOND + INTERVAL +'3' SECOND) AS b
		FROM t ORDER BY ts`, map[string]string{"t": `{"ts":10000} {"ts":11000}`}, query.Options{JSON: true})

	for _, want := range []string{"ahead of its rows", `{"a":9,"b":15}`, `{"a":10,"b":16}`} {
		if !strings.Contains(got, want) {
			t.Errorf("%s lacks %s", got, want)
		}
	}
}

func TestARowThatChangesIsTakenBackWithItsClock(t *testing.T) {
	const view = "CREATE VIEW v AS SELECT k, COUNT(*) AS n, CURRENT_TIMESTAMP AS changed FROM t GROUP BY k;"
	files := map[string]string{"t": strings.Repeat(`{"k":1} {"k":2} `, 500)}

	got := ask(t, view+"SELECT k, SUM(n) AS n FROM v GROUP BY k, changed ORDER BY k", files,
		query.Options{Final: true, JSON: true})
	if want := keyAndNumber(1, 500) + "\n" + keyAndNumber(2, 500) + "\n"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}

	// Released versions run this job, whose rows are never taken back.
	got = ask(t, "SET table.exec.state.ttl=1h;"+view+"EXPLAIN SELECT * FROM v", files, query.Options{})
	if !strings.Contains(got, "v-select:") || strings.Contains(got, "map_once") {
		t.Errorf("got %s", got)
	}
}

func TestATableMayNameItsFormatTwice(t *testing.T) {
	for _, prefix := range []string{"", "value."} {
		got := ask(t, "CREATE TABLE t (n INT) WITH ('connector' = 'kafka', 'topic' = 't', 'format' = 'json', "+
			"'value.format' = 'json', '"+prefix+"json.ignore-parse-errors' = 'true'); SELECT * FROM t",
			map[string]string{"t": `{"n":"x"}`}, query.Options{JSON: true, Warn: quiet})
		if !strings.Contains(got, `{"n":null}`) {
			t.Errorf("with the prefix %q: %s", prefix, got)
		}
	}
}
