package config

import (
	"fmt"
	"reflect"
	"regexp"
	"strings"
	"testing"
)

const scriptWithManyOptions = `
SET 'pipeline.name' = 'shop'; SET 'parallelism.default' = '-1'; SET 'execution.checkpointing.interval' = '5 s';
SET 'table.exec.state.ttl' = '1 d'; SET 'table.local-time-zone' = 'Asia/Tokyo'; SET 'weir.order' = 'time';
SET 'table.exec.source.idle-timeout' = '1 min'; SET 'table.exec.sink.not-null-enforcer' = 'drop';
CREATE TABLE a (k_id INT, n INT, ts TIMESTAMP_LTZ(3), p AS PROCTIME(), WATERMARK FOR ts AS ts) WITH (
  'connector' = 'kafka', 'properties.security.protocol' = 'SSL',
  'topic' = 'a', 'format' = 'json', 'json.ignore-parse-errors' = 'true', 'key.format' = 'json',
  'key.fields' = 'k_id', 'key.fields-prefix' = 'k_', 'value.fields-include' = 'EXCEPT_KEY',
  'scan.startup.mode' = 'timestamp', 'scan.startup.timestamp-millis' = '1767225600000', 'weir.on_late' = 'drop',
  'properties.ssl.enabled.protocols' = 'TLSv1.2', 'properties.key.serializer' = 'ByteArraySerializer');
CREATE TABLE changes (n INT PRIMARY KEY) WITH (
  'connector' = 'kafka', 'topic' = 'c', 'format' = 'debezium-json', 'weir.primary_key' = '',
  'properties.security.protocol' = 'SSL', 'properties.ssl.endpoint.identification.algorithm' = '');
CREATE TABLE made (n INT) WITH ('connector' = 'datagen', 'number-of-rows' = '5', 'fields.n.max' = '9',
  'fields.n.null-rate' = '0.5');
CREATE TABLE nowhere WITH ('connector' = 'blackhole') AS SELECT * FROM changes;
CREATE TABLE db (n BIGINT PRIMARY KEY, c BIGINT) WITH ('connector' = 'jdbc', 'url' = 'postgresql://localhost/shop',
  'table-name' = 't', 'sink.buffer-flush.max-rows' = '100', 'lookup.cache.max-rows' = '-1', 'lookup.cache.ttl' = '1 s');
INSERT INTO db SELECT HOUR(ts), SUM(k_id) FROM a GROUP BY HOUR(ts);
CREATE TABLE archive WITH ('connector' = 'filesystem', 'path' = 's3a://bucket/a', 'format' = 'csv',
  'csv.null-literal' = '', 'sink.rolling-policy.file-size' = '64MB', 'sink.rolling-policy.rollover-interval' = '1 h')
AS SELECT c FROM a LEFT JOIN db FOR SYSTEM_TIME AS OF a.p ON a.n = db.n;
`

func TestAVariableMeansItsValueInEveryOption(t *testing.T) {
	want, err := Parse("job.sql", []byte(scriptWithManyOptions), nil)
	if err != nil {
		t.Fatal(err)
	}

	const whole = scriptWithManyOptions
	for _, at := range regexp.MustCompile(`'[^' ]+' = '([^']*)'`).FindAllStringSubmatchIndex(whole, -1) {
		option := whole[at[0]:at[1]]
		t.Setenv("SHOP_OPTION", whole[at[2]:at[3]])
		got, err := Parse("job.sql", []byte(whole[:at[2]]+"${SHOP_OPTION}"+whole[at[3]:]), nil)
		if err != nil {
			t.Errorf("%s: %v", option, err)
			continue
		}
		got.Spec.Variables = nil // they serve only to name a variable in an error
		if !reflect.DeepEqual(got.Spec, want.Spec) || !reflect.DeepEqual(got.Settings(), want.Settings()) {
			t.Errorf("a variable in %s gives another job", option)
		}
	}
}

func TestErrorsNameAVariableWithoutItsValue(t *testing.T) {
	t.Setenv("SHOP_SECRET", "hush")
	for _, script := range []string{
		scriptWith(", 'connector' = '?'"), scriptWith(", 'scan.startup.mode' = '?'"),
		scriptWith(", 'properties.security.protocol' = 'SASL_SSL', 'properties.sasl.mechanism' = 'PLAIN', " +
			"'properties.sasl.jaas.config' = '?'"),
		scriptWith("") + "SET 'table.local-time-zone' = '?'", scriptWith("") + "SET 'table.exec.state.ttl' = '?'",
	} {
		for value, want := range map[string]string{
			"${SHOP_SECRET}": "job.sql:1:", "${SHOP_UNSET}": "SHOP_UNSET is not set", "${a hush}": "expected ${NAME}",
		} {
			_, err := Parse("job.sql", []byte(strings.Replace(script, "?", value, 1)), nil)
			if got := fmt.Sprint(err); !strings.Contains(got, want) || strings.Contains(got, "hush") {
				t.Errorf("%s in %s gives %s", value, script, got)
			}
		}
	}
}

const ordersOfShop = `SET 'pipeline.name' = 'shop';
CREATE TABLE orders (k INT) WITH ('connector' = 'kafka', 'topic' = 'orders', 'format' = 'json');
CREATE VIEW counts AS SELECT k, COUNT(*) AS n FROM orders GROUP BY k;
`

// countsInto declares an upsert table, and fills it from ordersOfShop.
func countsInto(table, topic string) string {
	return fmt.Sprintf(`CREATE TABLE %s (k INT PRIMARY KEY, n BIGINT) WITH ('connector' = 'upsert-kafka',
  'topic' = '%s', 'key.format' = 'json', 'value.format' = 'json'); INSERT INTO %[1]s SELECT * FROM counts;
`, table, topic)
}

func TestAVariableDoesNotHideASharedTopic(t *testing.T) {
	t.Setenv("SHOP_TOPIC", "totals")
	for want, second := range map[string]string{
		"several statements write to it": countsInto("b", "totals"),
		"a topic of its own":             "CREATE MATERIALIZED VIEW b WITH ('topic' = 'totals') AS SELECT * FROM counts;",
		"does not serve counts":          countsInto("b", "totals") + "CREATE INDEX ON counts (n);",
	} {
		for topic, shared := range map[string]bool{
			"totals": true, "${SHOP_TOPIC}": true, "${SHOP_UNSET:totals}": true, "${SHOP_TOPIC}-2": false,
		} {
			script := "SET 'table.exec.mini-batch.enabled' = 'true';" + ordersOfShop + countsInto("a", topic) + second
			c, err := Parse("job.sql", []byte(script), nil)
			if got := fmt.Sprint(err, c.Warnings); strings.Contains(got, want) != shared {
				t.Errorf("topic %s gives %s; expected %q: %v", topic, got, want, shared)
			}
		}
	}
}

func TestAnUnsetVariableInATopicIsOneError(t *testing.T) {
	for _, script := range []string{
		ordersOfShop + countsInto("a", "${SHOP_UNSET}"),
		strings.Replace(ordersOfShop, "'orders'", "'${SHOP_UNSET}'", 1) + countsInto("a", "totals"),
	} {
		_, err := Parse("job.sql", []byte(script), nil)
		if got := fmt.Sprint(err); !strings.Contains(got, "SHOP_UNSET is not set") || strings.Count(got, "job.sql") != 1 {
			t.Errorf("%s gives %s", script, got)
		}
	}
}
