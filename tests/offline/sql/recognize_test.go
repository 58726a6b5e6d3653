package sql

import (
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/app/query"
	"github.com/weirstream/weir/record"
)

func TestPatterns(t *testing.T) { transcript(t, "testdata/patterns") }

const rises = `SET 'pipeline.name' = 'rises'; SET 'table.exec.state.ttl' = '0';
CREATE TABLE ticks (k STRING, v INT, w INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts) WITH ('connector' = 'kafka', 'topic' = 'ticks', 'format' = 'json');
CREATE TABLE result (low INT PRIMARY KEY NOT ENFORCED, n BIGINT)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'result', 'key.format' = 'json', 'value.format' = 'json');
CREATE VIEW found AS SELECT * FROM ticks MATCH_RECOGNIZE (PARTITION BY k ORDER BY ts MEASURES A.v AS low, SUM(v) AS total
  PATTERN (A B) WITHIN INTERVAL '1' HOUR DEFINE B AS B.v > A.v);
INSERT INTO result SELECT low, SUM(total) FROM found GROUP BY low;
`

// continueRises changes the job while it has a partial match, and a row that waits for the watermark.
func continueRises(t *testing.T, changed offline.Options) error {
	o := load(t, "job.sql", rises)
	o.Start = time.UnixMilli(2000)
	job, err := offline.Start(o)
	must(t, err)
	for _, value := range []string{`{"k":"a","v":1,"ts":1000}`, `{"k":"a","v":5,"ts":2000}`} {
		_, err := job.Append("ticks", record.Record{Value: []byte(value), Timestamp: 2000})
		must(t, err)
	}
	must(t, job.Commit(t.Context()))
	if err := job.Restart(changed); err != nil {
		return err
	}
	job.End()
	must(t, job.Commit(t.Context()))
	if got := job.Output("result"); len(got) != 1 || string(got[0].Value) != `{"low":1,"n":6}` {
		t.Errorf("the results are %v, want the match across the change", got)
	}
	return nil
}

func TestEditsOfMatchRecognize(t *testing.T) {
	must(t, continueRises(t, load(t, "job.yaml", ask(t, rises+"EXPLAIN", nil, query.Options{Warn: quiet}))))
	for _, c := range []struct {
		old, edited  string
		nulls, keeps bool
	}{
		{"A.v AS low, SUM(v) AS total", "sum(`v`) AS total, LAST(A.v, 0) AS low, A.v * 2 AS twice", false, true},
		{"B.v > A.v", "v > A.v + 1", false, true},
		{"'1' HOUR", "'2' HOUR", false, true},
		{"AS total", "AS total, MAX(v) AS most", false, false},
		{"AS total", "AS total, MAX(w) AS most", true, true},
		{"(A B)", "(A+? B)", true, false},
		{"PARTITION BY k", "PARTITION BY w", true, false},
	} {
		changed := load(t, "job.sql", strings.Replace(rises, c.old, c.edited, 1))
		changed.AcceptNulls = c.nulls
		if err := continueRises(t, changed); (err == nil) != c.keeps {
			t.Errorf("with %s: %v", c.edited, err)
		}
	}
}
