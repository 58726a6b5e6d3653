package sql

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
)

// wantAppended runs a query over dialectInput with crashes, and compares it with a plain computation.
func wantAppended(t *testing.T, text string, reference func(a, b []dialectRow) []dialectRow) {
	c := dialectCase{zone: "UTC", timeType: "TIMESTAMP(3)", ttl: "0", query: text}
	graph := load(t, "job.sql", c.onKafka(intoResults)).Graph

	eachSeed(t, 5, func(t *testing.T, random *rand.Rand) {
		input, tables := dialectInput(random.Uint64()), map[string][]dialectRow{}
		for _, r := range input {
			tables[r.table] = append(tables[r.table], r)
		}

		var want []string
		for _, r := range reference(tables["a"], tables["b"]) {
			want = append(want, c.value(r))
		}
		slices.Sort(want)

		if got := c.run(t, graph, input, random); !slices.Equal(got, want) {
			t.Errorf("%s\ngot  %v\nwant %v", text, got, want)
		}
	})
}

func TestEachRowGetsItsSession(t *testing.T) {
	const gap = 6 * time.Minute
	const text = "SELECT k, n + 10 * TIMESTAMPDIFF(MINUTE, window_start, ts), window_end " +
		"FROM SESSION(TABLE a PARTITION BY k, DESCRIPTOR(ts), INTERVAL '6' MINUTE)"

	wantAppended(t, text, func(a, _ []dialectRow) (results []dialectRow) {
		for i, r := range a {
			first, last := r.at, r.at
			for _, other := range slices.Backward(a[:i]) {
				if other.k == r.k && first.Sub(other.at) <= gap {
					first = other.at
				}
			}
			for _, other := range a[i:] {
				if other.k == r.k && other.at.Sub(last) <= gap {
					last = other.at
				}
			}
			results = append(results, dialectRow{k: r.k, n: r.n + 10*int(r.at.Sub(first).Minutes()), at: last.Add(gap)})
		}
		return results
	})
}

// The window after EXISTS needs a stream with event time.
func TestExistsWithTimeBoundsGivesAStream(t *testing.T) {
	const text = `WITH v AS (SELECT * FROM a WHERE %s (SELECT * FROM b WHERE b.k = a.k AND b.n + 3 > a.n
		AND b.ts BETWEEN a.ts + INTERVAL '%d' MINUTE AND a.ts + INTERVAL '%d' MINUTE))
		SELECT k, SUM(n), window_start FROM TUMBLE(v, ts, INTERVAL '1' MINUTE) GROUP BY k, window_start, window_end`

	for _, operator := range []string{"EXISTS", "NOT EXISTS"} {
		for _, bounds := range [][2]int{{-10, 20}, {3, 25}, {-25, -3}} {
			wantAppended(t, fmt.Sprintf(text, operator, bounds[0], bounds[1]), func(a, b []dialectRow) []dialectRow {
				return slices.DeleteFunc(a, func(x dialectRow) bool {
					return (operator == "EXISTS") != slices.ContainsFunc(b, func(y dialectRow) bool {
						after := int(y.at.Sub(x.at).Minutes())
						return x.k == y.k && y.n+3 > x.n && bounds[0] <= after && after <= bounds[1]
					})
				})
			})
		}
	}
}

// The window gives a its event time, which the rows after IN lack.
func TestUnionOfStreamsWithAndWithoutEventTime(t *testing.T) {
	const text = `SELECT k, SUM(n), window_start FROM TUMBLE(a, ts, INTERVAL '1' MINUTE)
		GROUP BY k, window_start, window_end UNION ALL SELECT * FROM b WHERE k IN (SELECT k FROM b c)`
	wantAppended(t, text, func(a, b []dialectRow) []dialectRow { return slices.Concat(a, b) })
}

const sessionsPipeline = `{version: 1, job: j,
  sources: {in: {topic: in, format: json, time: {from: timestamp, disorder: 0s}, on_late: fail}},
  operators: {rows: {from: in, map: {at: at}}, visits: {from: rows, key: '"all"', sessions: {gap: 10s}}},
  sinks: {out: {from: visits, topic: out}}}`

func appendVisit(t *testing.T, job *offline.Job, at int64) {
	_, err := job.Append("in", record.Record{Timestamp: at, Value: fmt.Appendf(nil, `{"at":%d}`, at)})
	must(t, err)
}

func wantVisits(t *testing.T, job *offline.Job, rows int) {
	t.Helper()
	got := job.Output("out")
	if len(got) != rows {
		t.Fatalf("got %d rows, want %d", len(got), rows)
	}

	for i, r := range got {
		want := fmt.Sprintf(`"at":%d,"window_start":1,"window_end":%d}`, i+1, rows+10_000)
		if !strings.HasSuffix(string(r.Value), want) {
			t.Fatalf("got %s, want %s", r.Value, want)
		}
	}
}

func TestAStoredSessionContinues(t *testing.T) {
	for _, columns := range []string{"at: at", "added: at, at: at"} {
		job := startRetimed(t, sessionsPipeline, 1)
		for at := range int64(3) {
			sendRetimed(t, job, 0, at+1, at+1)
		}

		o := job.Options()
		o.AcceptNulls = true
		o.Graph = load(t, "job.yaml", strings.Replace(sessionsPipeline, "at: at", columns, 1)).Graph
		must(t, job.Restore(storedCheckpoint(t, "testdata/sessions-1.json", job), o))
		sendRetimed(t, job, 0, 4, 4)
		sendRetimed(t, job, 0, 20_000, 0)
		wantVisits(t, job, 4)
	}
}

func TestALongSessionLeavesWholeAcrossCrashes(t *testing.T) {
	const rows = 3000
	eachSeed(t, 2, func(t *testing.T, random *rand.Rand) {
		o := load(t, "job.yaml", sessionsPipeline)
		o.Start, o.Random, o.Unaligned = versionsClock, random, true
		job, err := offline.Start(o)
		must(t, err)

		for at := range int64(rows) {
			appendVisit(t, job, at+1)
		}
		must(t, job.Commit(t.Context()))

		appendVisit(t, job, 60_000)
		for range 60 {
			disturb(t, job, random)
		}
		must(t, job.Commit(t.Context()))

		wantVisits(t, job, rows)
		if entries := countEntries(job); len(entries) > 0 {
			t.Errorf("the session has left %v", entries)
		}
	})
}

func TestSessionsReportWhatTheyCannotTake(t *testing.T) {
	for want, times := range map[string][]int64{"sessions.max_rows": {1, 2, 3, 4}, "late": {50_000, 1, 90_000}} {
		job := startRetimed(t, strings.Replace(sessionsPipeline, "gap: 10s", "gap: 10s, max_rows: 2", 1), 1)
		for _, at := range times {
			appendVisit(t, job, at)
		}

		if err := job.Commit(t.Context()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

// The job restarts after each row, so the size of the session must be stored.
func TestSQLSetsTheLimitsOfASession(t *testing.T) {
	wantLimitedSessions(t, "a")
	wantLimitedSessions(t, "newest")
}

func wantLimitedSessions(t *testing.T, input string) {
	script := `SET 'pipeline.name' = 'shop'; SET '%s' = '%d';
		CREATE TABLE a (note STRING, ts TIMESTAMP(3), WATERMARK FOR ts AS ts)
		  WITH ('connector' = 'kafka', 'topic' = 'in', 'format' = 'json');
		CREATE TABLE notes (note STRING) WITH ('connector' = 'kafka', 'topic' = 'out', 'format' = 'json');
		CREATE VIEW newest AS SELECT * FROM a QUALIFY ROW_NUMBER() OVER (PARTITION BY note ORDER BY ts DESC) = 1;
		INSERT INTO notes SELECT note FROM SESSION(TABLE ` + input + `, DESCRIPTOR(ts), INTERVAL '1' HOUR)`

	for setting, limit := range map[string]int{"weir.sessions.max_rows": 2, "weir.sessions.max_bytes": 2500} {
		job, err := offline.Start(load(t, "job.sql", fmt.Sprintf(script, setting, limit)))
		must(t, err)
		t.Cleanup(job.Close)

		for at := range 3 {
			commitRecord(t, job, "k", fmt.Sprintf(`{"note":"%01000d","ts":%d}`, at, at))
			must(t, job.Restart(job.Options()))
		}

		_, err = job.Append("in", record.Record{Timestamp: 9e6, Value: []byte(`{"ts":9000000}`)})
		must(t, err)
		if err := job.Commit(t.Context()); err == nil || !strings.Contains(err.Error(), "SET '"+setting+"'") {
			t.Fatalf("got %v and %d rows, want an error that names %s", err, len(job.Output("out")), setting)
		}

		must(t, job.Restart(load(t, "job.sql", fmt.Sprintf(script, setting, 2*limit))))
		must(t, job.Commit(t.Context()))
		if got := len(job.Output("out")); got != 3 {
			t.Errorf("got %d rows after raising %s, want 3", got, setting)
		}
	}
}
