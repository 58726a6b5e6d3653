package sql

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sr/srfake"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/app/query"
	"github.com/weirstream/weir/record"
)

// awkwardBytes returns different values, most of which are not UTF-8.
func awkwardBytes() [][]byte {
	values := [][]byte{{0xff, 0}, {}, {0}, {0xfe, 0}, []byte(`\x00`), []byte(" a "), []byte("null")}
	random := rand.NewChaCha8([32]byte{})
	for size := range 20 {
		value := make([]byte, size+1)
		_, _ = random.Read(value)
		values = append(values, value)
	}
	return values
}

func base64JSON(data []byte) string {
	text, _ := json.Marshal(data)
	return string(text)
}

func TestTimeAndBytesSurviveEachFormat(t *testing.T) {
	const tables = `SET pipeline.name=types;
CREATE TABLE plain (b BYTES, t TIME(3), PRIMARY KEY (%s))
  WITH ('connector' = 'upsert-kafka', 'topic' = 'plain', 'key.format' = 'json', 'value.format' = 'json');
CREATE TABLE coded WITH ('topic' = 'coded', 'key.format' = %s, 'value.format' = %s) LIKE plain;`
	const avro, apart = "'avro-confluent'", ", 'value.fields-include' = 'EXCEPT_KEY'"
	const registry = ", 'value.avro-confluent.url' = '${TEST_REGISTRY}'"

	var rows []record.Record
	for i, b := range awkwardBytes() {
		row := fmt.Appendf(nil, `{"b":%s,"t":"00:%02d:00.001"}`, base64JSON(b), i)
		rows = append(rows, record.Record{Key: row, Value: row})
	}
	rows = append(rows, record.Record{Key: rows[0].Key})

	for _, c := range []struct{ key, keyFormat, format, firstKey, firstValue string }{
		{"b", "'raw'", "'json'" + apart, "\xff\x00", `{"t":"00:00:00.001"}`},
		{"t", "'json'", "'raw'" + apart, `{"t":"00:00:00.001"}`, "\xff\x00"},
		{"b, t", "'csv'", "'csv'", "/wA=,00:00:00.001", "/wA=,00:00:00.001"},
		{"b, t", avro, avro + registry, "\x02\x04\xff\x00\x02\x02", "\x02\x04\xff\x00\x02\x02"},
	} {
		t.Run(c.keyFormat, func(t *testing.T) {
			server := srfake.New()
			defer server.Close()
			t.Setenv("TEST_REGISTRY", server.URL())
			script := fmt.Sprintf(tables, c.key, c.keyFormat, c.format)

			writer := startWithSchemas(t, script+"INSERT INTO coded SELECT * FROM plain")
			appendAndCommit(t, writer, "plain", rows)
			first := writer.Output("coded")[0]
			if !strings.HasSuffix(string(first.Key), c.firstKey) ||
				!strings.HasSuffix(string(first.Value), c.firstValue) {
				t.Errorf("the first record is %q: %q", first.Key, first.Value)
			}

			reader := startWithSchemas(t, script+"INSERT INTO plain SELECT b, t FROM coded JOIN coded o USING (b, t)")
			appendAndCommit(t, reader, "coded", writer.Output("coded"))
			var want []string
			for _, r := range rows[1 : len(rows)-1] {
				want = append(want, string(r.Value))
			}
			slices.Sort(want)
			if got := slices.Sorted(maps.Values(compactedTopic(reader, "plain"))); !slices.Equal(got, want) {
				t.Errorf("got\n%s, want\n%s", got, want)
			}
		})
	}
}

func TestBinaryHeadersAndRawValuesAreCopiedExactly(t *testing.T) {
	const columns = "(k STRING %s, b BYTES, headers MAP<STRING, BYTES> METADATA) WITH ('topic' = 'in', " +
		"'key.format' = 'raw', 'value.fields-include' = 'EXCEPT_KEY', "
	asJSON := func(b []byte) []byte { return []byte(`{"b":` + base64JSON(b) + "}") }
	for table, encode := range map[string]func([]byte) []byte{
		fmt.Sprintf(columns, "") + "'connector' = 'kafka', 'key.fields' = 'k', 'value.format' = 'raw')": bytes.Clone,
		fmt.Sprintf(columns, "PRIMARY KEY") + "'connector' = 'upsert-kafka', 'value.format' = 'json')":  asJSON,
	} {
		job := startWithSchemas(t, "SET pipeline.name=types; CREATE TABLE i "+table+`;
			CREATE TABLE o WITH ('topic' = 'out') LIKE i;
			INSERT INTO o SELECT k, b, MAP['a', NULL, 'copy', headers['a']] FROM i WHERE RAND() < 1`)

		for i, b := range awkwardBytes() {
			headers := []record.Header{{Key: []byte("a"), Value: b}}
			_, err := job.Append("in", record.Record{Key: []byte("k"), Value: encode(b), Headers: headers})
			must(t, err)
			must(t, job.Commit(t.Context()))

			got, want := job.Output("out")[i], []record.Header{{Key: []byte("copy"), Value: b}}
			if !reflect.DeepEqual(got.Value, encode(b)) || !reflect.DeepEqual(got.Headers, want) {
				t.Errorf("%q becomes %q with the headers %q", b, got.Value, got.Headers)
			}
		}
	}
}

func TestAHeaderThatLooksInternalIsRefusedUnlessItIsEncoded(t *testing.T) {
	value := []byte(record.InternalPrefix + "x")
	want := []record.Header{{Key: []byte("copy"), Value: base64.StdEncoding.AppendEncode(nil, value)}}
	encode := strings.NewReplacer(
		"'copy', b", "'copy', CAST(TO_BASE64(b) AS BYTES)",
		"copy: value", "copy: toBase64(value)",
	)

	for name, text := range map[string]string{
		"job.sql": `SET pipeline.name=j;
			CREATE TABLE i (b BYTES) WITH ('connector' = 'kafka', 'topic' = 'in', 'format' = 'raw');
			CREATE TABLE o (n INT, headers MAP<STRING, BYTES> METADATA)
			  WITH ('connector' = 'kafka', 'topic' = 'out', 'format' = 'json');
			INSERT INTO o SELECT 1, MAP['copy', b] FROM i`,
		"job.yaml": `{version: 1, job: j, sources: {i: {topic: in, format: raw}},
  sinks: {o: {from: i, topic: out, headers: {copy: value}}}}`,
	} {
		job, err := offline.Start(load(t, name, text))
		must(t, err)
		_, err = job.Append("in", record.Record{Value: value})
		must(t, err)

		if err := job.Commit(t.Context()); err == nil || !strings.Contains(err.Error(), "encode it, for example as base64") {
			t.Errorf("%s: the error is %v, and the output is %v", name, err, job.Output("out"))
		}

		must(t, job.Restart(load(t, name, encode.Replace(text))))
		must(t, job.Commit(t.Context()))
		if out := job.Output("out"); len(out) != 1 || !reflect.DeepEqual(out[0].Headers, want) {
			t.Errorf("%s: with base64, the output is %v", name, out)
		}
		job.Close()
	}
}

func TestBytesAreOrderedAsUnsignedNumbers(t *testing.T) {
	linesOf := func(values [][]byte) (lines string) {
		for _, b := range values {
			lines += `{"b":` + base64JSON(b) + "}\n"
		}
		return strings.TrimSpace(lines)
	}
	sorted := slices.SortedFunc(slices.Values(awkwardBytes()), bytes.Compare)

	for text, want := range map[string][][]byte{
		"SELECT b FROM t ORDER BY b":                                                sorted,
		"SELECT MAX(b) b FROM t":                                                    sorted[len(sorted)-1:],
		"SELECT MAX(b) b FROM (SELECT b FROM t ORDER BY b LIMIT 20)":                sorted[19:20],
		"SELECT ARRAY_AGG(b ORDER BY b)[20] b FROM t":                               sorted[19:20],
		"SELECT b FROM t WHERE b <= ALL (SELECT b FROM t WHERE b > X'') ORDER BY b": sorted[:2],
	} {
		if got := finalRowsOver(t, "b BYTES", linesOf(awkwardBytes()), text); got != linesOf(want) {
			t.Errorf("%s gives\n%s, want\n%s", text, got, linesOf(want))
		}
	}
}

func TestALookupByTimeAndBytes(t *testing.T) {
	const script = `CREATE TABLE l (b BYTES, t TIME(3));
CREATE TABLE r (b BYTES, t TIME, v BYTES)
  WITH ('connector' = 'jdbc', 'url' = 'jdbc:postgresql://127.0.0.1:1/d', 'table-name' = 'r');
SELECT r.* FROM l JOIN r FOR SYSTEM_TIME AS OF PROCTIME() ON l.b = r.b AND l.t = r.t`
	const row = `{"b":"/wA=","t":"08:00:00","v":"/g=="}` + "\n"
	const misses = `{"b":"/gA=","t":"08:00:00"}` + "\n" + `{"b":"/wA=","t":"08:00:00.5"}`

	files := map[string]string{"l": row + misses, "r": row}
	if got := ask(t, script, files, query.Options{Final: true, JSON: true, Warn: quiet}); got != row {
		t.Errorf("got %s, want %s", got, row)
	}
}

func TestAColumnNamedLocaltimeHidesTheClockInAJoinOfThree(t *testing.T) {
	const view = "SET 'table.exec.state.ttl' = '1 h'; CREATE VIEW v AS SELECT id, 'x' k FROM t;"
	const lines = `{"id":1,"localtime":"x"}` + "\n" + `{"id":2,"localtime":"y"}`

	for _, text := range []string{
		"SELECT t.id FROM v, v w, t WHERE t.id = v.id AND w.id = v.id AND localtime = v.k",
		"SELECT t.id FROM t, v, v w WHERE t.id = v.id AND w.id = t.id AND LocalTime = v.k",
	} {
		if got := finalRowsOver(t, "id INT, localtime STRING", lines, view+text); got != `{"id":1}` {
			t.Errorf("%s gives %s, want only the id 1", text, got)
		}
	}
}

// One draw keeps half of the rows, and two would keep a quarter. The bounds are six deviations away.
func TestARandomConditionOfACommaJoinIsDrawnOnce(t *testing.T) {
	const query = `SET 'table.exec.state.ttl' = '1 h';
SELECT COUNT(*) BETWEEN 400 AND 600 AS half FROM t a, t b WHERE a.id = b.id AND a.id + RAND_INTEGER(2) = b.id`

	var lines []string
	for id := range 1000 {
		lines = append(lines, fmt.Sprintf(`{"id":%d}`, id))
	}
	if got := finalRowsOver(t, "id INT", strings.Join(lines, "\n"), query); got != `{"half":true}` {
		t.Errorf("got %s, want about half of the rows", got)
	}
}
