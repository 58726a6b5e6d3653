package sql

import (
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/app/query"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/record"
)

const totals = writesNulls + `SET 'pipeline.name' = 'shop';
CREATE TABLE orders (shop STRING, item STRING, n INT) WITH ('connector' = 'kafka', 'topic' = 'orders', 'format' = 'json');
CREATE TABLE result (shop STRING, item STRING, n BIGINT, PRIMARY KEY (shop, item) NOT ENFORCED) WITH ('connector' = 'upsert-kafka',
  'topic' = 'result', 'key.format' = 'json', 'value.format' = 'json', 'value.fields-include' = 'EXCEPT_KEY');
CREATE TABLE copies (n INT) WITH ('connector' = 'kafka', 'topic' = 'copies', 'format' = 'json');
CREATE VIEW valid AS SELECT shop AS key, n * 2 AS unread, item, n FROM orders WHERE n > 0;
CREATE VIEW totals AS SELECT key, item, SUM(n) AS total, COUNT(*) AS c FROM valid GROUP BY key, item HAVING SUM(n) > 0;
INSERT INTO result SELECT key, item, total FROM totals;
`

func load(t *testing.T, name, text string) offline.Options {
	t.Helper()
	c, err := config.ParseWith(name, []byte(text), goFunctions(t))
	must(t, err)
	for _, s := range c.Graph.Sources {
		// A script sets both options for a table whose WATERMARK serves only TTLs.
		if s.KeepsTimestamps && s.Time.KeepsInvalid && s.Time.FollowTable {
			t.Errorf("a step waits for %s, although only TTLs need its time:\n%s", s.Name, text)
		}
	}
	return offline.Options{Graph: c.Graph, Start: time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)} // no record is ahead
}

// continueWith runs one order through totals, and another through the changed pipeline.
func continueWith(t *testing.T, changed offline.Options) error {
	job, err := offline.Start(load(t, "job.sql", totals))
	must(t, err)
	order := func() {
		_, err := job.Append("orders", record.Record{Value: []byte(`{"shop":"a","n":5}`)})
		must(t, err)
		must(t, job.Commit(t.Context()))
	}
	order()
	if err := job.Restart(changed); err != nil {
		return err
	}
	order()
	written := job.Output("result")
	if r := written[len(written)-1]; string(r.Key) != `{"shop":"a","item":null}` || string(r.Value) != `{"n":10}` {
		t.Errorf("the last result is %s %s, want the sum of both orders", r.Key, r.Value)
	}
	return nil
}

func TestEditsThatKeepState(t *testing.T) {
	for name, edit := range map[string][]string{
		"format":        {"SUM(n)", "sum( (valid.`n`) ) -- sum\n", "GROUP BY key", "group by 1"},
		"order of keys": {"GROUP BY key, item", "GROUP BY item, key"},
		"order of items": {
			"SUM(n) AS total, COUNT(*) AS c", "COUNT(*) AS c, SUM(n) AS total", "item, n FROM", "n, item FROM",
		},
		"WHERE":         {"WHERE n > 0", "", "FROM valid", "FROM valid WHERE n < 9"},
		"HAVING":        {"SUM(n) > 0", "COUNT(*) > 1"},
		"new column":    {"item STRING, n INT", "item STRING, n INT, m INT", "item, n FROM", "item, n, m FROM"},
		"unread column": {"FROM valid", "FROM valid WHERE unread = 10"},
		"new INSERT":    {"INSERT", "CREATE VIEW v AS SELECT n FROM valid; INSERT INTO copies SELECT * FROM v; INSERT"},
		"no hint":       {"totals", "sums"},
		"new name":      {"totals AS SELECT", "sums AS SELECT /*+ PREVIOUSLY('totals') */", "FROM totals", "FROM sums"},
	} {
		t.Run(name, func(t *testing.T) {
			must(t, continueWith(t, load(t, "job.sql", strings.NewReplacer(edit...).Replace(totals))))
		})
	}
}

func TestANewAggregateNeedsAcceptNulls(t *testing.T) {
	changed := load(t, "job.sql", strings.Replace(totals, "AS c", "AS c, AVG(n) AS a, MAX(unread) AS m", 1))
	if continueWith(t, changed) == nil {
		t.Error("the job starts, although the stored groups lack the aggregate")
	}
	changed.AcceptNulls = true
	must(t, continueWith(t, changed))
}

func TestEditsThatWouldLoseStateAreRefused(t *testing.T) {
	for old, changed := range map[string]string{
		"shop AS key": "UPPER(shop) AS key", "item, n FROM": "shop AS item, n FROM", "SUM(n)": "MAX(n)",
	} {
		if continueWith(t, load(t, "job.sql", strings.ReplaceAll(totals, old, changed))) == nil {
			t.Errorf("the job continues with %s in place of %s", changed, old)
		}
	}
}

func TestTheFileOfExplainContinuesTheJob(t *testing.T) {
	must(t, continueWith(t, load(t, "job.yaml", ask(t, totals+"EXPLAIN", nil, query.Options{Warn: quiet}))))
}

func TestGroupByWaitsForTheWatermarkOnlyOnRequest(t *testing.T) {
	timed := strings.Replace(totals, "n INT", "n INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts - INTERVAL '1' HOUR", 1)
	for setting, want := range map[string]int{"": 1, "SET 'weir.order' = 'time'": 0} {
		job, err := offline.Start(load(t, "job.sql", timed+setting))
		must(t, err)
		_, err = job.Append("orders", record.Record{Value: []byte(`{"shop":"a","n":5,"ts":1000}`), Timestamp: 1000})
		must(t, err)
		must(t, job.Commit(t.Context()))
		if got := len(job.Output("result")); got != want {
			t.Errorf("%q: %d results before the watermark, want %d", setting, got, want)
		}
	}
}
