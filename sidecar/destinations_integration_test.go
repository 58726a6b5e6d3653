//go:build integration

package sidecar_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/remote/destination/sqltable"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/tests/duckdbtest"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/postgrestest"
)

func TestTypesReachBothDestinations(t *testing.T) {
	t.Parallel()
	server := postgrestest.Start(t)
	for _, format := range []string{"json", "avro", "protobuf", "json_schema"} {
		t.Run(format, func(t *testing.T) {
			t.Parallel()
			newFilesBench(t).throughFormat(server.Create(t), format)
		})
	}
	t.Run("sql", func(t *testing.T) {
		t.Parallel()
		newFilesBench(t).fromScript(server.Create(t))
	})
}

const typedOrder = `{"id":7,"who":"a/b","amount":19.90,"ts":"2026-01-31T08:00:00.120Z","d":"2026-01-31"}`

// awaitOrder waits for the Parquet file with typedOrder, and checks some of its columns.
func (b *filesBench) awaitOrder(columns, want string) {
	b.t.Helper()
	pattern := b.dir + "/who=a%2Fb/*.parquet"
	b.e.Until("a file", func(context.Context) error {
		if names, _ := filepath.Glob(pattern); names == nil {
			return fmt.Errorf("%+v", b.job.Status().Deliveries)
		}
		return nil
	})
	if got := strings.Join(duckdbtest.Query(b.t, "SELECT "+columns+" FROM '"+pattern+"'"), "\n"); got != want {
		b.t.Errorf("got %s, want %s", got, want)
	}
}

func (b *filesBench) throughFormat(db postgrestest.Database, format string) {
	c := b.load("p.yaml", fmt.Sprintf(`version: 1
job: $JOB
schema_registry: {url: "$REGISTRY"}
sources:
  src: {topic: $IN, format: json, fields: {id: int, who: string, amount: "decimal(12,2)", ts: timestamp, d: date}}
sinks:
  lake: {from: src, topic: $OUT, format: %[1]s, files: {path: "file://$DIR", partition_by: {who: who}, roll: {every: 1s}}}
  db: {from: src, topic: %[2]s, format: %[1]s, key_format: %[1]s, postgres: {url: %[3]q, table: t, key: k, create: true, rejects: r}}
`, format, b.counts, db.URL()))
	b.e.Produce(b.counts, kafkatest.Record{Key: []byte("junk"), Value: []byte("{}")})
	b.e.Produce(b.in, kafkatest.Record{Key: []byte("ann"), Value: []byte(typedOrder)})
	b.start()
	db.Await("SELECT k, id + 1, amount + 1, ts AT TIME ZONE 'UTC', d + 1 FROM t",
		"ann|8|20.90|2026-01-31 08:00:00.12|2026-02-01")
	b.awaitOrder("id + 1, who, amount, typeof(amount), ts, d + 1",
		"8|a/b|19.90|DECIMAL(12,2)|2026-01-31 08:00:00.12+00|2026-02-01")
	b.e.Produce(b.in, kafkatest.Record{Key: []byte("ann")})
	db.Await("SELECT count(*), (SELECT count(*) FROM r) FROM t", "0|1")
	b.redriveOrder(db, c)
	b.stop()
}

// redriveOrder has an order rejected. The redrive must decode the topic to find it there.
func (b *filesBench) redriveOrder(db postgrestest.Database, c *config.Config) {
	db.Query("TRUNCATE r; ALTER TABLE t ADD CONSTRAINT never CHECK (false)")
	b.e.Produce(b.in, kafkatest.Record{Key: []byte("ann"), Value: []byte(typedOrder)})
	db.Await("SELECT count(*) FROM r", "1")
	db.Query("ALTER TABLE t DROP CONSTRAINT never")

	c.Kafka.Brokers = b.e.Brokers()
	report, err := sidecar.RedriveRejects(b.t.Context(), c, "db", sqltable.RedriveOptions{})
	if err != nil || report.Written != 1 {
		b.t.Errorf("got %+v, %v", report, err)
	}
}

func (b *filesBench) fromScript(db postgrestest.Database) {
	db.Query(`CREATE ROLE script LOGIN SUPERUSER PASSWORD 'a +&@%/b'; CREATE TABLE one (id int PRIMARY KEY, ` +
		`total numeric)`)
	jdbc := func(table string) string {
		return fmt.Sprintf(`WITH ('connector' = 'jdbc', 'url' = 'jdbc:postgresql://127.0.0.1:%s/%s', 'username' = 'script',
			'weir.postgres.create' = 'true',
			'password' = 'a +&@%%/b', 'table-name' = '%s', 'topic' = '%s');`, db.Port, db.Name, table, b.e.CreateTopic(table, 2))
	}
	const columns = "(id INT, who STRING, amount DECIMAL(12, 2), ts TIMESTAMP(3), d DATE)"
	b.load("job.sql", `SET 'pipeline.name' = '$JOB';
CREATE TABLE src `+columns+` WITH ('connector' = 'kafka', 'topic' = '$IN', 'format' = 'json');
CREATE TABLE lake `+columns+` PARTITIONED BY (who) WITH ('connector' = 'filesystem', 'topic' = '$OUT', 'path' = '$DIR',
  'format' = 'parquet', 'sink.rolling-policy.rollover-interval' = '1 s');
CREATE TABLE t1 (id INT PRIMARY KEY NOT ENFORCED, total DECIMAL(38, 2)) `+jdbc("one")+`
CREATE TABLE t2 (who STRING, ts TIMESTAMP(3), n BIGINT, PRIMARY KEY (who, ts) NOT ENFORCED) `+jdbc("two")+`
CREATE TABLE t3 (d DATE, ts TIMESTAMP_LTZ(3)) `+jdbc("log")+`
CREATE TABLE t4 (ts TIMESTAMP_LTZ(3) PRIMARY KEY NOT ENFORCED, n BIGINT) `+jdbc("times")+`
INSERT INTO t4 SELECT ts, COUNT(*) FROM src GROUP BY ts;
INSERT INTO lake SELECT * FROM src;
INSERT INTO t1 SELECT id, SUM(amount) FROM src GROUP BY id;
INSERT INTO t2 SELECT who, ts, COUNT(*) FROM src GROUP BY who, ts HAVING COUNT(*) < 2;
INSERT INTO t3 SELECT d, ts FROM src;`)
	b.e.Produce(b.in, kafkatest.Record{Value: []byte(typedOrder)})
	b.start()
	b.awaitOrder("id + 1, who, amount, ts, typeof(ts), d + 1", "8|a/b|19.90|2026-01-31 08:00:00.12|TIMESTAMP|2026-02-01")
	db.Await("TABLE two", "a/b|2026-01-31 08:00:00.12|1")
	db.Await("SELECT d, ts AT TIME ZONE 'UTC' FROM log", "2026-01-31|2026-01-31 08:00:00.12")
	b.e.Produce(b.in, kafkatest.Record{Value: []byte(typedOrder)})
	db.Await("SELECT ts AT TIME ZONE 'UTC', n FROM times", "2026-01-31 08:00:00.12|2")
	db.Await("TABLE one", "7|39.80")
	db.Await("SELECT count(*) FROM two", "0")
	b.stop()
}

func TestTimeAndBytesReachBothDestinations(t *testing.T) {
	testrun.OnlyLong(t, "TestTypesReachBothDestinations")
	t.Parallel()
	db, b := postgrestest.Start(t), newFilesBench(t)

	script := `SET 'pipeline.name' = '$JOB';
CREATE TABLE src (who STRING, t TIME(3), b BYTES) WITH ('connector' = 'kafka', 'topic' = '$IN', 'format' = 'json');
CREATE TABLE lake (who STRING, t TIME(3), b BYTES, ts ARRAY<TIME(3)>, r ROW<b BYTES>) PARTITIONED BY (who)
  WITH ('connector' = 'filesystem', 'topic' = '$OUT', 'path' = '$DIR', 'format' = 'parquet',
    'sink.rolling-policy.rollover-interval' = '1 s', 'sink.partition-commit.policy.kind' = 'success-file');
INSERT INTO lake SELECT who, t, b, ARRAY[t], ROW(b) FROM src;`
	keys := map[string]string{
		"appended": "", "by_time": ", PRIMARY KEY (t)", "by_bytes": ", PRIMARY KEY (b)", "by_both": ", PRIMARY KEY (t, b)",
	}
	for table, key := range keys {
		script += fmt.Sprintf(`CREATE TABLE %[1]s (t TIME(3), b BYTES%[2]s) WITH ('connector' = 'jdbc', 'url' = '%[3]s',
			'table-name' = '%[1]s', 'topic' = '%[4]s', 'weir.postgres.create' = 'true');
			INSERT INTO %[1]s SELECT t, b FROM src WHERE t IS NOT NULL;`, table, key, db.URL(), b.e.CreateTopic(table, 1))
	}
	b.load("job.sql", script)

	for _, members := range []string{`"t":"23:59:59.999","b":"AP9c"`, `"t":"00:00:00","b":""`, `"t":null`} {
		b.e.Produce(b.in, kafkatest.Record{Key: []byte("k"), Value: []byte(`{"who":"a/b",` + members + "}")})
	}
	b.start()

	for table := range keys {
		db.Await("SELECT t, pg_typeof(t) = 'time'::regtype, encode(b, 'hex') FROM "+table,
			"00:00:00|t|", "23:59:59.999|t|00ff5c")
	}
	b.awaitOrder("typeof(t), typeof(b), concat_ws(',', t, hex(b), ts[1], hex(r.b))",
		"TIME|BLOB|23:59:59.999,00FF5C,23:59:59.999,00FF5C\nTIME|BLOB|00:00:00,,00:00:00,\nTIME|BLOB|")
	b.e.Until("the success file", func(context.Context) error {
		_, err := os.Stat(b.dir + "/who=a%2Fb/_SUCCESS")
		return err
	})
	b.stop()
}
