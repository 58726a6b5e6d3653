package sql

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
)

func TestASumOfDoublesDoesNotDependOnTheOperator(t *testing.T) {
	const columns = "x DOUBLE, ts TIMESTAMP(3), WATERMARK FOR ts AS ts"
	const lines = `{"x":0.1,"ts":1}` + "\n" + `{"x":0.2,"ts":2}` + "\n" + `{"x":0.3,"ts":3}`
	for _, text := range []string{
		"SELECT SUM(x) s FROM t",
		"SET 'weir.optimizer.rules' = 'false'; SELECT SUM(x) s FROM t",
		"SELECT SUM(DISTINCT x) s FROM t",
		"SELECT SUM(x) s FROM (SELECT MAX(x) x FROM t GROUP BY ts)",
		"SELECT SUM(x) s FROM t GROUP BY TUMBLE(ts, INTERVAL '1' DAY)",
		"SELECT MAX(s) s FROM (SELECT SUM(x) OVER (ORDER BY ts) s FROM t)",
		"SELECT s FROM t MATCH_RECOGNIZE (ORDER BY ts MEASURES SUM(A.x) AS s PATTERN (A{3}) DEFINE A AS x > 0)",
	} {
		if got := finalRowsOver(t, columns, lines, text); got != `{"s":0.6}` {
			t.Errorf("%s gives %s", text, got)
		}
	}
}

func TestStoredSumsOfDoublesContinueFromTheirTotals(t *testing.T) {
	const script = `SET pipeline.name=sums;
CREATE TABLE s (k INT, x DOUBLE) WITH ('connector' = 'kafka', 'topic' = 'in', 'format' = 'json');
CREATE TABLE o (k INT, x DOUBLE, PRIMARY KEY (k)) ` + upserts + `'out');
INSERT INTO o SELECT k, SUM(x) AS x FROM s GROUP BY k`
	for form, want := range map[string]string{
		"rounded": `{"k":1,"x":0.6000000000000001} {"k":2,"x":0}`,
		"exact":   `{"k":1,"x":0.6} {"k":2,"x":0.30000000000000004}`,
	} {
		for _, edit := range []string{"", "SET 'table.exec.state.ttl' = '7 d';"} {
			options := load(t, "job.sql", script)
			options.Groups = 2
			options.Start = time.UnixMilli(0) // the timestamp of the records
			job, err := offline.Start(options)
			must(t, err)
			feed := func(records string) {
				for value := range strings.FieldsSeq(records) {
					must(t, send(t, job, "in", "k", value))
				}
			}
			feed(`{"k":1,"x":0.1} {"k":1,"x":0.2} {"k":2,"x":0.1} {"k":2,"x":0.2} {"k":2,"x":1e100}`)

			options.Graph = load(t, "job.sql", edit+script).Graph
			must(t, job.Restore(storedCheckpoint(t, "testdata/"+form+"-sums-1.json", job), options))
			feed(`{"k":1,"x":0.3} {"k":2,"x":-1e100}`)

			got := strings.Join(slices.Sorted(maps.Values(compactedTopic(job, "out"))), " ")
			if got != want {
				t.Errorf("%s %s gives %s, want %s", form, edit, got, want)
			}
		}
	}
}
