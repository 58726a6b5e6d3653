package config

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/remote/destination/sqltable"
	"github.com/weirstream/weir/topology"
)

const postgresURL = `url: "postgres://u:HUSH@127.0.0.1:1/shop"`

func withSinks(sinks string) string {
	return `version: 1
job: j
sources:
  in: {topic: a, format: json, fields: {id: int, amount: decimal}}
  open: {topic: b, format: json}
  text: {topic: c, format: string}
  rows: {topic: d, format: json, table: true}
operators:
  sums: {from: in, key: id, aggregate: {total: sum(amount)}}
  large: {from: in, filter: amount > 9}
  pairs: {from: large, key: "[id, amount]", aggregate: {n: count()}}
sinks:
  rest: {from: [open, text, rows, sums, pairs], topic: rest}
  ` + sinks + "\n"
}

func postgresSink(sink, postgres string) string {
	return fmt.Sprintf("out: {topic: o, %s, postgres: {%s, %s}}", sink, postgresURL, postgres)
}

func tableOf(g *topology.Graph) *sqltable.Spec {
	return topology.DestinationOf(g.ReadingBack()[0]).Table
}

func TestAPostgresSinkHasTypedColumnsAndIsNotStored(t *testing.T) {
	text := withSinks(postgresSink("from: sums", "table: shop.Totals, key: [id], create: true"))
	g := parse(t, text).Graph
	got := tableOf(g)
	if got.Table.String() != `"shop"."Totals"` || !got.Create || got.Open ||
		got.Key[0].Type.Kind != schema.Int || len(got.Fields) != 1 || got.Fields[0].Type.Kind != schema.Decimal {
		t.Errorf("the target is %+v", got)
	}
	if without := parse(t, withSinks("out: {topic: o, from: sums}")).
		Graph; g.Blueprint().Text() != without.Blueprint().Text() {
		t.Errorf("postgres has changed the blueprint: %s", g.Blueprint().Text())
	}
	if err := againstSchema(pipelineSchema(t), []byte(text)); err != nil {
		t.Error(err)
	}
}

func TestThePartsOfAKeyHaveTypesInPostgres(t *testing.T) {
	for _, sink := range []string{"from: pairs", `from: sums, key: "[id, total]"`} {
		key := tableOf(parse(t, withSinks(postgresSink(sink, "table: t, key: [a, b]"))).Graph).Key
		if key[0].Type.Kind != schema.Int || key[1].Type.Kind != schema.Decimal {
			t.Errorf("%s: got %v and %v", sink, key[0].Type, key[1].Type)
		}
	}
}

func TestPostgresLeavesOutFieldsOnlyIfAllSourcesDeclareTheirs(t *testing.T) {
	for from, want := range map[string]bool{"in": true, "large": true, "open": false, "[in, open]": false, "sums": false} {
		if got := tableOf(parse(t, withSinks(postgresSink("from: "+from, "table: t"))).Graph); got.Declared != want {
			t.Errorf("from %s: got %t", from, got.Declared)
		}
	}
}

func TestOnlyAComputedStringIsNeverAJSONKey(t *testing.T) {
	for sink, want := range map[string]bool{
		"from: in": false, "from: rows": false, `from: in, key: "string(id)"`: true, `from: open, key: nested`: false,
	} {
		got := tableOf(parse(t, withSinks(postgresSink(sink, "table: t, key: k"))).Graph)
		if got.TextKey != want {
			t.Errorf("%s: got %t", sink, got.TextKey)
		}
	}
}

func TestAKeyOfSeveralPartsFitsAColumnOfItsOwn(t *testing.T) {
	sink := postgresSink(`from: in, key: "[id, id]"`, "table: t, key: k, fields: {k: string}")
	if got := tableOf(parse(t, withSinks(sink)).Graph); len(got.Key) != 1 {
		t.Errorf("the key is %v", got.Key)
	}
}

// numbered returns a list of n items in YAML, without its brackets.
func numbered(format string, n int) string {
	var items []string
	for i := range n {
		items = append(items, fmt.Sprintf(format, i))
	}
	return strings.Join(items, ", ")
}

func TestMistakesInAPostgresSink(t *testing.T) {
	const rejectsToT = "\n  two: {from: in, topic: p, postgres: {" + postgresURL + ", table: u, rejects: t}}"
	const deliver = `deliver: {url: "http://127.0.0.1:1"}`
	for sinks, want := range map[string]string{
		postgresSink("from: in", "batch: 5"):                                           "postgres.table: is missing",
		postgresSink("from: in", "table: a.b.c"):                                       "several dots",
		postgresSink("from: in", "table: "+strings.Repeat("é", 32)):                    "1 to 63 bytes",
		postgresSink("from: in", "table: weir_offsets"):                                "holds the offsets",
		postgresSink("from: in", "table: t, rejects: t"):                               "own table",
		postgresSink("from: in", "table: t, key: [a, a]"):                              "twice",
		postgresSink("from: in", "table: t, timeout: 2h"):                              "at most 1h",
		postgresSink("from: sums", "table: t, key: [id, total]"):                       "the key of sums has 1",
		postgresSink("from: pairs", "table: t, key: [a, b, c]"):                        "the key of pairs has 2",
		postgresSink("from: in", "table: weir_clusters"):                               "holds the offsets",
		postgresSink("from: in", "table: pg_temp.t"):                                   "system schema",
		postgresSink("from: in", "table: t, fields: {xmin: float}"):                    "system column",
		postgresSink("from: in", "table: t, key: ctid"):                                "system column",
		postgresSink("from: in", "table: t, create: true, fields: {id: uuid}"):         "fields.id: ",
		postgresSink("from: in", "table: t, create: true, fields: {id: list(int)}"):    "fields.id: ",
		postgresSink("from: pairs", "table: t, key: n"):                                "the key of pairs has 2",
		postgresSink("from: in", "table: t, key: ["+numbered("k%d", 33)+"]"):           "at most 32",
		postgresSink("from: in", "table: t, fields: {"+numbered("f%d: int", 1599)+"}"): "at most 1600",
		postgresSink("from: in", "table: t") + rejectsToT:                              "rejects of the other",
		postgresSink("from: nowhere", "table: t"):                                      "nowhere",
		postgresSink("from: text", "table: t"):                                         "expected JSON objects",
		postgresSink("from: rows", "table: t"):                                         "the sink writes a table",
		postgresSink("from: open",
			"table: t, create: true"): "no field of the values is known",
		postgresSink("from: in, "+deliver, "table: t"):                          "one destination",
		postgresSink("from: in, partitioner: round_robin", "table: t, key: id"): "one partition",
		postgresSink("from: in, key_format: int32",
			"table: t, key: [a, b]"): "expected one for key_format",
		postgresSink("from: in", "table: t") + "\n  two: {from: in, topic: o, " + deliver + "}": "already delivers",
		`out: {from: in, topic: o, postgres: {table: t}}`:                                       "postgres.url: is missing",
		`out: {from: in, topic: o, postgres: {table: t, url: "postgres://u:a@HUSH@db"}}`:        "write @ as %40",
		`out: {from: in, topic: o, postgres: "postgres://u:HUSH@db"}`:                           "sinks.out.postgres",
		`out: {from: in, topic: o, postgres: {table: t, url:postgres://u:HUSH@db}}`:             "sinks.out.postgres",
		`out: {from: in, topic: o, postgres: {table: t, passcode: HUSH}}`:                       "unknown key",
	} {
		if got := fmt.Sprint(faults(t, withSinks(sinks))); !strings.Contains(got, want) || strings.Contains(got, "HUSH") {
			t.Errorf("%s\ngot %s, want %q and no password", sinks, got, want)
		}
	}
}

func TestATrialRunHasNoDatabase(t *testing.T) {
	for _, sinks := range []string{
		postgresSink("from: in", "table: t"),
		`out: {<<: {postgres: {` + postgresURL + `, table: t}}, from: in, topic: o}`,
		`out: {from: in, topic: o, postgres: {url: "${WEIR_TEST_UNSET}", table: t}}`,
	} {
		file := writePipeline(t, withSinks(sinks))
		l, err := LoadLocal(file)
		if err != nil {
			t.Fatal(err)
		}
		if len(l.Config.Graph.ReadingBack()) > 0 || strings.Contains(string(l.File), "postgres") {
			t.Errorf("the trial runs\n%s", l.File)
		}
		if _, err := Load(Options{File: file, PipelineOnly: true, SkipSecrets: true}); err != nil {
			t.Errorf("a comparison of pipelines needs the database: %v", err)
		}
	}
	if _, err := LoadLocal(writePipeline(t, withSinks(postgresSink("from: in", "table: a.b.c")))); err == nil {
		t.Error("a trial run accepts an invalid table")
	}
}
