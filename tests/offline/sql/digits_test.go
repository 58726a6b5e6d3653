package sql

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/sr"
	"github.com/twmb/franz-go/pkg/sr/srfake"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/app/query"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// wantDigitRows compares got with the rows of a job that reads the whole input as another type.
func wantDigitRows(t *testing.T, got map[string]string, in digitInput, typeName string) {
	t.Helper()
	whole := startDigits(t, typeName)
	in.feed(t, whole, 0, digitsEnd)
	must(t, whole.Commit(t.Context()))
	for topic := range digitQueries {
		if len(whole.Output(topic)) == 0 {
			t.Errorf("%s is empty", topic)
		}
	}

	want := digitRows(whole, nil)
	both := maps.Clone(want)
	maps.Copy(both, got)
	for _, key := range slices.Sorted(maps.Keys(both)) {
		if got[key] != want[key] {
			t.Errorf("%s has %q, want %q", key, got[key], want[key])
		}
	}
}

func TestTimestampsGiveTheRowsOfTheirTexts(t *testing.T) {
	testrun.Slow(t)
	for typeName, in := range map[string]digitInput{
		"TIMESTAMP":    microInput,
		"TIMESTAMP(9)": {"0000-01-01 00:00:00.00000000", "1969-12-31 23:59:59.99999999", "9999-12-31 23:59:59.99999999"},
	} {
		job := startDigits(t, typeName)
		for from := uint64(0); from < digitsEnd; from += digitsEnd / 3 {
			in.feed(t, job, from, from+digitsEnd/3)
			must(t, job.Commit(t.Context()))
			must(t, job.Restart(job.Options()))
		}
		wantDigitRows(t, digitRows(job, nil), in, "STRING")
	}
}

// restoreDigits continues from a file of writeDigits, and returns the rows that had been written.
func restoreDigits(t *testing.T, path string) (*offline.Job, map[string]string) {
	text, err := os.ReadFile(path)
	must(t, err)
	var stored storedDigits
	must(t, json.Unmarshal(text, &stored))

	job := startDigits(t, "TIMESTAMP(6)")
	microInput.feed(t, job, 0, digitsStored)
	must(t, job.Restore(stored.Checkpoint, job.Options()))
	must(t, job.Checkpoint(t.Context()))
	return job, stored.Rows
}

const releasedDigits = "testdata/d4beb77/digits.json"

func TestAJobKeepsTheDigitsThatItHasStored(t *testing.T) {
	testrun.Slow(t)
	const current = "testdata/digits-1.json"
	if _, err := os.Stat(current); err != nil && os.Getenv("WEIR_WRITE_STATE") != "" {
		writeDigits(t, current)
	}

	for path, like := range map[string]string{releasedDigits: "TIMESTAMP(3)", current: "STRING"} {
		job, written := restoreDigits(t, path)
		must(t, job.Restart(job.Options()))
		microInput.feed(t, job, digitsStored, digitsEnd)
		must(t, job.Commit(t.Context()))
		wantDigitRows(t, digitRows(job, written), microInput, like)

		ofWorker := topology.GraphWith(job.Options().Graph, job.Plan().Features())
		if notes := topology.MillisNotes(ofWorker); (notes != nil) != (path == releasedDigits) {
			t.Errorf("%s has the notes %v", path, notes)
		}
	}
}

func TestStoredMillisecondsAreNotTakenForMicroseconds(t *testing.T) {
	job, _ := restoreDigits(t, releasedDigits)
	exact := load(t, "job.sql", digitScript("TIMESTAMP(6 EXACT)"))
	if err := job.Restart(exact); !strings.Contains(fmt.Sprint(err), "state") {
		t.Errorf("got %v, want a refusal because of the state", err)
	}
}

func TestMillisecondsStayNumbersInAWiderType(t *testing.T) {
	const topic = " WITH ('connector' = 'kafka', 'format' = 'json', 'topic' = "
	o := load(t, "job.sql", `SET 'pipeline.name' = 'digits';
		CREATE TABLE a (t TIMESTAMP(3), sent TIMESTAMP METADATA FROM 'timestamp')`+topic+`'a');
		CREATE TABLE b (t TIMESTAMP, u TIMESTAMP(9))`+topic+`'b');
		INSERT INTO b SELECT t, sent FROM a WHERE CAST(t AS TIMESTAMP) < sent`)
	if topology.HasMillisForm(o.Graph) {
		t.Error("the plan differs from that of the releases")
	}
}

// Each query on event time is beside one that computes its rows from the microseconds in us.
func TestEventTimeKeepsFurtherDigits(t *testing.T) {
	var lines strings.Builder
	for id, n := range rand.New(rand.NewPCG(1, 1)).Perm(24) {
		at := time.UnixMicro(int64(250 * n)).UTC().Format(time.RFC3339Nano)
		fmt.Fprintf(&lines, `{"id":%d,"k":%d,"us":%d,"t":%q}`+"\n", id, id%2, 250*n, at)
	}
	rows := func(script string) string {
		const columns, watermark = "id INT, k INT, us INT, ", ", WATERMARK FOR t AS t - INTERVAL '1' SECOND);"
		script = "CREATE TABLE e (" + columns + "t TIMESTAMP(6)" + watermark +
			"CREATE TABLE ms (" + columns + "t TIMESTAMP(3)" + watermark +
			"CREATE TABLE slots (t TIMESTAMP(3) PRIMARY KEY" + watermark + script
		files := map[string]string{"e": lines.String(), "ms": lines.String(), "slots": lines.String()}
		return describeRows(t, ask(t, script, files, query.Options{Final: true, JSON: true, Warn: quiet}))
	}

	const pairs, milli = "SELECT a.id, b.us FROM e a ", "INTERVAL '0.001' SECOND"
	const ranked = "SELECT id FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY k ORDER BY %s) AS r FROM e) WHERE r = 1"
	for _, c := range [][3]string{
		{pairs + "JOIN e b ON a.k = b.k AND %s", "b.t > a.t AND b.t < a.t + " + milli, "b.us - a.us BETWEEN 1 AND 999"},
		{pairs + "LEFT JOIN ms b ON a.k = b.k AND %s", "b.t BETWEEN a.t AND a.t + " + milli,
			"b.us / 1000 * 1000 - a.us BETWEEN 0 AND 1000"},
		{"SELECT id FROM e %s", "JOIN slots FOR SYSTEM_TIME AS OF e.t s ON s.t = e.t", "WHERE MOD(us, 1000) = 0"},
		{"SELECT id, %s AS n FROM e", "LAG(us) OVER (ORDER BY t)", "NULLIF(us - 250, -250)"},
		{"SELECT id FROM e WHERE %s", "MAP[t, 1][t] = 1 AND ARRAY[t] <> ARRAY[CAST(t AS TIMESTAMP(3))]", "MOD(us, 1000) > 0"},
		{ranked, "t", "us"},
		{"SET table.exec.state.ttl = 1h;" + ranked, "t", "us"},
		{"SELECT id FROM ms WHERE %s", "CAST(t AS TIMESTAMP) < '1970-01-01 00:00:00.0021'", "us < 3000"},
		{ranked, "t DESC", "us DESC"},
		{"SELECT SUM(id) AS n FROM e GROUP BY %s", "TUMBLE(t, " + milli + ")", "us / 1000"},
		{"SELECT SUM(id) AS n FROM e GROUP BY %s", "t", "us"},
		{"SELECT n FROM %s", "e MATCH_RECOGNIZE (ORDER BY t MEASURES A.us AS n AFTER MATCH SKIP TO NEXT ROW " +
			"PATTERN (A B) DEFINE B AS B.us = A.us + 250)", "(SELECT us AS n FROM e WHERE us < 5750)"},
	} {
		if got, want := rows(fmt.Sprintf(c[0], c[1])), rows(fmt.Sprintf(c[0], c[2])); got != want || want == failed {
			t.Errorf("%s with %s gives\n%s\nwant\n%s", c[0], c[1], got, want)
		}
	}
}

func TestNanosecondsPassThroughProtobuf(t *testing.T) {
	file := filepath.Join(t.TempDir(), "row.proto")
	must(t, os.WriteFile(file, []byte(`syntax = "proto3"; import "google/protobuf/timestamp.proto";
		message Row { google.protobuf.Timestamp t = 1; }`), 0o600))
	job := startFileWithSchemas(t, "job.yaml", fmt.Sprintf(`version: 1
job: digits
sql: |
  CREATE TABLE a (t TIMESTAMP_LTZ(9)) WITH ('connector' = 'pipeline');
  CREATE TABLE b WITH ('connector' = 'pipeline') AS SELECT t + INTERVAL '1' SECOND AS t FROM a;
sources: {a: {topic: a, %s}}
sinks: {out: {from: b, topic: b, %[1]s}}`, "format: protobuf, schema: {framing: none, file: '"+file+"'}"))

	appendAndCommit(t, job, "a", []record.Record{{Value: []byte("\x0a\x04\x08\x01\x10\x07")}})
	if got := job.Output("b")[0].Value; string(got) != "\x0a\x04\x08\x02\x10\x07" {
		t.Errorf("got %x, want 2 seconds and 7 nanoseconds", got)
	}
	if !topology.HasMillisForm(job.Options().Graph) {
		t.Error("a job of a release could not continue with this file")
	}
}

func TestColumnsOfASchemaHaveItsDigits(t *testing.T) {
	server := srfake.New()
	defer server.Close()
	server.SeedSchema("a-value", 1, 1, sr.Schema{
		Schema: `{"type":"record","name":"r","fields":[
			{"name":"t","type":{"type":"long","logicalType":"timestamp-micros"}}]}`,
	})
	o := startWithSchemas(t, `SET pipeline.name=digits;
		CREATE TABLE a WITH ('connector' = 'kafka', 'topic' = 'a', 'format' = 'avro-confluent',
		  'weir.schema.version' = '1', 'avro-confluent.url' = '`+server.URL()+`');
		CREATE TABLE b WITH ('connector' = 'kafka', 'topic' = 'b', 'format' = 'raw')
		  AS SELECT CAST(t AS STRING) AS s FROM a`).Options()

	for stored, want := range map[string]string{"": "1970-01-01 00:00:00.000001", "{}": "1970-01-01 00:00:00.000"} {
		job, err := offline.Start(offline.Options{Graph: topology.GraphFor(o.Graph, []byte(stored))})
		must(t, err)
		appendAndCommit(t, job, "a", []record.Record{{Value: []byte{0, 0, 0, 0, 1, 2}}})
		if got := job.Output("b")[0].Value; string(got) != want {
			t.Errorf("after the plan %q, got %s, want %s", stored, got, want)
		}
	}
}

func TestASubjectKeepsItsUnit(t *testing.T) {
	server := srfake.New()
	defer server.Close()

	var written []string
	for _, typeName := range []string{"TIMESTAMP(3)", "TIMESTAMP(6)"} {
		job := startWithSchemas(t, strings.ReplaceAll(`SET pipeline.name=digits;
			CREATE TABLE a (t @, list ARRAY<@>) WITH ('connector' = 'kafka', 'topic' = 'a', 'format' = 'json');
			CREATE TABLE b WITH ('connector' = 'kafka', 'topic' = 'b', 'format' = 'avro-confluent', 'key.fields' = 't',
			  'key.format' = 'avro-confluent', 'avro-confluent.url' = '`+server.URL()+`') AS SELECT * FROM a`, "@", typeName))
		const value = `{"t":"1969-12-31 23:59:59.999","list":["2026-04-07 09:00:00.250900","1969-12-31 23:59:59.999999"]}`
		appendAndCommit(t, job, "a", []record.Record{{Value: []byte(value)}})

		r := job.Output("b")[0]
		written = append(written, fmt.Sprintf("%x %x", r.Key, r.Value))
		if warnings := job.Options().Graph.SchemaProblems(); len(warnings) != len(written)-1 {
			t.Errorf("%s has the warnings %q", typeName, warnings)
		}
	}
	if written[0] != written[1] {
		t.Errorf("the records differ: %q", written)
	}
}

func TestAGraphWithoutItsFormInMillisDoesNotGainDigitsInSilence(t *testing.T) {
	g, ofRelease := load(t, "job.sql", digitScript("TIMESTAMP")).Graph, []byte("{}")
	must(t, topology.CheckDigits(topology.GraphFor(g, ofRelease), ofRelease))

	g.InMillis = nil // as if that form had not compiled
	must(t, topology.CheckDigits(topology.GraphFor(g, nil), nil))
	if topology.CheckDigits(topology.GraphFor(g, ofRelease), ofRelease) == nil {
		t.Error("the job continues with other keys")
	}
}
