package config

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/topology"
)

// conflictScript takes the key and further options of the table db, and the statements that write it.
const conflictScript = `SET 'pipeline.name' = 'j'; SET 'table.exec.state.ttl' = '0'; SET 'weir.order' = 'arrival';
CREATE TABLE t (s STRING, n BIGINT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts)
  WITH ('connector' = 'kafka', 'topic' = 't', 'format' = 'json', 'weir.on_late' = 'drop');
CREATE TABLE db (s STRING %s, n BIGINT)
  WITH ('connector' = 'jdbc', 'url' = 'postgres://127.0.0.1:1/shop', 'table-name' = 'names'%s);
%s`

const (
	insertNew = "INSERT INTO db SELECT s, n FROM t ON CONFLICT DO NOTHING;"
	primary   = "PRIMARY KEY NOT ENFORCED"
)

func TestDoNothingMakesASinkThatOnlyInserts(t *testing.T) {
	for _, c := range []struct{ key, options, inserts string }{
		{primary, "", insertNew},
		{"", "", insertNew},
		{primary, "", insertNew + insertNew},
		{primary, ", 'sink.buffer-flush.max-rows' = '100'", insertNew},
		{primary, ", 'weir.postgres.on_conflict' = 'nothing'", "INSERT INTO db SELECT s, n FROM t"},
		{primary, "", `INSERT INTO db SELECT s, SUM(n) FROM t GROUP BY s, TUMBLE(ts, INTERVAL '1' DAY)
			ON CONFLICT DO NOTHING`},
		{primary, "", "INSERT INTO db SELECT DISTINCT s, 0 FROM t ON CONFLICT DO NOTHING"},
		{primary, "", "INSERT INTO db SELECT DISTINCT s, n FROM t ON CONFLICT DO NOTHING"},
		{"", "", "INSERT INTO db SELECT DISTINCT s, n FROM t ON CONFLICT DO NOTHING"},
		{primary, "", "INSERT INTO db SELECT s, 0 FROM t GROUP BY s ON CONFLICT DO NOTHING;" + insertNew},
		{primary, "", "INSERT INTO db SELECT s, n FROM t UNION SELECT s, -n FROM t ON CONFLICT DO NOTHING"},
		{primary, "", `SET 'table.exec.state.ttl' = '1 d'; CREATE VIEW v AS SELECT DISTINCT s FROM t;
			INSERT INTO db SELECT s, 0 FROM v WHERE s <> '' ON CONFLICT DO NOTHING`},
	} {
		conf, err := Parse("job.sql", fmt.Appendf(nil, conflictScript, c.key, c.options, c.inserts), nil)
		if err != nil {
			t.Fatalf("%+v: %v", c, err)
		}
		sink := &conf.Graph.Sinks[0]
		if !topology.DestinationOf(sink).Table.KeepsRows || topology.UseOf(conf.Graph, sink.Topic).Upserts {
			t.Errorf("%+v: the sink upserts, or its topic holds upserts", c)
		}
	}
}

func TestDoNothingIsRefusedWhereItCannotHold(t *testing.T) {
	const sums = "INSERT INTO db SELECT s, SUM(n) FROM t GROUP BY s"
	for _, c := range []struct{ key, options, inserts, want string }{
		{primary, "", sums + ", n ON CONFLICT DO NOTHING", "for a query whose rows change"},
		{primary, "", "INSERT INTO db SELECT DISTINCT s, SUM(n) FROM t GROUP BY s, n ON CONFLICT DO NOTHING", "rows change"},
		{"", "", sums + " ON CONFLICT DO NOTHING", "the rows of the query change"},
		{primary, ", 'weir.postgres.on_conflict' = 'nothing'", sums, "whose rows change"},
		{primary, "", insertNew + "INSERT INTO db SELECT s, -n FROM t", "only some statements"},
		{primary, "", sums + ";" + insertNew, "only some statements"},
		{primary, ", 'weir.emit' = 'on_checkpoint'", insertNew, "needs the first record"},
		{"", ", 'weir.postgres.create' = 'true'", insertNew, "needs a unique index"},
	} {
		_, err := Parse("job.sql", fmt.Appendf(nil, conflictScript, c.key, c.options, c.inserts), nil)
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

func TestDoDeduplicateIsTheWayOnForChangingRows(t *testing.T) {
	const sums = "INSERT INTO db SELECT s, SUM(n) FROM t GROUP BY s ON CONFLICT DO "
	_, err := Parse("job.sql", fmt.Appendf(nil, conflictScript, primary, "", sums+"NOTHING"), nil)
	if err == nil || !strings.Contains(err.Error(), "write DO DEDUPLICATE") {
		t.Errorf("got %v", err)
	}

	conf, err := Parse("job.sql", fmt.Appendf(nil, conflictScript, primary, "", sums+"DEDUPLICATE"), nil)
	if err != nil {
		t.Fatal(err)
	}
	if topology.DestinationOf(&conf.Graph.Sinks[0]).Table.KeepsRows {
		t.Error("the sink does not upsert")
	}
}

func TestDoNothingIsRefusedForATopicThatOverwritesADatabase(t *testing.T) {
	const statements = `CREATE TABLE copied (s STRING PRIMARY KEY NOT ENFORCED, n BIGINT) WITH (
  'connector' = 'upsert-kafka', 'topic' = 'copied', 'key.format' = 'json', 'value.format' = 'json'%s);
INSERT INTO copied SELECT s, SUM(n) FROM t GROUP BY s ON CONFLICT DO NOTHING`
	for options, refused := range map[string]bool{
		"": false,
		", 'weir.postgres.url' = 'postgres://127.0.0.1:1/shop', 'weir.postgres.table' = 'n', 'weir.postgres.key' = 's'": true,
	} {
		_, err := Parse("job.sql", fmt.Appendf(nil, conflictScript, primary, "", fmt.Sprintf(statements, options)), nil)
		if (err != nil) != refused || refused && !strings.Contains(err.Error(), "whose rows change") {
			t.Errorf("%q: got %v", options, err)
		}
	}
}
