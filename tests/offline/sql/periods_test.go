package sql

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/topology"
)

// expectPlanWarning checks that an edit keeps all state, with a warning about an operator that
// contains want, or with none if want is empty.
func expectPlanWarning(t *testing.T, file, before, now, want string) {
	t.Helper()
	expectChange(t, file, before, now, want, func(c topology.Change) bool { return c.Warning })
}

// expectMixedPeriods is expectPlanWarning for the refusal of a row that would mix two periods.
func expectMixedPeriods(t *testing.T, file, before, now, want string) {
	t.Helper()
	expectChange(t, file, before, now, want, func(c topology.Change) bool { return c.Partial && c.Nulls })
}

func expectChange(t *testing.T, file, before, now, want string, counts func(topology.Change) bool) {
	t.Helper()
	was, is := load(t, file, before).Graph.Blueprint(), load(t, file, now).Graph.Blueprint()

	found := ""
	for _, transition := range topology.Compare(was, is, func(string) bool { return false }) {
		for _, c := range transition.Changes {
			if c.Loses {
				t.Errorf("the edit loses state: %v", c)
			}
			if counts(c) && is.Operator(c.Operator) != nil {
				found += c.String() + "\n"
			}
		}
	}
	if !strings.Contains(found, want) || want == "" && found != "" {
		t.Errorf("the changes are %q, want %q", found, want)
	}
}

const periodTables = `SET 'pipeline.name' = 'shop';
SET 'table.exec.state.ttl' = '30 d';
CREATE TABLE orders (shop STRING, n INT, t TIMESTAMP(3), pt AS PROCTIME(), WATERMARK FOR t AS t)
WITH ('connector' = 'kafka', 'topic' = 'orders', 'format' = 'json');
CREATE TABLE stock (id INT PRIMARY KEY, shop STRING, n INT)
WITH ('connector' = 'upsert-kafka', 'topic' = 'stock', 'key.format' = 'json', 'value.format' = 'json');
CREATE TABLE result (shop STRING PRIMARY KEY, total BIGINT, mean BIGINT)
WITH ('connector' = 'upsert-kafka', 'topic' = 'result', 'key.format' = 'json', 'value.format' = 'json');
`

func TestAnAddedAggregateNeedsConsent(t *testing.T) {
	const incomplete, hour = "count() covers only the records from now on", "INTERVAL '1' HOUR"
	for from, want := range map[string]string{
		"orders GROUP BY shop":                                         incomplete,
		"orders GROUP BY shop, TUMBLE(t, " + hour + ")":                incomplete,
		"orders GROUP BY shop, HOP(t, " + hour + ", INTERVAL '1' DAY)": incomplete,
		"orders GROUP BY shop, SESSION(t, " + hour + ")":               incomplete,
		"stock GROUP BY shop":                                          "",
	} {
		t.Run(from, func(t *testing.T) {
			script := func(mean string) string {
				return periodTables + "INSERT INTO result SELECT shop, SUM(n) AS total, " + mean + " FROM " + from
			}
			expectMixedPeriods(t, "job.sql", script("0"), script("SUM(n) / COUNT(*)"), want)
			expectMixedPeriods(t, "job.sql", script("0"), script("SUM(n) / 2"), "")
			expectPlanWarning(t, "job.sql", script("0"), script("SUM(n) / 2"), "")
		})
	}
}

func TestAnAddedOperatorBesideAnOlderOneNeedsConsent(t *testing.T) {
	const views = periodTables + `
CREATE VIEW totals AS SELECT /*+ STATE_TTL('orders' = '0') */ shop, SUM(n) AS total FROM orders GROUP BY shop;
CREATE VIEW counts AS SELECT /*+ STATE_TTL('orders' = '0') */ shop, COUNT(*) AS c FROM orders GROUP BY shop;
CREATE VIEW stocked AS SELECT shop, COUNT(*) AS c FROM stock GROUP BY shop;
INSERT INTO result SELECT shop, `
	const total, running = "total, 0 FROM totals", "0, SUM(n) OVER (PARTITION BY shop ORDER BY pt)"

	for name, c := range map[string]struct{ before, now, want string }{
		"join":       {total, "total, total / c FROM totals JOIN counts USING (shop)", "those of the GROUP BY of totals"},
		"new source": {total, "total, total / c FROM totals JOIN stocked USING (shop)", ""},
		"own query":  {total, total + "; INSERT INTO result SELECT shop, c, 0 FROM counts", ""},
		"union":      {total, total + " UNION ALL SELECT shop, c, 0 FROM counts", ""},
		"partition": {
			running + " FROM orders", running + " / COUNT(*) OVER (ORDER BY pt) FROM orders",
			"those of the OVER of result",
		},
	} {
		t.Run(name, func(t *testing.T) { expectMixedPeriods(t, "job.sql", views+c.before, views+c.now, c.want) })
	}
}

func TestAddedAccumulatorsOfAPipelineFileNeedConsent(t *testing.T) {
	const pipeline = `
version: 1
job: shop
sources:
  orders: {topic: orders, format: json, fields: {n: int}, time: {disorder: 1m}, on_late: drop}
operators:
  totals: {from: orders, key: key, aggregate: {%s}, %s}
sinks:
  result: {from: totals, topic: result}
`
	for _, options := range []string{
		"", "ttl: 30d", "table: true", "window: {size: 1h}", "window: {size: 1d, step: 1h}", "window: {gap: 1h}",
		"window: {size: 2h, every: 1h}, pre_aggregate: true",
	} {
		for fields, want := range map[string]string{
			"total: sum(n), mean: sum(n) / count()": "count() in mean covers only the records from now on",
			"total: sum(n), orders: count()":        "orders = count() covers only the records from now on",
			"total: sum(n * 100)":                   "",
			"total: sum( (n) ), half: sum(n) / 2":   "",
		} {
			t.Run(options+"/"+fields, func(t *testing.T) {
				before, now := fmt.Sprintf(pipeline, "total: sum(n)", options), fmt.Sprintf(pipeline, fields, options)
				expectMixedPeriods(t, "job.yaml", before, now, want)
			})
		}
		t.Run(options+"/formula", func(t *testing.T) {
			before := fmt.Sprintf(pipeline, "total: sum(n)", options)
			now := fmt.Sprintf(pipeline, "total: sum(n * 100)", options)
			expectPlanWarning(t, "job.yaml", before, now, "total = sum(n * 100) also includes sum(n)")
		})
	}
}
