package sql

import (
	"encoding/binary"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"
	"github.com/twmb/franz-go/pkg/sr/srfake"

	"github.com/weirstream/weir/app/query"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// The expected bytes follow from the specifications of Avro and IEEE 754.
func TestRowsAreWrittenAndReadInTheirEncoding(t *testing.T) {
	const (
		avro    = "'format' = 'avro'"
		rawKey  = avro + ", 'key.format' = 'raw', 'key.fields' = 'k', 'value.fields-include' = 'EXCEPT_KEY'"
		raw     = "'format' = 'raw'"
		avroKey = raw + ", 'key.format' = 'avro', 'key.fields' = 'k_b;k_a', 'key.fields-prefix' = 'k_', " +
			"'value.fields-include' = 'EXCEPT_KEY'"
		derived = "'format' = 'avro-confluent', 'avro-confluent.url' = '${TEST_REGISTRY}', 'weir.schema.subject' = 'fine'"
		inline  = `'format' = 'avro-confluent', 'avro-confluent.url' = '${TEST_REGISTRY}', 'avro-confluent.schema' = '{
			"type":"record","name":"r","fields":[{"name":"t","type":{"type":"long","logicalType":"timestamp-millis"}}]}'`
	)
	server := srfake.New()
	defer server.Close()
	t.Setenv("TEST_REGISTRY", server.URL())

	for _, c := range []struct{ columns, options, row, key, value string }{
		{"a INT NOT NULL, b BIGINT, s STRING, f FLOAT, d DOUBLE", avro, `{"a":-1,"b":null,"s":"x","f":1.5,"d":2}`,
			"", "01" + "00" + "020278" + "020000c03f" + "020000000000000040"},
		{"n DECIMAL(4,2), d DATE, t TIMESTAMP(3), u TIMESTAMP_LTZ(6), b BYTES, c TIME(3)", avro,
			`{"n":1.25,"d":"1970-01-03","t":"1970-01-01 00:00:01","u":"1970-01-01 00:00:00.001Z","b":"/w==","c":"00:00:01"}`,
			"", "02027d" + "0204" + "02d00f" + "02d00f" + "0202ff" + "02d00f"},
		{"r ROW<a ARRAY<BOOLEAN>, m MAP<STRING, ROW<t TIMESTAMP(3)>>>", avro,
			`{"r":{"a":[true,null],"m":{"x":{"t":"1970-01-01 00:00:01"}}}}`, "", "02" + "020402010000" + "020202780202d00f00"},
		{"t TIMESTAMP(9)", avro, `{"t":"1970-01-01 00:00:00.001"}`, "", "02" + "80897a"},
		{"t TIMESTAMP(9), u TIMESTAMP_LTZ(5), a ARRAY<TIMESTAMP>", avro,
			`{"t":"1969-12-31 23:59:59.999999999","u":"1970-01-01 00:00:00.00001Z","a":["1970-01-01 00:00:00.000002"]}`,
			"", "0201" + "0214" + "0202020400"},
		{"t TIMESTAMP(9)", "'format' = 'csv'", `{"t":"0000-01-01 00:00:00.000000001"}`,
			"", fmt.Sprintf("%x", "0000-01-01 00:00:00.000000001")},
		{"d INTERVAL DAY TO SECOND, m INTERVAL YEAR", avro, `{"d":-1,"m":2}`, "", "0201" + "0204"},
		{"k SMALLINT, n INT", rawKey, `{"k":-32768,"n":1}`, "8000", "0202"},
		{"k TINYINT, n INT", rawKey, `{"k":-2,"n":1}`, "fe", "0202"},
		{"k FLOAT, n INT", rawKey, `{"k":0.1,"n":1}`, "3dcccccd", "0202"},
		{"k DOUBLE, n INT", rawKey, `{"k":-0.1,"n":1}`, "bfb999999999999a", "0202"},
		{"k DOUBLE, n INT", rawKey, `{"k":1e+300,"n":1}`, "7e37e43c8800759c", "0202"},
		{"k BOOLEAN, n INT", rawKey, `{"k":false,"n":1}`, "00", "0202"},
		{"v TINYINT", raw, `{"v":-128}`, "", "80"},
		{"v SMALLINT", raw, `{"v":258}`, "", "0102"},
		{"v INT", raw, `{"v":-2}`, "", "fffffffe"},
		{"v BIGINT", raw, `{"v":9223372036854775807}`, "", "7fffffffffffffff"},
		{"v FLOAT", raw, `{"v":0.1}`, "", "3dcccccd"},
		{"v DOUBLE", raw, `{"v":2}`, "", "4000000000000000"},
		{"k_a INT NOT NULL, k_b STRING, v BOOLEAN", avroKey, `{"k_a":7,"k_b":"x","v":true}`, "020278" + "0e", "01"},
		{"k_a FLOAT, k_b TIMESTAMP(3), v BOOLEAN", avroKey, `{"k_a":0.1,"k_b":"1970-01-01 00:00:01","v":false}`,
			"02d00f" + "02cdcccc3d", "00"},
		{"k_a BYTES, k_b DATE, v BOOLEAN", avroKey, `{"k_a":"/w==","k_b":null,"v":true}`, "00" + "0202ff", "01"},
		{"t TIMESTAMP(3)", inline, `{"t":"1970-01-01 00:00:01"}`, "", "0000000001" + "d00f"},
		{"t TIMESTAMP(6), u TIMESTAMP_LTZ(9)", derived,
			`{"t":"1970-01-01 00:00:00.000001","u":"1970-01-01 00:00:00.000000002Z"}`, "", "0000000002" + "0202" + "0204"},
	} {
		tables := fmt.Sprintf(`SET pipeline.name=shop; SET table.local-time-zone=Asia/Tokyo;
			CREATE TABLE plain (%s) WITH ('connector' = 'kafka', 'topic' = 'plain', 'format' = 'json');
			CREATE TABLE coded WITH ('topic' = 'coded', %s) LIKE plain;`, c.columns, c.options)

		writer := startWithSchemas(t, tables+"INSERT INTO coded SELECT * FROM plain")
		appendAndCommit(t, writer, "plain", []record.Record{{Value: []byte(c.row)}})
		if r := writer.Output("coded")[0]; fmt.Sprintf("%x %x", r.Key, r.Value) != c.key+" "+c.value {
			t.Errorf("%s: wrote %x %x, want %s %s", c.columns, r.Key, r.Value, c.key, c.value)
		}

		reader := startWithSchemas(t, tables+"INSERT INTO plain SELECT * FROM coded")
		appendAndCommit(t, reader, "coded", writer.Output("coded"))
		if got := reader.Output("plain")[0].Value; string(got) != c.row {
			t.Errorf("read %s, want %s", got, c.row)
		}
	}
}

func TestChangeEventsInAvro(t *testing.T) {
	server := srfake.New()
	defer server.Close()
	const id = `{"name":"id","type":"int"}`
	server.SeedSchema("a-key", 1, 1, sr.Schema{Schema: `{"type":"record","name":"Key","fields":[` + id + `]}`})
	server.SeedSchema("a-value", 1, 2, sr.Schema{Schema: `{"type":"record","name":"Envelope","fields":[
		{"name":"before","type":["null",{"type":"record","name":"Value","fields":[` + id + `,
		  {"name":"n","type":{"type":"bytes","logicalType":"decimal","precision":4,"scale":2}},
		  {"name":"t","type":{"type":"long","connect.name":"io.debezium.time.MicroTimestamp"}}]}]},
		{"name":"after","type":["null","Value"]},{"name":"op","type":"string"}]}`})

	job := startWithSchemas(t, `SET pipeline.name=shop;
		CREATE TABLE a (id INT PRIMARY KEY, n DECIMAL(4,2), t TIMESTAMP(6)) WITH ('connector' = 'kafka', 'topic' = 'a',
		  'format' = 'debezium-avro-confluent', 'debezium-avro-confluent.url' = '`+server.URL()+`');
		CREATE TABLE b (PRIMARY KEY (t)) WITH ('connector' = 'upsert-kafka', 'topic' = 'b', 'key.format' = 'json',
		  'value.format' = 'json') AS SELECT t, SUM(n) AS n FROM a GROUP BY t`)
	for _, e := range []struct{ op, id, cents byte }{{'c', 1, 10}, {'c', 2, 20}, {'c', 3, 1}, {'u', 1, 50}, {'d', 2, 20}} {
		before, after := []byte{0}, binary.AppendVarint([]byte{2, 2 * e.id, 2, e.cents}, 1_000_001)
		if e.op == 'd' {
			before, after = after, before
		}
		value := fmt.Appendf([]byte{0, 0, 0, 0, 2}, "%s%s\x02%c", before, after, e.op)
		appendAndCommit(t, job, "a", []record.Record{{Key: []byte{0, 0, 0, 0, 1, 2 * e.id}, Value: value}})
	}

	written := job.Output("b")
	if got := string(written[len(written)-1].Value); got != `{"t":"1970-01-01 00:00:01.000001","n":0.51}` {
		t.Errorf("the last row is %s", got)
	}
}

func TestADerivedAvroSchemaHasRows(t *testing.T) {
	server := srfake.New()
	defer server.Close()
	job := startWithSchemas(t, `SET pipeline.name=shop;
		CREATE TABLE a (r ROW<s STRING, t TIMESTAMP(3), items ARRAY<ROW<n INT>>>)
		  WITH ('connector' = 'kafka', 'topic' = 'a', 'format' = 'json');
		CREATE TABLE b WITH ('connector' = 'kafka', 'topic' = 'b', 'format' = 'avro-confluent',
		  'avro-confluent.url' = '`+server.URL()+`') AS SELECT * FROM a`)
	const row = `{"r":{"t":"1970-01-01 00:00:00.005","items":[{"n":3},null]}}`
	appendAndCommit(t, job, "a", []record.Record{{Value: []byte(row)}})

	// Each value follows the branch of its union: 0 for null, and otherwise 2.
	if got := fmt.Sprintf("%d", job.Output("b")[0].Value[5:]); got != "[2 0 2 10 2 4 2 2 6 0 0]" {
		t.Errorf("the value is %s", got)
	}
}

func TestCSVFilesHaveTheColumnsOfTheirTable(t *testing.T) {
	t.Setenv("WEIR__JOB", "shop")
	c, err := config.Parse("job.sql", []byte(`SET 'pipeline.name' = 'Orders to the lake';
		CREATE TABLE a (z INT, p STRING, b STRING) WITH ('connector' = 'kafka', 'topic' = 'a', 'format' = 'json');
		CREATE TABLE b PARTITIONED BY (p) WITH ('connector' = 'filesystem', 'path' = '/lake', 'format' = 'csv',
		  'csv.field-delimiter' = ';', 'csv.null-literal' = 'none') AS SELECT * FROM a`), nil)
	must(t, err)

	sink := c.Graph.Sinks[0]
	target := topology.DestinationOf(&sink).Files
	row, err := target.NewRowEncoder(target.Fields)([]byte(`{"b":null,"p":"x","z":1}`))
	if string(row) != "1;none" || err != nil || sink.Topic != "shop-b" {
		t.Errorf("topic %s has the row %q, with the error %v", sink.Topic, row, err)
	}
}

func TestAnErrorHidesThePathOfAFunction(t *testing.T) {
	got := ask(t, `CREATE FUNCTION f(n INT) RETURNS INT WITH ('url' = 'http://127.0.0.1/hunter2', 'socket' = 'no.sock');
		SELECT f(1)`, nil, query.Options{Final: true})
	if strings.Contains(got, "hunter2") || !strings.Contains(got, "is unavailable") {
		t.Error(got)
	}
}
