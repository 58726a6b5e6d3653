package sql

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// keylessOutput returns what a query writes to a topic without key columns, for the input key k.
func keylessOutput(t *testing.T, text, options string) []record.Record {
	o := load(t, "job.sql", `SET 'pipeline.name' = 'j'; SET 'table.exec.state.ttl' = '0';
		CREATE TABLE a (n BIGINT, p AS PROCTIME(), ts TIMESTAMP(3), WATERMARK FOR ts AS ts)
		WITH ('connector' = 'kafka', 'topic' = 'in', 'format' = 'json');
		CREATE TABLE t (id BIGINT PRIMARY KEY NOT ENFORCED)
		WITH ('connector' = 'upsert-kafka', 'topic' = 't', 'key.format' = 'json', 'value.format' = 'json');
		CREATE TABLE b (n BIGINT) WITH ('connector' = 'kafka', 'topic' = 'out', 'format' = 'json'`+options+`);
		INSERT INTO b `+text)
	o.Start = time.Unix(0, 0)
	o.Partitions = topology.Partitions{"out": 4}
	job, err := offline.Start(o)
	must(t, err)

	for n := range 8 {
		commitRecord(t, job, "k", fmt.Sprintf(`{"n":%d,"ts":%[1]d}`, n))
	}
	must(t, job.Finish(t.Context()))
	return job.Output("out")
}

func TestASinkWritesNoInternalKey(t *testing.T) {
	for text, want := range map[string]string{
		"SELECT n FROM a": "k",
		"SELECT n FROM a CROSS JOIN UNNEST(ARRAY[1]) AS u (x)":                      "k",
		"SELECT n FROM a LEFT JOIN t FOR SYSTEM_TIME AS OF a.p ON n > id":           "k",
		"SELECT n FROM a LEFT JOIN t FOR SYSTEM_TIME AS OF a.p ON n = id":           "",
		"SELECT a.n FROM a JOIN a x ON a.n = x.n":                                   "",
		"SELECT a.n FROM a JOIN a x ON a.n = x.n AND a.ts = x.ts":                   "",
		"SELECT n FROM a WHERE n IN (SELECT n FROM a)":                              "",
		"SELECT SUM(n) OVER (PARTITION BY n ORDER BY p) FROM a":                     "",
		"SELECT n FROM a QUALIFY ROW_NUMBER() OVER (PARTITION BY n ORDER BY p) = 1": "",
	} {
		got, keyed := keylessOutput(t, text, ""), keylessOutput(t, text, ", 'weir.omit_key' = 'false'")
		if len(got) != 8 || len(keyed) != 8 {
			t.Fatalf("%s: %d and %d results, want 8", text, len(got), len(keyed))
		}
		for i, r := range got {
			if string(r.Key) != want || keyed[i].Key == nil || r.Partition != keyed[i].Partition {
				t.Errorf("%s: got the key %q in partition %d, want %q in partition %d, which is that of %s",
					text, r.Key, r.Partition, want, keyed[i].Partition, keyed[i].Key)
			}
		}
	}
}

func TestASinkKeepsTheKeyOfAGroup(t *testing.T) {
	const text = "SELECT n FROM TUMBLE(a, ts, INTERVAL '1' SECOND) WHERE n = 3 GROUP BY n, window_start, window_end"
	if got := keylessOutput(t, text, ""); len(got) != 1 || string(got[0].Key) != "[3]" {
		t.Errorf("got %v, want one record with the key [3]", got)
	}
}

func TestTheSinkOfATableKeepsKeysApart(t *testing.T) {
	const (
		plain = "{from: rows, filter: 'true'}"
		list  = "{from: rows, key: '[a, b]', aggregate: {n: count()}}"
		typed = `{from: rows, key: 'sql("ROW(a::INT, b::DECIMAL(5,2))")', aggregate: {n: count()}}`
		lists = "{from: rows, flat_map: items}"
	)
	for _, c := range []struct{ keyType, operator, key, want string }{
		{"", plain, `key[0:1]`, "stored"},
		{"", plain, `sql("SUBSTRING(KEY()::STRING, 1, 1)")`, "stored"},
		{"", plain, `sql("'all'")`, "stored"},
		{"", plain, `sql("ROW(KEY()::STRING, NOW())")`, "refused"},
		{"", plain, `[key, a]`, "stored"},
		{"", plain, `"p-" + key`, "accepted"},
		{"", plain, `{id: key}`, "accepted"},
		{"", plain, `(sql("'p-' || KEY()::STRING"))`, "accepted"},
		{"", plain, `sql("KEY('a')::INT")`, "warned"},
		{"ROW<a INT>", plain, `sql("KEY('a')::INT")`, "accepted"},
		{"ROW<a INT, b INT>", plain, `sql("KEY('a')::INT")`, "stored"},
		{"", list, `sql("KEY(1)::STRING")`, "stored"},
		{"", list, `sql("KEY(1)::STRING || KEY(2)::STRING")`, "stored"},
		{"", list, `sql("ROW(KEY(2)::STRING, KEY(1)::STRING)")`, "accepted"},
		{"", typed, `sql("ROW(KEY(1)::BIGINT, KEY(2)::DECIMAL(9,2))")`, "accepted"},
		{"", typed, `sql("ROW(KEY(1)::INT, KEY(2)::DECIMAL(5,1))")`, "stored"},
		{"", typed, `sql("ROW(KEY(1)::INT, CAST(KEY(2)::DECIMAL(5,2) AS INT))")`, "stored"},
		{"", lists, `sql("KEY(1)::STRING")`, "stored"},
		{"", lists, `sql("ROW(KEY(1)::STRING, KEY(2)::INT)")`, "accepted"},
	} {
		text := fmt.Sprintf(`{version: 1, job: j, sources: {rows: {topic: in, format: json, table: true, key_type: %q}},
			operators: {o: %s}, sinks: {out: {from: o, topic: out, key: %q}}}`, c.keyType, c.operator, c.key)
		parsed, err := config.Parse("job.yaml", []byte(strings.Replace(text, `, key_type: ""`, "", 1)), nil)

		got := "accepted"
		switch {
		case err != nil && strings.Contains(err.Error(), "is not part of a row"):
			got = "refused"
		case err != nil:
			got = err.Error()
		case parsed.Graph.Blueprint().Operator("out-by-key") != nil:
			got = "stored"
		case strings.Contains(fmt.Sprint(parsed.Warnings), "key_type"):
			got = "warned"
		}
		if got != c.want {
			t.Errorf("%s after %s: %s, want %s", c.key, c.operator, got, c.want)
		}
	}
}
