package views_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/app/trialschema"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/contracts/viewdef"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

const sqlHead = `SET 'pipeline.name' = 'j'; SET 'table.exec.state.ttl' = '0';
CREATE TABLE orders (id STRING PRIMARY KEY, shop STRING, n INT, price DECIMAL(6,2), tags ARRAY<STRING>)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'orders', 'key.format' = 'raw', 'value.format' = 'json');
`

const yamlHead = `version: 1
job: j
sources:
  orders: {topic: orders, format: json, table: true, fields: {shop: string, n: int, price: "decimal(6,2)"}}
`

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func load(t testing.TB, text string) (*config.Local, error) {
	file := filepath.Join(t.TempDir(), "job.sql")
	if strings.HasPrefix(text, "version") {
		file += ".yaml"
	}
	must(t, os.WriteFile(file, []byte(text), 0o600))
	return config.LoadLocal(file)
}

func compile(t testing.TB, text string) *topology.Graph {
	t.Helper()
	local, err := load(t, text)
	must(t, err)
	schemas, err := trialschema.Start(t.Context(), local, trialschema.Options{Offline: true})
	must(t, err)
	t.Cleanup(schemas.Close)
	g, err := schemas.Compile(t.Context(), nil, local.Config.Spec)
	must(t, err)
	return g
}

// wantRows runs a job on two orders, deletes the second, and compares the keys and rows of the first view.
func wantRows(t *testing.T, text, want string) {
	t.Helper()
	g := compile(t, text)
	job, err := offline.Start(offline.Options{Graph: g})
	must(t, err)
	defer job.Close()
	for _, r := range []record.Record{
		{Key: []byte("1"), Value: []byte("{\"id\":\"1\",\n" + `"shop":"a,\"b","n":7,"price":1.50,"tags":["x"]}`)},
		{Key: []byte("2"), Value: []byte(`{"id":"2","shop":"null","n":-8,"price":2.25}`)},
		{Key: []byte("2")},
	} {
		_, err := job.Append("orders", r)
		must(t, errors.Join(err, job.Commit(t.Context())))
	}

	view := topology.ViewsOf(g)[0]
	decoder, rows := view.NewDecoder(), map[string]string{}
	for _, r := range job.Output(view.Topic) {
		c, err := decoder.Decode(t.Context(), &r)
		must(t, err)
		key := fmt.Sprintf("%s", c.Key)
		rows[key] = key + " " + string(c.Row)
		if c.Row == nil {
			delete(rows, key)
		}
	}
	if got := strings.Join(slices.Sorted(maps.Values(rows)), "\n"); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func sqlView(key, options, columns string) string {
	return fmt.Sprintf("%sCREATE MATERIALIZED VIEW v (PRIMARY KEY (%s)) WITH ('topic' = 'v', %s) AS SELECT %s FROM orders",
		sqlHead, key, options, columns)
}

func sqlTable(key, options string) string {
	return sqlHead + `CREATE TABLE v (shop STRING, n INT, price DECIMAL(6,2), tags ARRAY<STRING>, ok BOOLEAN, d DATE,
  x STRING, PRIMARY KEY (` + key + `)) WITH ('connector' = 'upsert-kafka', 'topic' = 'v', ` + options + `);
INSERT INTO v SELECT shop, n, price, tags, n > 0, DATE '2026-01-31', NULL FROM orders`
}

func TestSQLRowsAreTheSameInEachFormat(t *testing.T) {
	const row = ` {"shop":"a,\"b","n":7,"price":1.50,"tags":["x"],"ok":true,"d":"2026-01-31","x":null}`
	keys := map[string]string{"shop": `["a,\"b"]`, "n": "[7]", "shop, ok, n": `["a,\"b" true 7]`}
	for key, values := range keys {
		for _, keyFormat := range []string{"json", "raw", "csv", "avro", "avro-confluent"} {
			if keyFormat == "raw" && strings.Contains(key, ",") {
				continue
			}
			for _, format := range []string{"json", "csv", "avro", "avro-confluent"} {
				for _, include := range []string{"ALL", "EXCEPT_KEY"} {
					options := fmt.Sprintf("'key.format' = '%s', 'format' = '%s', 'value.fields-include' = '%s'",
						keyFormat, format, include)
					t.Run(key+options, func(t *testing.T) { wantRows(t, sqlTable(key, options), values+row) })
				}
			}
		}
	}
}

func TestSQLRowsWithOtherOptions(t *testing.T) {
	const raw = "'key.format' = 'raw', 'format' = 'raw', 'value.fields-include' = 'EXCEPT_KEY'"
	const jdbc = "'connector' = 'jdbc', 'url' = 'jdbc:postgresql://localhost/d', 'table-name' = 't'"
	for _, c := range [][4]string{
		{"id", raw, "id, n", `["1"] {"id":"1","n":7}`},
		{"n", raw, "id, n", `[7] {"id":"1","n":7}`},
		{"k", raw, "CAST(id AS BYTES) k, CAST(id AS BYTES) b", `["MQ=="] {"k":"MQ==","b":"MQ=="}`},
		{"k_n", "'key.fields-prefix' = 'k_', 'value.fields-include' = 'EXCEPT_KEY'", "n k_n, id n", `[7] {"k_n":7,"n":"1"}`},
		{"x, n", "'key.format' = 'csv'", "NULLIF(id, id) x, n", `[null 7] {"x":null,"n":7}`},
		{"x", "'key.format' = 'csv'", "NULLIF(id, '1') x, n", `[null] {"x":null,"n":7}`},
		{"n", jdbc, "id, n", `[7] {"id":"1","n":7}`},
		{"id", jdbc, "id, n", `["1"] {"id":"1","n":7}`},
		{"n, id", jdbc, "id, n", `[7 "1"] {"id":"1","n":7}`},
	} {
		t.Run(c[0], func(t *testing.T) { wantRows(t, sqlView(c[0], c[1], c[2]), c[3]) })
	}
}

func yamlView(operator, sink string) string {
	return fmt.Sprintf("%soperators: {o: {from: orders, %s}}\nsinks: {v: {from: o, topic: v, %s}}",
		yamlHead, operator, sink)
}

func TestYAMLKeysAreTheSameInEachFormat(t *testing.T) {
	const both = `["a,\"b" 7] {"shop":"a,\"b","n":7,"c":1}`
	for key, want := range map[string]string{
		"shop": `["a,\"b"] {"shop":"a,\"b","c":1}`, "n": `[7] {"n":7,"c":1}`, "n + 1": `[8] {"key":8,"c":1}`,
		"[shop, n]": both, "{shop: shop, n: n}": both,
	} {
		for _, format := range []string{"raw", "json", "csv", "avro", "protobuf", "json_schema"} {
			text := yamlView("key: '"+key+"', aggregate: {c: count()}", "key_format: "+format)
			t.Run(key+format, func(t *testing.T) { wantRows(t, text, want) })
		}
	}
}

func TestYAMLRows(t *testing.T) {
	const count = "key: n, aggregate: {c: count()}"
	for _, c := range [][3]string{
		{count, "format: avro, key_format: int32", `[7] {"n":7,"c":1}`},
		{count, "format: protobuf", `[7] {"n":7,"c":1}`},
		{count, "format: json_schema", `[7] {"n":7,"c":1}`},
		{count, "format: int64", `[7] {"n":7,"c":1}`},
		{count, "format: string, view: {key: size}", `[7] {"size":7,"c":1}`},
		{"key: n, aggregate: {n: count()}", "", `[7] {"key":7,"n":1}`},
		{"key: '[n, n + 1]', aggregate: {c: count()}", "", `[7 8] {"n":7,"key2":8,"c":1}`},
		{"key: '[n, n + 1]', aggregate: {c: count()}", "view: {key: [a, b]}", `[7 8] {"a":7,"b":8,"c":1}`},
		{"key: '{a: n, b: n + 1}', aggregate: {c: count()}", "view: {key: [b, a]}", `[8 7] {"b":8,"a":7,"c":1}`},
		{"map: {p: price}", "format: csv, csv: {separator: ';', decimal: comma}", `["1"] {"key":"1","p":1.50}`},
		{"map: {key: n}", "", `["1"] {"key_":"1","key":7}`},
		{"map: n", "format: json", `["1"] {"key":"1","value":7}`},
		{"map: {n: n, p: price}", "key: n", `[7] {"n":7,"p":1.50}`},
		{"filter: 'true'", "view: {key: id}", `["1"] {"id":"1","shop":"a,\"b","n":7,"price":1.50,"tags":["x"]}`},
	} {
		t.Run(c[0]+c[1], func(t *testing.T) { wantRows(t, yamlView(c[0], c[1]), c[2]) })
	}
}

// FuzzDecode gives the decoders the records of another producer.
func FuzzDecode(f *testing.F) {
	var views []viewdef.View
	for _, text := range []string{
		sqlView("n, id", "'format' = 'json'", "*"), sqlView("n, id", "'format' = 'csv', 'key.format' = 'csv'", "*"),
		sqlTable("n", "'format' = 'avro', 'key.format' = 'avro'"), yamlView("filter: 'true'", ""),
		yamlView("map: n", "format: string, key_format: csv"),
	} {
		views = append(views, topology.ViewsOf(compile(f, text))...)
	}
	seeds := []string{"", " ", "null", "{ }", "[1,\n2]", `{"id":"1","n":1}`, "1,a", `"`, "\xff", "\x02", "\ufeff{}"}
	for _, key := range seeds {
		for _, value := range seeds {
			f.Add([]byte(key), []byte(value))
		}
	}

	f.Fuzz(func(t *testing.T, key, value []byte) {
		for _, v := range views {
			c, err := v.NewDecoder().Decode(t.Context(), &record.Record{Key: key, Value: append([]byte{}, value...)})
			if errors.Is(err, viewdef.ErrMalformed) {
				continue
			}
			var row map[string]json.RawMessage
			must(t, errors.Join(err, json.Unmarshal(c.Row, &row)))
			for i, column := range v.Key {
				if string(row[column.Name]) != string(c.Key[i]) || slices.Contains(c.Row, '\n') {
					t.Errorf("the key %s has the row %s", c.Key, c.Row)
				}
			}
		}
	})
}
