package config

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

func TestExpressionWarnings(t *testing.T) {
	for _, c := range []struct{ fields, keys, want string }{
		{"topic: string", "map: {t: topic}", "p.yaml:8: operators.op.map.t: topic is the Kafka record's topic here"},
		{"timestamp: int", "key: timestamp\nfilter: true", "write value.timestamp"},
		{"key: string", "key: key\naggregate: {n: count()}", "p.yaml:8: operators.op.key: key is"},
		{"offset: int", "key: key\naggregate: {n: max(offset)}", "p.yaml:9: operators.op.aggregate.n: offset is"},
		{"value: float", "filter: value > 1", "write value.value"},
		{"value: float", "filter: value.other > 1", ""},
		{"topic: string", "map: {t: value.topic, from: topic}", ""},
		{"topic: string", `filter: key == "topic"`, ""},
		{"", "map: {t: topic}", ""},
		{"", `map: {day: "2026-11-30"}`, `write '"2026-11-30"' for a string`},
		{"", `map: {day: 2026-01-09}`, `write '"2026-01-09"' for a string`},
		{"", `filter: é == 2026-11-30`, `2026-11-30 in this expression is a subtraction`},
		{"", `map: {phone: '555-0100'}`, "YAML removes the quotes"},
		{"", `map: "1.10"`, "p.yaml:8: operators.op.map: YAML removes the quotes"},
		{"", `map: {day: '"2026-11-30"', hour: 60 * 60, n: "a - 1", v: "${WEIR_TEST_UNSET:5}"}`, ""},
		{"", "key: key\naggregate: {n: 'sum(1)'}", ""},
		{"", "key: now().Unix()\naggregate: {n: count()}", "p.yaml:8: operators.op.key: now() reads the wall clock"},
		{"", `filter: now == "now()"`, ""},
		{"a: int, b: int, a-b: int", "map: {n: a-b}", `write value["a-b"]`},
		{"a: int, b: int", "map: {n: a-b}", ""},
		{"", "set: {key: sha256(key)}", "p.yaml:8: operators.op.set.key: sets a field called key"},
		{"", "set: {value.key: sha256(key)}", ""},
		{"", "set: {key: sha256(value.key)}", ""},
		{"order: any, order.amount: decimal", "map: {n: order.amount + 0.2}", "decimal(order.amount)"},
		{"host.name: string", `map: {n: 'value["host.name"]'}`, ""},
	} {
		got := parse(t, withOperator(c.fields, c.keys)).Warnings
		if len(got) != min(len(c.want), 1) || !strings.Contains(fmt.Sprint(got), c.want) {
			t.Errorf("%s: warnings %v, want %q", c.keys, got, c.want)
		}
	}
}

func TestSourceWarnings(t *testing.T) {
	for _, c := range []struct{ keys, want string }{
		{"time: {from: timestamp, disorder: 1s}", "sources.s.time.from: timestamp is the Kafka record's timestamp here"},
		{"time: {from: toMillis(timestamp), disorder: 1s}", "write value.timestamp"},
		{"fields: {offset: int}, time: {from: offset * 1000, disorder: 1s}", "write value.offset"},
		{"time: {from: value.timestamp, disorder: 1s}", ""},
		{"time: {from: 'at ?? timestamp', disorder: 1s}", ""},
		{"table: true, start: latest", "sources.s.start: the table lacks every row"},
		{"table: true, start: '2026-01-31T00:00:00Z'", "sources.s.start: the table lacks every row"},
		{"table: true, start: earliest", ""},
		{"start: latest", ""},
	} {
		got := parse(t, "version: 1\njob: j\nkafka: {brokers: [127.0.0.1:1]}\ncheckpoint: {store: file:///unused}\n"+
			"sources: {s: {topic: s, format: json, "+c.keys+"}}\nsinks: {out: {from: s, topic: out}}\n").Warnings
		if len(got) != min(len(c.want), 1) || !strings.Contains(fmt.Sprint(got), c.want) {
			t.Errorf("%s: warnings %v, want %q", c.keys, got, c.want)
		}
	}
}

func TestHiddenColumns(t *testing.T) {
	for keys, want := range map[string]int{
		"map: {topic: a}": 1, "map: {topic: topic}": 0, "key: topic\naggregate: {n: count()}": 0,
	} {
		text := strings.Replace(withOperator("", keys), "from: op,", "from: op, key: upper(topic),", 1)
		if got := parse(t, text).Warnings; len(got) != want || want > 0 && got[0].Key != "sinks.out.key" {
			t.Errorf("%s: warnings %v, want %d", keys, got, want)
		}
	}
}

func TestVariablesWithSingleUnderscores(t *testing.T) {
	for name, value := range map[string]string{
		"WEIR_KAFKA_BROKERS": "b:1", "WEIR_KAFKA__SASL__PASSWORD": "s3cret", "WEIR_JOB": "used in the file",
		"WEIR_LOG_LEVEL": "warn", "WEIR__LOG__LEVEL": "warn", "WEIR_CACHE": "/c", "WEIR_SERVICE_HOST": "h",
		"WEIR_PORT": "tcp://h:1", "WEIR_PORT_8470_TCP_ADDR": "h", "WEIR_KAFKA_SERVICE_PORT": "1",
	} {
		t.Setenv(name, value)
	}
	got := fmt.Sprint(parse(t, small+"instance: ${WEIR_JOB}\n").Warnings)
	want := "[environment: WEIR_KAFKA_BROKERS: is ignored; write WEIR__KAFKA__BROKERS, " +
		"with two underscores between the levels " +
		"environment: WEIR_KAFKA__SASL__PASSWORD: is ignored; write WEIR__KAFKA__SASL__PASSWORD, " +
		"with two underscores between the levels]"
	if got != want {
		t.Errorf("got %s", got)
	}
}

func TestExamplesHaveNoWarnings(t *testing.T) {
	files, err := filepath.Glob("../examples/*/pipeline.yaml")
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range append(files, "../app/cli/starter.yaml") {
		if c, err := Load(Options{File: file}); err != nil || len(c.Warnings) > 0 {
			t.Errorf("%s: error %v, configuration %+v", file, err, c)
		}
	}
}
