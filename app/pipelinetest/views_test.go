package pipelinetest

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// deployed is a script whose servers and logins all come from variables that no test sets.
const deployed = `
SET 'weir.checkpoint.store' = 's3://${NO_BUCKET}/shop';
SET 'table.exec.state.ttl' = '${SHOP_TTL}';
CREATE FUNCTION label(shop STRING) RETURNS STRING WITH ('url' = 'http://${NO_HOST}/label');
CREATE TABLE orders (shop STRING, n INT, paid TIMESTAMP(6)) WITH (
  'connector' = 'kafka', 'topic' = '${SHOP_STAGE}-orders', 'format' = 'json',
  'properties.bootstrap.servers' = '${NO_BROKERS}', 'properties.security.protocol' = '${NO_PROTOCOL}',
  'properties.sasl.mechanism' = 'PLAIN', 'properties.sasl.jaas.config' = '${NO_LOGIN}');
CREATE TABLE archive (shop STRING) WITH ('connector' = 'filesystem', 'path' = '${NO_PATH}', 'format' = 'json');
CREATE VIEW shares AS SELECT shop, 10 / n AS part, paid FROM orders;
CREATE VIEW rare AS SELECT shop, SUM(n) AS total FROM orders GROUP BY shop HAVING COUNT(*) < 3;
CREATE VIEW best AS SELECT shop, n FROM orders ORDER BY n DESC LIMIT 1;
CREATE TABLE labels WITH ('connector' = 'kafka', 'topic' = 'labels', 'format' = 'json',
  'weir.deliver.url' = '${NO_URL}') AS SELECT label(shop) AS l, paid FROM shares;
CREATE TABLE db WITH ('connector' = 'jdbc', 'url' = '${NO_URL}', 'table-name' = 't') AS SELECT * FROM archive;
CREATE TABLE copies WITH ('connector' = 'kafka', 'topic' = 'copies', 'format' = 'avro-confluent',
  'avro-confluent.url' = '${NO_URL}', 'avro-confluent.basic-auth.user-info' = '${NO_LOGIN}') AS SELECT * FROM archive;
CREATE TABLE events (shop STRING) WITH ('connector' = 'kafka', 'topic' = 'events', 'format' = 'avro-confluent',
  'key.format' = 'avro-confluent', 'key.fields' = 'shop');
INSERT INTO copies SELECT * FROM events;
`

func writeDeployed(t *testing.T, tests string) string {
	t.Helper()
	path := write(t, "", `
pipeline: job.sql
variables: {SHOP_STAGE: test, SHOP_TTL: 0}
functions: {label: [{returns: x}]}
tests:`+tests)
	must(t, os.WriteFile("job.sql", []byte(deployed), 0o600))
	return path
}

func TestViewsAndVariables(t *testing.T) {
	t.Setenv("SHOP_TTL", "of the caller")
	passes(t, writeDeployed(t, `
  - name: views alone
    steps:
      - send: {orders: [{value: {shop: a, n: 2}}, {value: {shop: a, n: 2}}, {value: {shop: b, n: 5}}]}
      - views:
          rare: [{shop: b, total: 5}, {total: 4, shop: a}]
          shares: [{shop: a, part: 5, paid: null}, {shop: b, part: 2, paid: null}, {shop: a, part: 5, paid: null}]
      - send: {orders: [{value: {shop: a, n: 7}}]}
    views: {rare: [{shop: b, total: 5}], best: [{shop: a, n: 7}]}
  - name: the columns give the schemas
    inputs: {events: [{key: '{"shop":"a"}', value: {shop: a}}]}
    expect: {copies: [{key: '{"shop":"a"}', value: {shop: a}}]}
  - name: the job does not compute an unread column
    inputs: {orders: [{value: {shop: a, n: 0}}]}
    expect: {labels: [{value: {l: x, paid: null}}]}
    views: {rare: [{shop: a, total: 0}]}
`))
	if _, isSet := os.LookupEnv("SHOP_STAGE"); isSet || os.Getenv("SHOP_TTL") != "of the caller" {
		t.Error("the variables of the file have stayed")
	}
}

func TestWrongViewsFail(t *testing.T) {
	const row = "{shop: a, total: 0}"
	for check, want := range map[string]string{
		"views: {rare: []}":                         `+ {"shop":"a","total":0}`,
		"views: {rare: [" + row + ", " + row + "]}": `- {"shop":"a","total":0}`,
		"views: {rare: [" + row + "]}, expect: {}":  "labels",
		"views: {shares: []}":                       "the view shares cannot be computed",
		"views: {rate: []}":                         "a view of the script",
		"views: {}":                                 "needs the name of a CREATE VIEW",
		"expect: {rare: []}":                        "rare is a view",
	} {
		path := writeDeployed(t, " [{name: t, inputs: {orders: [{value: {shop: a, n: 0}}]}, "+check+"}]")
		var all []Result
		f, err := Load(t.Context(), path, nil)
		if err == nil {
			all, err = f.Run(t.Context(), Options{})
			f.Close()
		}
		if got := fmt.Sprint(all, err); !strings.Contains(got, want) {
			t.Errorf("%s gives %s, want %s", check, got, want)
		}
	}
}
