package sql

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/record"
)

// Both rows have the same key in the sink. The second is older than the deployment.
func TestANewRowReplacesARecomputedOne(t *testing.T) {
	const script = `SET 'pipeline.name' = 'bank';
CREATE TABLE stock (k INT PRIMARY KEY NOT ENFORCED, v INT)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'stock', 'key.format' = 'json', 'value.format' = 'json');
CREATE TABLE res (k INT PRIMARY KEY NOT ENFORCED, v INT)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'res', 'key.format' = 'json', 'value.format' = 'json');
INSERT INTO res SELECT k / 10, v FROM stock WHERE v > 0;`

	job := newBank(t, 1)
	job.start(script)
	job.send("stock", record.Record{Key: []byte(`{"k":20}`), Value: []byte(`{"k":20,"v":400}`), Timestamp: 30_000})
	job.commit()

	job.SetClock(time.Unix(40, 0))
	_, err := job.edit(strings.Replace(script, "v > 0", "v > 1", 1))
	must(t, err)
	job.send("stock", record.Record{Key: []byte(`{"k":21}`), Value: []byte(`{"k":21,"v":600}`), Timestamp: 31_000})
	job.commit()

	written := job.Output("res")
	if last := string(written[len(written)-1].Value); !strings.Contains(last, "600") {
		t.Errorf("the last row is %s, want the value 600", last)
	}
}

func TestAChangeShowsBehindJoinsAndAggregates(t *testing.T) {
	const file = `
version: 1
job: shop
sources:
  a: {topic: a, format: json}
  b: {topic: b, format: json, table: true}
operators:
  some: {from: a, filter: n > 1}
  priced: {from: some, map: {k: k, n: n * 2, unread: m * 3, list: '[{n: n * 2}]'}}
  between: {from: priced, %s}
  total: {from: between, key: '"all"', aggregate: {total: sum(n)}}
sinks:
  res: {from: total, topic: res}
`
	for _, between := range []string{
		"key: k, join: {with: b, at: latest, select: {n: left.n + right.n}}",
		"key: k, aggregate: {n: max(n)}",
		"flat_map: list",
	} {
		t.Run(between, func(t *testing.T) {
			before := fmt.Sprintf(file, between)
			for old, want := range map[string]string{"> 1": "total.total", "* 2": "total.total", "* 3": ""} {
				expectPlanWarning(t, "job.yaml", before, strings.ReplaceAll(before, old, old+"0"), want)
			}
		})
	}
}
