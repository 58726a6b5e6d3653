package sql

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// scanTables reads one topic with a WATERMARK, without one, and with a declared Kafka key.
const scanTables = `SET 'pipeline.name' = 'scans';
	CREATE TABLE scans (k INT, n BIGINT, pt AS PROCTIME(), ts TIMESTAMP(3), WATERMARK FOR ts AS ts)
	  WITH ('connector' = 'kafka', 'topic' = 'scans', 'format' = 'json');
	CREATE TABLE plain (k INT, n BIGINT, pt AS PROCTIME())
	  WITH ('connector' = 'kafka', 'topic' = 'scans', 'format' = 'json');
	CREATE TABLE keyed (k INT, n BIGINT, pt AS PROCTIME())
	  WITH ('connector' = 'kafka', 'topic' = 'scans', 'format' = 'json', 'key.format' = 'json', 'key.fields' = 'k');
	CREATE TABLE res (k INT PRIMARY KEY NOT ENFORCED, n BIGINT) ` + upserts + `'res', 'weir.emit' = 'every_update');
	INSERT INTO res `

const scanSums = "SELECT k, SUM(n) AS n FROM scans GROUP BY k"

func hoursAfterStart(hours int) int64 {
	return clockStart.Add(time.Duration(hours) * time.Hour).UnixMilli()
}

// loadScans runs a script on a record for each time, all written at once. The values of n are 1, 2, 4...
func loadScans(t *testing.T, script string, times ...any) *offline.Job {
	return writeScans(t, script, 0, times...)
}

// writeScans is loadScans for records whose Kafka timestamps are some hours apart.
func writeScans(t *testing.T, script string, hours int, times ...any) *offline.Job {
	o := load(t, "job.sql", script)
	o.Start = clockStart
	job, err := offline.Start(o)
	must(t, err)

	for i, at := range times {
		value := fmt.Appendf(nil, `{"k":1,"n":%d,"ts":%v}`, 1<<i, at)
		_, err := job.Append("scans", record.Record{Value: value, Timestamp: hoursAfterStart((i + 1 - len(times)) * hours)})
		must(t, err)
	}
	must(t, job.Finish(t.Context()))
	return job
}

func wantScanResult(t *testing.T, job *offline.Job, n int) {
	t.Helper()
	wantCompacted(t, job, "res", map[string]string{`{"k":1}`: fmt.Sprintf(`{"k":1,"n":%d}`, n)})
}

// By their Kafka timestamps alone, all three records would be more than a TTL apart.
func TestEveryTTLCountsTheWatermarkColumn(t *testing.T) {
	for query, want := range map[string]int{
		scanSums: 6, scanSums + " HAVING SUM(n) > 0": 6,
		"SELECT * FROM (" + scanSums + ") WHERE n > 0":                                      6,
		"SELECT k, SUM(n) OVER (PARTITION BY k ORDER BY pt) FROM scans":                     6,
		"SELECT k, n FROM scans QUALIFY ROW_NUMBER() OVER (PARTITION BY k ORDER BY pt) = 1": 2,

		"SELECT k, SUM(n) FROM (SELECT k, n FROM scans UNION ALL SELECT k, n FROM plain WHERE n < 0) GROUP BY k": 6,

		"SELECT 1, SUM(n) FROM scans":                   7,
		"SELECT 1, SUM(n) FROM scans HAVING SUM(n) > 0": 7,
	} {
		t.Run(query, func(t *testing.T) {
			times := []any{hoursAfterStart(-200), hoursAfterStart(-100), hoursAfterStart(-99)}
			wantScanResult(t, writeScans(t, oneDay+scanTables+query, 30, times...), want)
		})
	}
}

func TestATTLKeepsRecordsWithoutAValidTime(t *testing.T) {
	for _, having := range []string{"", " HAVING SUM(n) > 0"} {
		job := loadScans(t, oneDay+scanTables+scanSums+having,
			hoursAfterStart(-100), "null", `"soon"`, `"0001-01-01 00:00:00"`, hoursAfterStart(9000), hoursAfterStart(-99))
		wantScanResult(t, job, 63)
		if got := countNotices(job, notice.TimeReplaced); got != 4 {
			t.Errorf("%d times count as replaced, want 4", got)
		}
	}
}

func TestMiniBatchesWithTimeKeepTheFinalRows(t *testing.T) {
	var times []any
	for i := range 10 {
		times = append(times, hoursAfterStart(20*i-300))
	}

	const outer = "SELECT k, SUM(n) FROM (SELECT k, n > 3, SUM(n) AS n FROM scans GROUP BY k, n > 3) GROUP BY k"
	for _, c := range []struct {
		settings, query string
		batched         bool
	}{
		{declaredTime, scanSums, true},
		{declaredTime, outer, true},
		{"SET 'weir.order' = 'time';", scanSums, true},
		{oneDay, scanSums, true},
		{oneDay, scanSums + " HAVING SUM(n) > 0", true},
		{oneDay, outer, false},
	} {
		job := loadScans(t, miniBatch+c.settings+scanTables+c.query, times...)
		wantScanResult(t, job, 1023)
		if written := len(job.Output("res")); written <= 2 != c.batched {
			t.Errorf("%+v: %d rows were written", c, written)
		}
	}
}

// arrivalQueries has the results for the values 1 to 9 in the order of time. @ is the table.
var arrivalQueries = map[string]int{
	"SELECT k, n FROM @":                                                                 9,
	"SELECT k, LAST_VALUE(n) FROM @ GROUP BY k":                                          9,
	"SELECT k, FIRST_VALUE(n) FROM @ GROUP BY k":                                         1,
	"SELECT k, CAST(LISTAGG(CAST(n AS STRING), '') AS BIGINT) FROM @ GROUP BY k":         123456789,
	"SELECT k, LAG(n) OVER (PARTITION BY k ORDER BY pt) FROM @":                          8,
	"SELECT k, n FROM @ QUALIFY ROW_NUMBER() OVER (PARTITION BY k ORDER BY pt) = 1":      1,
	"SELECT k, n FROM @ QUALIFY ROW_NUMBER() OVER (PARTITION BY k ORDER BY pt DESC) = 1": 9,
	"SELECT k, m FROM @ MATCH_RECOGNIZE (PARTITION BY k ORDER BY pt MEASURES B.n AS m " +
		"AFTER MATCH SKIP PAST LAST ROW PATTERN (A B) DEFINE B AS B.n = A.n + 1)": 8,
}

func TestTheOrderOfTimeReplacesThatOfArrival(t *testing.T) {
	testrun.Slow(t)
	for query, want := range arrivalQueries {
		for seed, table := range []string{"scans", "plain", "scans", "plain"} {
			query := strings.ReplaceAll(query, "@", table)
			t.Run(query, func(t *testing.T) {
				o := load(t, "job.sql", "SET 'weir.order' = 'time';"+scanTables+query)
				o.Start, o.Partitions = clockStart, topology.Partitions{"scans": 3}
				o.Subtasks, o.Random = 1+seed, rand.New(rand.NewPCG(uint64(seed), 0))
				job, err := offline.Start(o)
				must(t, err)

				for _, n := range []int{3, 6, 9, 2, 5, 8, 1, 4, 7} {
					at := hoursAfterStart(n - 10)
					value := fmt.Appendf(nil, `{"k":1,"n":%d,"ts":%d}`, n, at)
					_, err := job.Append("scans", record.Record{Value: value, Timestamp: at, Partition: int32(n % 3)})
					must(t, err)
					must(t, job.Commit(t.Context()))
					must(t, job.Restart(o))
				}
				must(t, job.Finish(t.Context()))
				wantScanResult(t, job, want)
			})
		}
	}
}

func wantArrivalWarning(t *testing.T, file, text string, want bool) {
	t.Helper()
	loaded, err := config.Parse(file, []byte(text), nil)
	must(t, err)
	if got := fmt.Sprint(loaded.Warnings); strings.Contains(got, "order of arrival") != want {
		t.Errorf("%s\nhas the warnings %s", strings.Replace(text, scanTables, "", 1), got)
	}
}

func TestAScriptThatDependsOnArrivalGetsAWarning(t *testing.T) {
	for query := range arrivalQueries {
		script := scanTables + strings.ReplaceAll(query, "@", "plain")
		wantArrivalWarning(t, "job.sql", script, true)
		wantArrivalWarning(t, "job.sql", "SET 'weir.order' = 'time';"+script, false)
		wantArrivalWarning(t, "job.sql", "SET 'weir.order' = 'arrival';"+script, false)
	}

	for query, want := range map[string]bool{
		scanSums: false, "SELECT k, n FROM keyed": false, "SELECT k + 1, n FROM keyed": true,
		"SELECT k, LAST_VALUE(n) FROM (SELECT * FROM keyed) GROUP BY k":                     false,
		"SELECT k, SUM(n) FROM scans GROUP BY k, TUMBLE(ts, INTERVAL '1' HOUR)":             false,
		"SELECT k, n FROM scans QUALIFY ROW_NUMBER() OVER (PARTITION BY k ORDER BY ts) = 1": false,
	} {
		wantArrivalWarning(t, "job.sql", scanTables+query, want)
	}
}

func TestAPipelineThatDependsOnArrivalGetsAWarning(t *testing.T) {
	const pipeline = `{version: 1, job: j, sources: {s: {topic: s, format: json%s}},
		operators: {o: {from: s, %s}}, sinks: {r: {from: o, topic: r}}}`
	const last = "aggregate: {n: last(n)}"

	for _, c := range []struct {
		source, operator string
		warns            bool
	}{
		{"", "key: k, " + last, true},
		{"", "key: k, over: {select: {n: lag(n)}}", true},
		{"", "key: k, aggregate: {n: sum(n)}", false},
		{"", "key: key, " + last, false},
		{"", "key: k, order: arrival, " + last, false},
		{", time: {disorder: 5s}", "key: k, " + last, false},
	} {
		wantArrivalWarning(t, "job.yaml", fmt.Sprintf(pipeline, c.source, c.operator), c.warns)
	}
}
