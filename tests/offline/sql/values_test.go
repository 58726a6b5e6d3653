package sql

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/app/query"
	"github.com/weirstream/weir/record"
)

func TestValues(t *testing.T) { transcript(t, "testdata/values") }

// Each statement has a step with a fallback, which is needless once the view waits for its windows.
func TestFallbacksLeaveValidStatementsAlone(t *testing.T) {
	const view = `CREATE TABLE t (s STRING, ts TIMESTAMP(3), WATERMARK FOR ts AS ts)
WITH ('connector' = 'kafka', 'topic' = 't', 'format' = 'json');
CREATE VIEW v AS SELECT window_time AS at, MAX(s) AS s
FROM (SELECT * FROM TUMBLE(t, ts, INTERVAL '1' HOUR)) GROUP BY window_time; EXPLAIN `
	for statement, want := range map[string]string{
		"SELECT LISTAGG(s) FROM v":                                  "collect(",
		"SELECT MAX(s) OVER (ORDER BY at) FROM v":                   ".range()",
		"SELECT RANK() OVER (ORDER BY at) FROM v":                   "rank()",
		"SELECT MAX(s) OVER (ORDER BY at), COUNT(*) OVER () FROM v": ".range()",
	} {
		if got := ask(t, view+statement, nil, query.Options{Warn: quiet}); !strings.Contains(got, want) {
			t.Errorf("%s lacks %s:\n%s", statement, want, got)
		}
	}
}

const numberedTables = `SET 'pipeline.name' = 'values';
CREATE TABLE t (id INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts - INTERVAL '1' SECOND)
WITH ('connector' = 'kafka', 'topic' = 't', 'format' = 'json');
CREATE TABLE sorted (id INT) WITH ('connector' = 'kafka', 'topic' = 'result', 'format' = 'json');
CREATE TABLE totals (id INT PRIMARY KEY, n INT)
WITH ('connector' = 'upsert-kafka', 'topic' = 'result', 'key.format' = 'json', 'value.format' = 'json');
`

// withRestarts gives a job the IDs 2, 3 and 1 at one time, and restarts it after each.
func withRestarts(t *testing.T, statement string) []record.Record {
	o := load(t, "job.sql", numberedTables+statement)
	o.Start = time.Unix(60, 0)
	job, err := offline.Start(o)
	must(t, err)
	for _, id := range []int{2, 3, 1} {
		_, err := job.Append("t", record.Record{Value: fmt.Appendf(nil, `{"id":%d,"ts":5}`, id), Timestamp: 1})
		must(t, err)
		must(t, job.Commit(t.Context()))
		must(t, job.Restart(o))
	}
	job.End()
	must(t, job.Commit(t.Context()))
	return job.Output("result")
}

func TestRowsOfOneTimeAreSortedAcrossRestarts(t *testing.T) {
	got := ""
	for _, r := range withRestarts(t, "INSERT INTO sorted SELECT id FROM t ORDER BY ts, id DESC") {
		got += string(r.Value)
	}
	if want := `{"id":3}{"id":2}{"id":1}`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestOverByANumberUpdatesATable(t *testing.T) {
	const statement = "INSERT INTO totals SELECT id, SUM(id) OVER (ORDER BY id) FROM t"
	rows := map[string]string{}
	for _, r := range withRestarts(t, statement) {
		rows[string(r.Key)] = string(r.Value)
	}
	got := strings.Join(slices.Sorted(maps.Values(rows)), "")
	if want := `{"id":1,"n":1}{"id":2,"n":3}{"id":3,"n":6}`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}

	const storedName = "totals-join-over-18a44d0cc04a:"
	plan := ask(t, numberedTables+"EXPLAIN "+statement, nil, query.Options{Warn: quiet})
	if !strings.Contains(plan, storedName) {
		t.Errorf("the join is not called %s\n%s", storedName, plan)
	}
}

func TestEveryKindOfJoinMatchesNestedNulls(t *testing.T) {
	const tables = `CREATE TABLE s (id INT, a ARRAY<INT>, ts TIMESTAMP(3), WATERMARK FOR ts AS ts);
CREATE TABLE versions (a ARRAY<INT> PRIMARY KEY, id INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts);
CREATE TABLE loaded (a ARRAY<INT> PRIMARY KEY, id INT);
CREATE VIEW g AS SELECT a, MAX(id) AS id FROM s GROUP BY a;
CREATE VIEW newest AS SELECT * FROM s QUALIFY ROW_NUMBER() OVER (PARTITION BY a ORDER BY ts DESC) = 1;
SELECT LISTAGG(CAST(10 * x.id + y.id AS STRING) ORDER BY x.id) AS pairs FROM `
	const keyed = `{"id":1,"a":[1,null],"ts":1}` + "\n" + `{"id":2,"a":[1],"ts":2}` + "\n"
	files := map[string]string{"s": keyed + `{"id":3,"ts":3}`, "versions": keyed, "loaded": keyed}
	for _, join := range []string{
		"s x JOIN s y ON", "s x JOIN s y ON x.ts = y.ts AND", "g x JOIN g y ON", "g x LEFT JOIN loaded y ON",
		"s x JOIN versions FOR SYSTEM_TIME AS OF x.ts y ON", "s x JOIN newest FOR SYSTEM_TIME AS OF x.ts y ON",
		"s x JOIN loaded FOR SYSTEM_TIME AS OF PROCTIME() y ON",
	} {
		got := ask(t, tables+join+" x.a = y.a", files, query.Options{Final: true, Warn: quiet})
		if got != "pairs\n11,22\n" {
			t.Errorf("%s:\n%s", join, got)
		}
	}
}
