package config

import (
	"fmt"
	"strings"
	"testing"
)

// waitsOf returns the warnings of a file that tell which steps wait for a quiet table.
func waitsOf(t *testing.T, name, text string) (list []string) {
	t.Helper()
	c, err := Parse(name, []byte(text), nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, w := range c.Warnings {
		if strings.Contains(w.Message, "will wait while") {
			list = append(list, w.Message)
			if !c.IsAdvice(w) {
				t.Errorf("the verdict of a sound job would have the warning %s", w)
			}
		}
	}
	return list
}

func expectWaits(t *testing.T, subject string, got []string, want string) {
	t.Helper()
	if len(got) != min(len(want), 1) || !strings.Contains(fmt.Sprint(got), want) {
		t.Errorf("%s: got the warnings %q, want %q", subject, got, want)
	}
}

func TestValidationSaysOnceWhichQueriesWaitForAQuietTable(t *testing.T) {
	const (
		script = `SET 'pipeline.name' = 'j'; SET 'table.exec.state.ttl' = '1h'; %s
CREATE TABLE a (id INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts) WITH ('connector' = 'kafka', 'topic' = 'a', 'format' = 'json');
CREATE TABLE again WITH ('connector' = 'kafka') LIKE a;
CREATE TABLE shipped (id INT, sent TIMESTAMP(3), ts AS sent, WATERMARK FOR ts AS ts)
  WITH ('connector' = 'kafka', 'topic' = 'a', 'format' = 'json');
CREATE TABLE b WITH ('topic' = 'b') LIKE a;
CREATE TABLE rates (id INT PRIMARY KEY NOT ENFORCED, ts TIMESTAMP(3), WATERMARK FOR ts AS ts)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'rates', 'key.format' = 'json', 'value.format' = 'json'%s);
CREATE VIEW ab AS SELECT * FROM a UNION ALL SELECT * FROM b;
CREATE VIEW both_now AS SELECT id, PROCTIME() AS pt FROM ab;
CREATE TABLE x (n BIGINT PRIMARY KEY NOT ENFORCED)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'x', 'key.format' = 'json', 'value.format' = 'json');
CREATE TABLE y WITH ('topic' = 'y') LIKE x;
INSERT INTO x %s;`
		temporal = "SELECT a.id FROM a JOIN rates FOR SYSTEM_TIME AS OF a.ts r ON a.id = r.id"
		interval = "SELECT a.id FROM a LEFT JOIN %s c ON a.id = c.id AND c.ts BETWEEN a.ts AND a.ts + INTERVAL '1' MINUTE"
		window   = "SELECT COUNT(*) FROM TUMBLE(%s, ts, INTERVAL '1' MINUTE) GROUP BY window_start, window_end"
		regular  = "SELECT a.id FROM a JOIN b ON a.id = b.id"
	)
	for _, c := range []struct{ settings, options, query, want string }{
		{query: temporal, want: "JOIN r of x will wait while a or rates is quiet; give such a table 'weir.time.follow'"},
		{query: temporal + "; INSERT INTO y " + fmt.Sprintf(interval, "b"), want: "of y will wait while a, rates or b is"},
		{query: fmt.Sprintf(window, "ab"), want: "of x will wait while a or b is quiet"},
		{query: temporal, options: ", 'scan.watermark.idle-timeout' = '10s'", want: "while a is quiet"},
		{query: temporal, options: ", 'weir.time.follow' = 'table'", want: "while a is quiet"},
		{query: temporal, options: ", 'weir.time.follow' = 'clock'", want: "while a is quiet"},
		{query: temporal, settings: "SET 'table.exec.source.idle-timeout' = '10s';"},
		{query: temporal, settings: "SET 'table.exec.source.idle-timeout' = '0';"},
		{query: strings.Replace(temporal, "OF a.ts", "OF PROCTIME()", 1)},
		{query: fmt.Sprintf(interval, "again")},
		{query: fmt.Sprintf(interval, "shipped"), want: "while a or shipped is quiet"},
		{query: strings.Replace(fmt.Sprintf(window, "both_now"), "ts", "pt", 1)},
		{query: regular},
		{query: regular + "; INSERT INTO y " + fmt.Sprintf(window, "a")},
		{query: "SELECT a.id FROM a JOIN rates r ON a.id = r.id"},
		{query: "SELECT COUNT(*) FROM ab GROUP BY id"},
		{query: "SELECT id FROM ab WHERE ts > CURRENT_WATERMARK(ts)"},
		{query: regular + " AND b.ts <= a.ts", settings: "SET 'weir.bounded_joins' = 'true';", want: "while a or b is"},
	} {
		got := waitsOf(t, "job.sql", fmt.Sprintf(script, c.settings, c.options, c.query))
		expectWaits(t, c.settings+c.options+c.query, got, c.want)
	}
}

func TestValidationSaysWhichOperatorsWaitForAQuietSource(t *testing.T) {
	const waits = "op will wait while a or b is quiet; give such a source time.follow: table to accept that, " +
		"or time.idle: 10s to go on without it"
	for operator, want := range map[string]string{
		"from: a, key: id, join: {with: b, key: id, between: [0s, 1m]}":    waits,
		"from: [a, b], key: id, deduplicate: {within: 1h}":                 waits,
		"from: [a, b], key: id, aggregate: {n: count()}":                   waits,
		"from: [a, b], key: id, aggregate: {n: last(v)}, ttl: 1h":          waits,
		"from: [a, b], key: id, aggregate: {n: count()}, ttl: 1h":          "",
		"from: [a, b], key: id, deduplicate: {within: 1h}, order: arrival": "",
		"from: a, key: id, join: {with: b, key: id, ttl: 1h}":              "",
		"from: [a, b], filter: v > 0":                                      "",
	} {
		got := waitsOf(t, "p.yaml", `version: 1
job: j
sources:
  a: {topic: a, format: json, time: {disorder: 1s}, on_late: drop}
  b: {topic: b, format: json, time: {disorder: 1s}, on_late: drop}
operators: {op: {`+operator+`}}
sinks: {out: {from: op, topic: out}}
`)
		expectWaits(t, operator, got, want)
	}
}

// Without the join, the two tables would not meet.
func TestATableWhoseWatermarkAQueryReadsFollowsNoOther(t *testing.T) {
	c, err := Parse("job.sql", []byte(`SET 'pipeline.name' = 'j'; SET 'table.exec.state.ttl' = '1h';
CREATE TABLE a (id INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts)
  WITH ('connector' = 'kafka', 'topic' = 'a', 'format' = 'json');
CREATE TABLE b WITH ('topic' = 'b') LIKE a;
CREATE TABLE x (id INT) WITH ('connector' = 'kafka', 'topic' = 'x', 'format' = 'json');
INSERT INTO x SELECT id FROM a WHERE ts > CURRENT_WATERMARK(ts);
INSERT INTO x SELECT a.id FROM a JOIN b ON a.id = b.id;`), nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range c.Graph.Sources {
		if s.Time.FollowTable != (s.Topic == "a") {
			t.Errorf("%s follows only its own partitions: %t", s.Name, s.Time.FollowTable)
		}
	}
}
