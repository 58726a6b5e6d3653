package schemas

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/weirstream/weir/app/offline"
)

const (
	protobufFields = `S status = 2; string city = 3; Item item = 5; int32 unused = 6; repeated S past = 7;
		enum S { NEW = 0; PAID = 1; SENT = 3; } message Item { string sku = 1; }`
	orderColumns = "status STRING, city STRING, item ROW<sku STRING>, past ARRAY<STRING>"
	// paidOrder has the status 1, the city Oslo, the field 4 with 7, an item, and the former status 2.
	paidOrder = "\x10\x01\x1a\x04Oslo\x20\x07\x2a\x05\x0a\x01x\x10\x09\x38\x02"

	byStatus = `SET 'table.exec.state.ttl' = '0';
		CREATE MATERIALIZED VIEW totals WITH ('topic' = 'out', 'key.format' = 'raw') AS
		SELECT status, COUNT(city) AS cities, COUNT(item.sku) AS items, SUM(CARDINALITY(past)) AS steps FROM ` +
		"`in` GROUP BY status;"
)

var protobufOrders = table("in", "(id STRING PRIMARY KEY NOT ENFORCED, "+orderColumns+")", `'key.format' = 'raw',
	'value.fields-include' = 'EXCEPT_KEY', 'format' = 'protobuf',
	'protobuf.schema' = 'syntax = "proto3"; message Order { `+protobufFields+` }'`) + byStatus

// edit replaces parts of a script. It fails if one is missing.
func edit(t *testing.T, script string, pairs ...string) string {
	t.Helper()
	for i := 0; i < len(pairs); i += 2 {
		if !strings.Contains(script, pairs[i]) {
			t.Fatalf("the script has no %q", pairs[i])
		}
		script = strings.ReplaceAll(script, pairs[i], pairs[i+1])
	}
	return script
}

// wantStart restarts j with a script, and expects a refusal with the given words, or else none.
func wantStart(t *testing.T, j job, script, refusal string) {
	t.Helper()
	if err := restartScript(t, j, script); refusal != "" {
		wantError(t, err, refusal, "weir rebuild")
	} else {
		must(t, err)
		j.run()
	}
}

var (
	addQuantity  = []string{"string city = 3;", "string city = 3; int64 qty = 4;"}
	readQuantity = []string{"city STRING", "city STRING, qty BIGINT", " AS cities", " AS cities, SUM(qty) AS qty"}
	addSize      = []string{"string sku = 1;", "string sku = 1; int32 size = 2;"}
	readSize     = []string{"sku STRING>", "sku STRING, size INT>", " AS items", " AS items, SUM(item.size) AS size"}
)

func TestStoredRowsMustFitAnEditedProtobufSchema(t *testing.T) {
	for name, c := range map[string]struct {
		// edits are made one after the other. Only the last may be refused.
		edits   [][]string
		refusal string
	}{
		"comment":               {[][]string{{"S status", "/* of the order */ S status"}}, ""},
		"other names of types":  {[][]string{{"Order", "Sale", "Item", "Line"}}, ""},
		"unread fields":         {[][]string{addQuantity, addSize, {"unused = 6", "other = 8"}}, ""},
		"removed field":         {[][]string{{"int32 unused = 6;", ""}}, ""},
		"value that no row has": {[][]string{{"SENT = 3;", "SHIPPED = 3; LOST = 4;"}}, ""},
		"wider field, then read": {[][]string{
			{"int32 unused", "int64 unused"},
			{"city STRING", "city STRING, unused BIGINT", " AS cities", " AS cities, SUM(unused) AS u"},
		}, ""},
		"added field":           {[][]string{append(addQuantity, readQuantity...)}, "the field qty is new"},
		"added, then read":      {[][]string{addQuantity, {}, readQuantity}, "the field qty has changed in an earlier edit"},
		"added member":          {[][]string{append(addSize, readSize...)}, "the field item.size is new"},
		"member, then read":     {[][]string{addSize, readSize}, "the field item.size has changed in an earlier edit"},
		"renamed field":         {[][]string{{"city", "town"}}, "the field town was named city"},
		"another number":        {[][]string{{"city = 3", "city = 9"}}, "the field city had the number 3, and now has 9"},
		"presence":              {[][]string{{"string city", "optional string city"}}, `had the default ""`},
		"renamed value":         {[][]string{{"PAID", "SETTLED"}}, `has stored "PAID" for the field status`},
		"named value in a list": {[][]string{{"PAID = 1;", "PAID = 1; REFUNDED = 2;"}}, `has stored "2" for the field past`},
	} {
		t.Run(name, func(t *testing.T) {
			script := protobufOrders
			j := startScript(t, "job.sql", script).run(keyed("a", paidOrder))
			for _, pairs := range c.edits[:len(c.edits)-1] {
				script = edit(t, script, pairs...)
				wantStart(t, j, script, "")
			}
			wantStart(t, j, edit(t, script, c.edits[len(c.edits)-1]...), c.refusal)
		})
	}
}

func TestStoredRowsMustFitAnEditedAvroSchema(t *testing.T) {
	const schema = `{"type":"record","name":"Order","fields":[
		{"name":"status","type":{"type":"enum","name":"S","symbols":["NEW","PAID"],"default":"NEW"}},
		{"name":"city","type":"string"}]}`
	const query = `SET 'table.exec.state.ttl' = '0'; CREATE MATERIALIZED VIEW totals WITH ('topic' = 'out') AS
		SELECT status, COUNT(city) AS cities FROM ` + "`in` GROUP BY status;"
	readNote := []string{"city STRING", "city STRING, note STRING", " AS cities", " AS cities, COUNT(note) AS notes"}
	withNote := func(rest string) []string {
		return append([]string{`"string"}]`, `"string"},{"name":"note",` + rest + `}]`}, readNote...)
	}
	for name, c := range map[string]struct {
		pairs []string
		// The refusals are for records with and without a schema ID.
		framed, plain string
	}{
		"doc":            {[]string{`"name":"city"`, `"doc":"Where to","name":"city"`}, "", ""},
		"optional field": {withNote(`"type":["null","string"],"default":null`), "", ""},
		"default":        {withNote(`"type":"string","default":"-"`), `note is new, and has the default "-"`, "COALESCE"},
		"alias": {
			[]string{"city", "town", `"name":"town"`, `"name":"town","aliases":["city"]`},
			"town was named city", "town was named city",
		},
		"new symbol":  {[]string{`"PAID"]`, `"PAID","SENT"]`}, `has stored "NEW"`, ""},
		"other order": {[]string{`"NEW","PAID"]`, `"PAID","NEW"]`}, "", `has stored "NEW"`},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			_, frame := r.framed("in-value", schema)
			declare := func(format string) string {
				return table("in", "(id STRING PRIMARY KEY NOT ENFORCED, status STRING, city STRING)",
					"'key.format' = 'raw', 'value.fields-include' = 'EXCEPT_KEY', "+format+" = '"+schema+"'") + query
			}
			script := declare("'format' = 'avro-confluent', 'avro-confluent.url' = '" + r.registry.URL() +
				"', 'avro-confluent.schema'")
			j := startScript(t, "job.sql", script).run(keyed("a", string(frame("00 0261"))))
			wantStart(t, j, edit(t, script, c.pairs...), c.framed)

			script = declare("'format' = 'avro', 'avro.schema'")
			j = startScript(t, "job.sql", script).run(keyed("a", "\x00\x02a"))
			wantStart(t, j, edit(t, script, c.pairs...), c.plain)
		})
	}
}

func TestANewVersionInTheRegistryIsNoEditUntilAQueryReadsIt(t *testing.T) {
	const first = `{"type":"record","name":"Order","fields":[{"name":"city","type":"string","default":"a"}]}`
	r := newRig(t)
	_, frame := r.framed("in-value", first)
	script := table("in", "(id STRING PRIMARY KEY NOT ENFORCED, city STRING)", "'key.format' = 'raw', "+
		"'value.fields-include' = 'EXCEPT_KEY', 'format' = 'avro-confluent', 'avro-confluent.url' = '"+r.registry.URL()+"'") +
		"CREATE MATERIALIZED VIEW totals WITH ('topic' = 'out') AS SELECT city, COUNT(*) AS n FROM `in` GROUP BY city;"
	j := startScript(t, "job.sql", script).run(keyed("a", string(frame("0261"))))

	r.framed("in-value", edit(t, first, `"a"}]`, `"b"},{"name":"currency","type":"string","default":"EUR"}]`))
	wantStart(t, j, script, "")
	wantStart(t, j, script, "")
	wantStart(t, j, edit(t, script, "city STRING", "city STRING, currency STRING", " AS n", " AS n, COUNT(currency) AS c"),
		"the field currency")
}

func TestStoredRowsMustFitTheDefaultsOfAJSONSchema(t *testing.T) {
	const first = `{"type":"object","properties":{"city":{"type":"string"}}}`
	r := newRig(t)
	prefix := r.register("in-value", sr.TypeJSON, first)
	pipeline := "sources: {in: {topic: in, table: true, format: json_schema, schema: {text: '" + first + "'}}}\n" +
		"operators: {o: {from: in, map: {city: city}}}\nsinks: {out: {from: o, topic: out}}"
	j := r.start(pipeline, offline.Options{}).run(keyed("a", string(prefix)+`{"city":"Oslo"}`))

	o := j.Options()
	o.Graph = r.graph(edit(t, pipeline, `"string"}`, `"string"},"land":{"type":"string","default":"NO"}`,
		"city: city", "city: city, land: land"))
	wantError(t, j.Restart(o), `the field land is new, and has the default "NO"`)
}

func TestStoredKeysMustFitAnEditedEnum(t *testing.T) {
	stream := edit(t, protobufOrders, "id STRING PRIMARY KEY NOT ENFORCED,", "p AS PROCTIME(),", "upsert-kafka", "kafka",
		"'key.format' = 'raw',\n\t'value.fields-include' = 'EXCEPT_KEY', ", "", ", 'key.format' = 'raw'", "")
	for _, groups := range []string{"status", "status, city", "status, TUMBLE(p, INTERVAL '1' DAY)"} {
		script := edit(t, stream, "GROUP BY status", "GROUP BY "+groups, "SELECT status,", "SELECT status, 1 AS one,")
		if strings.Contains(groups, "TUMBLE") {
			script = edit(t, script, "CREATE MATERIALIZED VIEW totals WITH (",
				"CREATE TABLE totals WITH ('connector' = 'kafka', 'format' = 'json', ")
		} else if groups != "status" {
			script = edit(t, script, "1 AS one", "city")
		}
		j := startScript(t, "job.sql", script).run(values([]byte(paidOrder))...)
		script = edit(t, script, "PAID = 1;", "PAID = 1; REFUNDED = 2;")
		wantStart(t, j, script, "")
		wantStart(t, j, edit(t, script, "PAID", "SETTLED"), `has stored "PAID" for the field status`)
	}
}

func TestAPlanWithoutItsSchemasContinues(t *testing.T) {
	j := startScript(t, "job.sql", protobufOrders).run(keyed("a", paidOrder))
	saved, err := j.Save()
	must(t, err)
	var plan map[string]json.RawMessage
	must(t, json.Unmarshal([]byte(saved.Blueprint), &plan))
	if plan["readings"] == nil {
		t.Fatalf("the plan does not describe the schema: %s", saved.Blueprint)
	}
	delete(plan, "readings")
	plan["plan_version"] = json.RawMessage("5")
	text, err := json.Marshal(plan)
	must(t, err)
	saved.Blueprint = string(text)

	must(t, j.Restore(saved, j.Options()))
	j.run(keyed("b", paidOrder))
	if got := j.Output("out"); !strings.Contains(string(got[len(got)-1].Value), `"cities":2`) {
		t.Errorf("the last result is %s", got[len(got)-1].Value)
	}
	wantStart(t, j, edit(t, protobufOrders, "city", "town"), "was named city")
}
