package connectors

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/config"
)

func TestCSVTopics(t *testing.T) {
	j := start(t, offline.Options{Graph: graph(t, `
 sources: {s: {topic: in, format: csv, csv: {separator: ";", decimal: comma, header: true},
   fields: {zip: string, price: decimal, day: date}, on_error: dead_letter, dead_letter: dead}},
 operators: {twice: {from: s, map: {price: '(price ?? 0) * 2', zip: zip}}},
 sinks: {json: {from: s, topic: json}, copy: {from: s, topic: copy, format: csv},
   rows: {from: twice, topic: rows, format: csv, csv: {decimal: comma, null_text: NA, columns: [zip, price]}}}`)})
	j.send("zip;price;day", "007;1.234,50;2026-01-31\r\n", ";;", `"";1;`, "-", "a;1.5;", "a,1,", "a;1;31.01.2026",
		"a;1;\nb;2;", `"a;1;`)
	j.expect("json", `{"zip":"007","price":1234.50,"day":"2026-01-31"}`, `{"zip":null,"price":null,"day":null}`,
		`{"zip":"","price":1,"day":null}`, "-")
	j.expect("copy", "007,1234.50,2026-01-31", ",,", `"",1,`, "-")
	j.expect("rows", `007,"2469,00"`, "NA,0", ",2", "-")
	j.expectErrors("column 2 (price)", "number of columns is 1", "field day", "line break", "not closed")
}

func TestCSVInSQL(t *testing.T) {
	c, err := config.Parse("j.sql", []byte(`
SET 'pipeline.name' = 'j';
CREATE TABLE a (zip STRING, n INT) WITH ('connector' = 'kafka', 'topic' = 'in', 'format' = 'csv', 'csv.field-delimiter' = ';');
CREATE TABLE b (n INT, code STRING) WITH ('connector' = 'kafka', 'topic' = 'out', 'format' = 'csv', 'csv.null-literal' = 'null');
INSERT INTO b SELECT n + 1, zip FROM a;`), nil)
	must(t, err)
	j := start(t, offline.Options{Graph: c.Graph})
	j.send("007;1", "a,b;")
	j.expect("out", "2,007", `null,"a,b"`)
}

func TestCSVMistakes(t *testing.T) {
	refused(t, `sources: {s: {topic: in, $}}, sinks: {o: {from: s, topic: out, format: csv}}`, map[string]string{
		"format: csv":                          "needs the columns in order",
		"format: json":                         "does not fix the fields",
		"format: avro, fields: {a: int}":       "does not fix the fields",
		"format: string":                       "has no fields",
		"format: json, csv: {separator: tab}":  "without format: csv",
		"format: csv, csv: {separator: comma}": "not a separator",
		"format: csv, csv: {null_text: 'a,b'}": "contains a separator",
	})
}

func TestSQLRefusesNestedColumnsInCSV(t *testing.T) {
	_, err := config.Parse("j.sql", []byte(`
SET 'pipeline.name' = 'j';
CREATE TABLE a (n ARRAY<INT>) WITH ('connector' = 'kafka', 'topic' = 'in', 'format' = 'csv');
CREATE TABLE b (n ARRAY<INT>) WITH ('connector' = 'kafka', 'topic' = 'out', 'format' = 'json');
INSERT INTO b SELECT n FROM a;`), nil)
	if err == nil || !strings.Contains(err.Error(), "declare n as STRING") {
		t.Errorf("got %v, want a refusal of the column", err)
	}
}
