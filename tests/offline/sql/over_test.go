package sql

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
)

func TestOver(t *testing.T) { transcript(t, "testdata/over") }

const movingSums = `SET 'pipeline.name' = 'sums'; SET 'table.exec.state.ttl' = '1 d';
CREATE TABLE readings (k STRING, v INT, x INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts)
  WITH ('connector' = 'kafka', 'topic' = 'readings', 'format' = 'json');
CREATE TABLE result (total BIGINT, next INT) WITH ('connector' = 'kafka', 'topic' = 'result', 'format' = 'json');
CREATE VIEW sums AS SELECT SUM(v) OVER (w ROWS 2 PRECEDING) AS total, LEAD(v) OVER w AS next
  FROM readings WINDOW w AS (PARTITION BY k ORDER BY ts);
INSERT INTO result SELECT total, next FROM sums;
`

// continueSums changes a script while one record waits for the watermark and another for LEAD.
func continueSums(t *testing.T, script string, edit []string, acceptNulls bool) error {
	o := load(t, "job.sql", script)
	o.Start = time.Unix(60, 0)
	job, err := offline.Start(o)
	must(t, err)
	for v := 1; v <= 3; v++ {
		_, err := job.Append("readings", record.Record{
			Value: fmt.Appendf(nil, `{"k":"a","v":%d,"ts":%[1]d}`, v), Timestamp: 1,
		})
		must(t, err)
	}
	must(t, job.Commit(t.Context()))
	o.Graph, o.AcceptNulls = load(t, "job.sql", strings.NewReplacer(edit...).Replace(script)).Graph, acceptNulls
	if err := job.Restart(o); err != nil {
		return err
	}
	job.End()
	must(t, job.Commit(t.Context()))
	got := ""
	for _, r := range job.Output("result") {
		got += string(r.Value)
	}
	if want := `{"total":1,"next":2}{"total":3,"next":3}{"total":6,"next":null}`; got != want {
		t.Errorf("%q: got %s, want %s", edit, got, want)
	}
	return nil
}

func TestEditsThatKeepTheStateOfOver(t *testing.T) {
	for name, edit := range map[string][]string{
		"order of items": {", LEAD(v) OVER w AS next", "", "AS SELECT", "AS SELECT LEAD(v) OVER w AS next,"},
		"new alias":      {"AS total", "AS a", "SELECT total", "SELECT a"},
		"WHERE":          {"FROM readings", "FROM readings WHERE x IS NULL"},
		"QUALIFY":        {"ORDER BY ts)", "ORDER BY ts) QUALIFY total > 0"},
		"TTL":            {"1 d", "0"},
		"new name":       {"sums AS SELECT", "v AS SELECT /*+ PREVIOUSLY('sums') */", "FROM sums", "FROM v"},
	} {
		t.Run(name, func(t *testing.T) { must(t, continueSums(t, movingSums, edit, false)) })
	}
}

func TestAddedCallsOfOverNeedConsent(t *testing.T) {
	edit := []string{"AS next", "AS next, k, AVG(v) OVER w AS a, ROW_NUMBER() OVER w AS n"}
	if err := continueSums(t, movingSums, edit, false); err == nil || !strings.Contains(err.Error(), "from now on") {
		t.Errorf("got %v, want a refusal", err)
	}
	must(t, continueSums(t, movingSums, edit, true))
}

func TestEditsOfOverThatNeedAcceptNulls(t *testing.T) {
	two := strings.Replace(movingSums, "AS next", "AS next, MIN(v) OVER (ORDER BY ts) AS least", 1)
	for _, script := range []string{movingSums, two} {
		for _, added := range []string{"MAX(x) OVER w", "COUNT(*) OVER (ORDER BY ts)"} {
			edit := []string{"AS next", "AS next, " + added + " AS added"}
			if continueSums(t, script, edit, false) == nil {
				t.Errorf("%s starts, although the stored records lack a value", added)
			}
			must(t, continueSums(t, script, edit, true))
		}
	}
}
