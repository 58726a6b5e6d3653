package config

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

func filesSink(sink, keys string) string {
	return fmt.Sprintf(`out: {topic: o, from: %s, files: {path: "file:///lake", %s}}`, sink, keys)
}

func TestFilesHaveTypedColumnsAndAreNotStored(t *testing.T) {
	const keys = `format: parquet, partition_by: {day: 'formatTime(timestamp, "%F")', of: id, none: d}, roll: ` +
		`{every: 1m, size: 2MiB}, ` +
		`fields: {id: timestamp, rest: any}`
	declare := strings.NewReplacer("amount: decimal", `amount: decimal, tax: "decimal(9,2)", at: timestamp(6), d: date`).
		Replace
	text := declare(withSinks(filesSink("large", keys)))
	g := parse(t, text).Graph
	got := topology.DestinationOf(g.ReadingBack()[0]).Files
	var columns [][3]int
	for _, f := range got.Fields {
		columns = append(columns, [3]int{int(f.Type.Kind), f.Type.Precision, f.Type.Scale})
	}
	want := fmt.Sprintf("[[%[1]d 0 3] [%[2]d 38 18] [%[2]d 9 2] [%[1]d 0 6] [%[3]d 0 0] [0 0 0]]",
		schema.Timestamp, schema.Decimal, schema.Date)
	if fmt.Sprint(columns) != want || got.RollEvery != time.Minute || got.RollSize != 2<<20 || !got.Declared {
		t.Errorf("the target is %+v with %v, want %s", got, columns, want)
	}
	values := make([][]byte, 3)
	err := got.NewPartitioner()(&record.Record{Value: []byte(`{"id":7}`), Timestamp: 86_400_000}, values)
	if err != nil || fmt.Sprintf("%s", values) != "[1970-01-02 7 ]" {
		t.Errorf("the directories are %q, %v", values, err)
	}
	if without := parse(t, declare(withSinks("out: {topic: o, from: large}"))).
		Graph; g.Blueprint().Text() != without.Blueprint().Text() {
		t.Errorf("files has changed the blueprint: %s", g.Blueprint().Text())
	}
	if err := againstSchema(pipelineSchema(t), []byte(text)); err != nil {
		t.Error(err)
	}
}

func TestMistakesInFiles(t *testing.T) {
	for _, c := range [][2]string{
		{filesSink("in", "format: orc"), "files.format"},
		{filesSink("in", "roll: {size: 2GiB}"), "1KiB to 1GiB"},
		{filesSink("in", "roll: {every: 2d}"), "at most 24h"},
		{filesSink("in", "partition_by: {_a: id}"), "not a name for directories"},
		{filesSink("in", "partition_by: {a: 'id +'}"), "partition_by.a"},
		{filesSink("in", "partition_by: {id: id % 2}"), "would hide the field"},
		{filesSink("in", "partition_by: {ID: id}"), "would hide the field"},
		{filesSink("open", "fields: {key: string, a: int}, partition_by: {key: key}"), "would hide the field"},
		{filesSink("open", "fields: {a: int}, partition_by: {a: a}"), "leaves no column"},
		{filesSink("sums", "partition_by: {a: id}"), "unknown name id"},
		{filesSink("in", "fields: {a: timestmp}"), "not a type"},
		{filesSink("in", "format: jsonl, fields: {a: int}"), "no effect"},
		{filesSink("open", ""), "no field of the values is known"},
		{filesSink("text", ""), "expected JSON objects"},
		{filesSink("rows", ""), "only be appended"},
		{filesSink("nowhere", ""), "nowhere"},
		{filesSink("in, postgres: {table: t, "+postgresURL+"}", ""), "one destination"},
		{`out: {topic: o, from: in, files: {format: jsonl}}`, "files.path: is missing"},
		{`out: {topic: o, from: in, files: {path: lake}}`, "file:///PATH"},
		{`out: {topic: o, from: in, files: {path: "s3://a:HUSH@lake"}}`, "has a user name"},
		{
			"out: {topic: o, from: in, files: {path: 's3://lake'}}\ncheckpoint: {s3: {access_key: HUSH}}",
			"secret_key: is missing",
		},
		{`out: {topic: o, from: in, destination: {name: a, options: {b: HUSH}}}`, "weir.WithDestination"},
	} {
		if got := fmt.Sprint(faults(t, withSinks(c[0]))); !strings.Contains(got, c[1]) || strings.Contains(got, "HUSH") {
			t.Errorf("%s\ngot %s, want %q and no secret", c[0], got, c[1])
		}
	}
}

func TestATrialRunHasNoFiles(t *testing.T) {
	for _, path := range []string{"file:///lake", "${WEIR_TEST_UNSET}"} {
		l, err := LoadLocal(writePipeline(t, withSinks(`out: {topic: o, from: in, files: {path: "`+path+`"}}`)))
		if err != nil {
			t.Fatal(err)
		}
		if len(l.Config.Graph.ReadingBack()) > 0 || strings.Contains(string(l.File), "files") {
			t.Errorf("the trial runs\n%s", l.File)
		}
	}
}
