//go:build bench

package growth

import (
	"fmt"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/record"
)

const maxRatio = 20

const tables = `SET 'pipeline.name' = 'growth';
CREATE TABLE s (id INT, k INT, n INT, e STRING, doc STRING, ts TIMESTAMP(3), pt AS PROCTIME(),
  WATERMARK FOR ts AS ts) WITH ('connector' = 'kafka', 'topic' = 'rows', 'format' = 'json');
CREATE TABLE u (id INT PRIMARY KEY, k INT, n INT, e STRING)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'rows', 'key.format' = 'json', 'value.format' = 'json');
CREATE TABLE results (id BIGINT PRIMARY KEY, v DOUBLE)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'results', 'key.format' = 'json', 'value.format' = 'json');
INSERT INTO results `

// In a query, @size stands for the size, and @calls for that many calls of JSON_VALUE.
var shapes = []struct {
	name string
	// size is the smaller size. It is the number of rows, unless the query has @calls.
	size  int
	query string
}{
	{"lookup by email", 2000, `SELECT x.id, MAX(y.n) FROM s x
		LEFT JOIN u FOR SYSTEM_TIME AS OF x.pt y ON x.e = y.e GROUP BY x.id`},
	{"lookup by email into an upsert sink", 2000, `SELECT x.id, y.n FROM s x
		LEFT JOIN u FOR SYSTEM_TIME AS OF x.pt y ON x.e = y.e`},
	{"equal to MAX", 1000, "SELECT id, n FROM s x WHERE id = (SELECT MAX(id) FROM s y WHERE y.k = x.k)"},
	{"above AVG", 1000, "SELECT id, n FROM s x WHERE n > (SELECT AVG(n) FROM s y WHERE y.k = x.k)"},
	{"above AVG in a table", 1000, "SELECT id, n FROM u x WHERE n > (SELECT AVG(n) FROM u y WHERE y.k = x.k)"},
	{"above the AVG of all", 500, "SELECT id, n FROM s x WHERE n > (SELECT AVG(n) FROM s y)"},
	{"join by OR", 1000, "SELECT x.id, y.n FROM s x JOIN s y ON x.e = y.e OR x.n = y.id"},
	{"key inside OR", 200, "SELECT x.id, y.n FROM u x, u y WHERE x.n = y.id AND y.n > 5 OR x.n = y.id AND x.k = 2"},
	{"WHERE behind a join of tables", 500, `SELECT x.id, COUNT(*) FROM u x JOIN u y ON x.k = y.k
		WHERE x.n < 5 AND y.n < 5 GROUP BY x.id`},
	{"join by a range", 1000, "SELECT x.id, y.n FROM s x JOIN s y ON x.n BETWEEN y.id AND y.id + 2"},
	{"NOT EXISTS with >", 1000, `SELECT id, n FROM s x
		WHERE NOT EXISTS (SELECT 1 FROM s y WHERE y.k = x.k AND y.n > x.n)`},
	{"NOT EXISTS in an interval", 2000, `SELECT id, n FROM s x
		WHERE NOT EXISTS (SELECT 1 FROM s y WHERE y.k = x.k AND y.ts > x.ts AND y.ts < x.ts + INTERVAL '1' DAY)`},
	{"PERCENTILE over a table", 2000, "SELECT k, PERCENTILE(n, 0.5) FROM u GROUP BY k"},
	{"PERCENTILE over a stream", 500, "SELECT k, PERCENTILE(n, 0.5) FROM s GROUP BY k"},
	{"calls of JSON_VALUE", 8, "SELECT id, CHAR_LENGTH(CONCAT(@calls)) FROM s"},
	{"pattern H+ L", 200, `SELECT k, c FROM s MATCH_RECOGNIZE (PARTITION BY k ORDER BY ts MEASURES COUNT(H.id) AS c
		AFTER MATCH SKIP PAST LAST ROW PATTERN (H+ L) WITHIN INTERVAL '1' DAY
		DEFINE H AS H.id < @size - 1, L AS L.id = @size - 1)`},
	{"panes of HOP", 200, `SELECT k, SUM(n) FROM HOP(s, ts, INTERVAL '1' SECOND, INTERVAL '@size' SECOND)
		GROUP BY k, window_start, window_end`},
	{"comma join", 40, "SELECT x.id, y.n FROM s x, s y, s z WHERE x.id = z.id AND y.n = z.n"},
}

func TestGrowth(t *testing.T) {
	for _, shape := range shapes {
		t.Run(shape.name, func(t *testing.T) {
			small := min(cost(t, shape.query, shape.size), cost(t, shape.query, shape.size))
			large := min(cost(t, shape.query, 10*shape.size), cost(t, shape.query, 10*shape.size))

			t.Logf("%v at size %d, and %v at ten times: %.1f", small, shape.size, large, float64(large)/float64(small))
			if large > maxRatio*small {
				t.Errorf("the ratio exceeds %d", maxRatio)
			}
		})
	}
}

// cost returns the CPU time of a job, without its compilation.
func cost(t *testing.T, query string, size int) time.Duration {
	rows := size
	var calls, members []string
	if strings.Contains(query, "@calls") {
		rows = 500
		for i := range size {
			calls = append(calls, fmt.Sprintf("JSON_VALUE(doc, '$.m%d')", i))
			members = append(members, fmt.Sprintf(`"m%d":"value"`, i))
		}
	}

	query = strings.NewReplacer("@size", fmt.Sprint(size), "@calls", strings.Join(calls, ", ")).Replace(query)
	c, err := config.Parse("job.sql", []byte(tables+query), nil)
	must(t, err)
	job, err := offline.Start(offline.Options{Graph: c.Graph, Start: time.Unix(2e9, 0)})
	must(t, err)
	appendRows(t, job, rows, "{"+strings.Join(members, ",")+"}")

	runtime.GC()
	before := cpuTime(t)
	job.End()
	must(t, job.Commit(t.Context()))
	used := cpuTime(t) - before

	if len(job.Output("results")) == 0 {
		t.Fatal("the job has no results")
	}
	return used
}

// appendRows appends one row a second. All have the same k, and n is a permutation of id.
func appendRows(t *testing.T, job *offline.Job, rows int, document string) {
	for i := range rows {
		at := 1_700_000_000_000 + 1000*int64(i)
		value := fmt.Appendf(nil, `{"id":%d,"e":"u%[1]d","k":1,"n":%d,"doc":%q,"ts":%d}`, i, i*7919%rows, document, at)
		_, err := job.Append("rows", record.Record{Key: fmt.Appendf(nil, `{"id":%d}`, i), Value: value, Timestamp: at})
		must(t, err)
	}
}

func cpuTime(t *testing.T) time.Duration {
	var usage syscall.Rusage
	must(t, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
