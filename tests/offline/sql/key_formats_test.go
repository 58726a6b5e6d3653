package sql

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/sr/srfake"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/record"
)

// keyFormatTables has one table with JSON keys, and one with the format under test.
const keyFormatTables = `SET pipeline.name=keys;
CREATE TABLE probes (k_s STRING, k_i INT, k_b BIGINT, k_d DECIMAL(5,2), k_t TIMESTAMP(3), n INT)
  WITH ('connector' = 'kafka', 'topic' = 'probes', 'value.format' = 'json');
CREATE TABLE found WITH ('topic' = 'found') LIKE probes;
CREATE TABLE plain (PRIMARY KEY (%s))
  WITH ('connector' = 'upsert-kafka', 'topic' = 'plain', 'key.format' = 'json') LIKE probes;
CREATE TABLE coded WITH ('topic' = 'coded', 'value.fields-include' = 'EXCEPT_KEY', 'key.format' = %s) LIKE plain;
`

func startWithSchemas(t *testing.T, script string) *offline.Job {
	t.Helper()
	return startFileWithSchemas(t, "job.sql", script)
}

func startFileWithSchemas(t *testing.T, name, text string) *offline.Job {
	t.Helper()
	c, err := config.Parse(name, []byte(text), nil)
	must(t, err)
	must(t, c.LoadSchemas(t.Context(), nil))
	t.Cleanup(c.CloseSchemas)
	must(t, c.RegisterSchemas(t.Context()))

	job, err := offline.Start(offline.Options{Graph: c.Graph})
	must(t, err)
	return job
}

func appendAndCommit(t *testing.T, job *offline.Job, topic string, records []record.Record) {
	t.Helper()
	for _, r := range records {
		_, err := job.Append(topic, record.Record{Key: r.Key, Value: r.Value, Timestamp: r.Timestamp})
		must(t, err)
	}
	must(t, job.Commit(t.Context()))
}

// awkwardChanges returns rows and tombstones whose keys need quotes, signs and all bits.
func awkwardChanges() (changes []record.Record) {
	random := rand.New(rand.NewPCG(1, 2))
	texts := []string{"a b", "", "x", `"`, "a,b", "a\n", "é", "7", "null", `{"a":1}`}
	for n := range 60 {
		i := random.IntN(min(n+1, len(texts)))
		row := fmt.Appendf(nil, `{"k_s":%q,"k_i":%d,"k_b":%d,"k_d":%d.25,"k_t":"2026-01-31 08:00:0%[4]d","n":%d}`,
			texts[i], 7-i<<27, 7-int64(i)<<59, i, n)
		changes = append(changes, record.Record{Key: row, Value: row})
		if n > 0 && random.IntN(4) == 0 {
			changes[n].Value = nil
		}
	}
	return changes
}

// One job writes a table in a key format. Reading it must give what reading the original gives.
func TestEncodedKeysBehaveLikeJSONKeys(t *testing.T) {
	const avro = "'avro-confluent', 'key.avro-confluent.url' = '${TEST_REGISTRY}'"
	for _, c := range []struct{ key, format, first string }{
		{"k_i", "'raw'", "\x00\x00\x00\x07"},
		{"k_b", "'raw'", "\x00\x00\x00\x00\x00\x00\x00\x07"},
		{"k_s", "'csv'", `"a b"`},
		{"k_t, k_s, k_d, k_i", "'csv'", `"2026-01-31 08:00:00","a b",0.25,7`},
		{"k_s, k_i", "'json', 'key.fields-prefix' = 'k_'", `{"s":"a b","i":7}`},
		{"k_s", "'avro'", "\x06a b"},
		{"k_t, k_s, k_d, k_b", "'avro', 'key.fields-prefix' = 'k_'", ""},
		{"k_s", avro, "\x00\x00\x00\x00\x01\x02\x06a b"},
		{"k_t, k_s, k_d, k_b", avro, ""},
	} {
		t.Run(c.key+c.format, func(t *testing.T) {
			server := srfake.New()
			defer server.Close()
			t.Setenv("TEST_REGISTRY", server.URL())
			tables := fmt.Sprintf(keyFormatTables, c.key, c.format)

			writer := startWithSchemas(t, tables+"INSERT INTO coded SELECT * FROM plain")
			appendAndCommit(t, writer, "plain", awkwardChanges())
			if got := writer.Output("coded")[0].Key; c.first != "" && string(got) != c.first {
				t.Errorf("the first key is %q, want %q", got, c.first)
			}

			got := lookUpAll(t, tables, "coded", c.key, writer.Output("coded"))
			want := lookUpAll(t, tables, "plain", c.key, awkwardChanges())
			if len(want) == 0 || !reflect.DeepEqual(got, want) {
				t.Errorf("the lookups find\n%v, want\n%v", got, want)
			}
		})
	}
}

// lookUpAll fills a table, and counts the rows that lookups of all keys find.
func lookUpAll(t *testing.T, tables, table, key string, changes []record.Record) map[string]int {
	job := startWithSchemas(t, tables+"INSERT INTO found SELECT t.* FROM probes JOIN "+table+
		" FOR SYSTEM_TIME AS OF PROCTIME() t USING ("+key+")")
	appendAndCommit(t, job, table, changes)
	appendAndCommit(t, job, "probes", awkwardChanges())

	rows := map[string]int{}
	for _, r := range job.Output("found") {
		rows[string(r.Value)]++
	}
	return rows
}

func TestADeleteKeepsAnotherRowWithTheSameFloatKey(t *testing.T) {
	for _, format := range []string{"raw", "avro"} {
		job := startWithSchemas(t, `SET pipeline.name=keys;
			CREATE TABLE a (k FLOAT PRIMARY KEY, n TINYINT) WITH ('connector' = 'upsert-kafka', 'topic' = 'a',
			  'key.format' = 'json', 'value.format' = 'raw', 'value.fields-include' = 'EXCEPT_KEY');
			CREATE TABLE b WITH ('topic' = 'b', 'key.format' = '`+format+`') LIKE a;
			INSERT INTO b SELECT * FROM a`)
		first, second := []byte(`{"k":16777216}`), []byte(`{"k":16777217}`)
		appendAndCommit(t, job, "a", []record.Record{{Key: first, Value: []byte{1}}, {Key: second, Value: []byte{2}}})
		appendAndCommit(t, job, "a", []record.Record{{Key: second}})

		written := job.Output("b")
		if last := written[len(written)-1]; string(last.Key) != string(written[0].Key) || string(last.Value) != "\x01" {
			t.Errorf("%s: the last record has the key %x and the value %x", format, last.Key, last.Value)
		}
	}
}
