package config

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/remote/files"
	"github.com/weirstream/weir/topology"
)

func describeColumn(t *schema.Type) string {
	var inner []string
	if t.Element != nil {
		inner = append(inner, describeColumn(t.Element))
	}
	for _, f := range t.Fields {
		inner = append(inner, f.Name+":"+describeColumn(f.Type))
	}
	if inner == nil {
		return files.KindName(t.Kind)
	}
	return files.KindName(t.Kind) + fmt.Sprint(inner)
}

func TestNestedSQLColumnsAreNestedInParquet(t *testing.T) {
	const columns = "(a ARRAY<ROW<`x, \"y)` DECIMAL(9, 2), t TIMESTAMP(3)>>, m MAP<STRING, ARRAY<DATE>>, " +
		"j ARRAY<INT>, b BOOLEAN, f DOUBLE, z TIMESTAMP_LTZ(3))"
	c, err := Parse("job.sql", []byte(`SET 'pipeline.name' = 'j';
CREATE TABLE t `+columns+` WITH ('connector' = 'kafka', 'topic' = 't', 'format' = 'json');
CREATE TABLE lake `+columns+` WITH ('connector' = 'filesystem', 'path' = '/lake', 'format' = 'parquet',
  'weir.files.fields.j' = 'any');
INSERT INTO lake SELECT * FROM t;
INSERT INTO lake (b) SELECT b FROM t;`), nil)
	if err != nil {
		t.Fatal(err)
	}

	fields := topology.DestinationOf(&c.Graph.Sinks[0]).Files.Fields
	got := describeColumn(&schema.Type{Kind: schema.Record, Fields: fields})
	want := `record[a:list[record[x, "y):decimal t:local_timestamp]] m:map[list[date]] ` +
		`j:any b:bool f:float z:timestamp]`
	if got != want {
		t.Errorf("the columns are %s", got)
	}
}

func TestParquetHasTheDigitsOfSQLTimestamps(t *testing.T) {
	const columns = "(a TIMESTAMP(0), b TIMESTAMP, c TIMESTAMP_LTZ(4), d ARRAY<TIMESTAMP(7)>)"
	c, err := Parse("job.sql", []byte(`SET 'pipeline.name' = 'j';
CREATE TABLE t `+columns+` WITH ('connector' = 'kafka', 'topic' = 't', 'format' = 'json');
CREATE TABLE lake `+columns+` WITH ('connector' = 'filesystem', 'path' = '/lake', 'format' = 'parquet');
INSERT INTO lake SELECT * FROM t;`), nil)
	if err != nil {
		t.Fatal(err)
	}

	const ofRelease = `{"sources":[],"operators":[],"sinks":[]}`
	for stored, want := range map[string][4]int{"": {3, 6, 6, 9}, ofRelease: {3, 3, 3, 3}} {
		f := topology.DestinationOf(&topology.GraphFor(c.Graph, []byte(stored)).Sinks[0]).Files.Fields
		if got := [4]int{f[0].Type.Scale, f[1].Type.Scale, f[2].Type.Scale, f[3].Type.Element.Scale}; got != want {
			t.Errorf("after the plan %q, the columns have %v digits, want %v", stored, got, want)
		}
	}
}

func TestOnlyTheColumnsOfQuotientsRound(t *testing.T) {
	g := parse(t, `version: 1
job: j
sources: {in: {topic: a, format: json, fields: {id: int, x: decimal}}}
operators:
  sums: {from: in, key: id, aggregate: {mean: avg(x), total: sum(x)}}
  rows: {from: sums, map: {mean: mean, twice: mean * 2, third: total / 3, total: total,
    cents: "round(mean, 2)", own: mean}}
sinks: {`+filesSink("rows", `fields: {own: "decimal(9,2)"}`)+`}`).Graph

	var rounded []string
	for _, f := range topology.DestinationOf(&g.Sinks[0]).Files.Fields {
		if f.Type.Quotient {
			rounded = append(rounded, f.Name)
		}
	}
	if fmt.Sprint(rounded) != "[mean twice third]" {
		t.Errorf("the rounded columns are %v", rounded)
	}
}

func TestColumnsThatCanNeverBeWritten(t *testing.T) {
	for _, c := range [][2]string{
		{filesSink("pairs", "fields: {n: string}"), "type int does not fit a column of type string"},
		{filesSink("sums", "fields: {total: list(int)}"), "type decimal does not fit a column of type list"},
		{filesSink("sums", "fields: {total: 'decimal(200,150)'}"), "at most 100 places"},
		{filesSink("sums", "") + "\n  more: {topic: o, from: pairs}", "sink more: the field has no column"},
		{filesSink("open", "fields: {a: 'record(b int, b int)'}"), "occurs twice"},
		{filesSink("open", "fields: {a: 'record(b)'}"), "a name, a space and a type"},
		{filesSink("open", "fields: {a: 'list(int'}"), "a closing parenthesis"},
		{filesSink("open", "fields: {a: 'list(int))'}"), "nothing more"},
		{filesSink("open", "fields: {a: '"+strings.Repeat("list(", schema.MaxDepth+1)+"'}"), "levels deep"},
	} {
		if got := fmt.Sprint(faults(t, withSinks(c[0]))); !strings.Contains(got, c[1]) {
			t.Errorf("%s\ngot %s, want %q", c[0], got, c[1])
		}
	}
	parse(t, withSinks(filesSink("pairs", "fields: {n: string}, on_refused: reject")))
	parse(t, withSinks(filesSink("in", "fields: {id: date, amount: string}")))
}

func TestColumnsThatSomeValuesFitGetAWarning(t *testing.T) {
	for _, sinks := range []string{
		filesSink("in", "fields: {id: string}"),
		filesSink("ids", "") + ", more: {topic: o, from: in}",
		filesSink("ids", "") + ", more: {topic: o, from: padded}",
	} {
		c := parse(t, `version: 1
job: j
sources: {in: {topic: a, format: json, fields: {id: int, note: string}}}
operators:
  ids: {from: in, map: {id: id}}
  padded: {from: in, map: {id: id, note: nil}}
sinks: {rest: {from: [ids, padded], topic: rest}, `+sinks+`}`)

		if got := fmt.Sprint(c.Warnings); !strings.Contains(got, "may refuse the values") {
			t.Errorf("%s\nhas the warnings %s", sinks, got)
		}
	}
}
