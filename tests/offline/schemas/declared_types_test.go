package schemas

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/weirstream/weir/topology"
)

func TestAVariantFromDebeziumIsTheDocument(t *testing.T) {
	const columns = "(id INT PRIMARY KEY NOT ENFORCED, settings VARIANT, history ARRAY<VARIANT>)"
	script := func(format, value string) string {
		return "CREATE TABLE `in` " + columns + " WITH ('topic' = 'in', " + format + ");" +
			table("out", "(id INT PRIMARY KEY NOT ENFORCED, v STRING)", "'key.format' = 'json', 'format' = 'json'") +
			"INSERT INTO `out` SELECT id, " + value + " FROM `in`;"
	}
	const events = "'connector' = 'kafka', 'format' = 'debezium-json'"
	const flattened = "'connector' = 'upsert-kafka', 'key.format' = 'json', 'format' = 'json', " +
		"'weir.envelope' = 'flattened'"
	for _, c := range []struct{ row, value, want string }{
		{`"settings":"{\"plan\": \"gold\"}"`, "CAST(settings['plan'] AS STRING)", "gold"},
		{`"settings":{"plan":"5"}`, "JSON_TYPE(settings['plan'])", "string"},
		{`"settings":"\"5\""`, "JSON_TYPE(settings)", "string"},
		{`"settings":"5"`, "JSON_TYPE(settings)", "number"},
		{`"settings":"no document"`, "JSON_TYPE(settings)", "string"},
		{`"history":["[1]","{\"a\":1,\"a\":2}"]`, "CAST(history[2]['a'] AS STRING)", "2"},
	} {
		row, want := `{"id":1,`+c.row+`}`, `{"id":1} {"id":1,"v":"`+c.want+`"}`
		j := startScript(t, "job.sql", script(events, c.value)).run(keyed(`{"id":1}`, `{"op":"c","after":`+row+`}`))
		j.want("out", want)
		wantChangedResult(t, j, "declare the column as STRING")
		startScript(t, "job.sql", script(flattened, c.value)).run(keyed(`{"id":1}`, row)).want("out", want)
	}

	stops := func(value string) bool {
		g, err := loadScript(t, "job.sql", script(events, value))
		must(t, err)
		return slices.ContainsFunc(topology.ChangedResults(g), func(r topology.ChangedResult) bool { return r.Stops })
	}
	if !stops("JSON_VALUE(CAST(settings AS STRING), '$.plan')") || stops("CAST(settings['plan'] AS STRING)") {
		t.Error("only the cast of a whole document must stop an upgrade")
	}
}

func TestAWiderKeyKeepsItsRows(t *testing.T) {
	const json = "'key.format' = 'json', 'format' = 'json'"
	for _, c := range []struct{ before, after, refusal string }{
		{"INT", "BIGINT", ""}, {"SMALLINT", "INT", ""}, {"DECIMAL(5,0)", "DECIMAL(20,0)", ""},
		{"DECIMAL(5,0)", "DECIMAL(5,2)", "DECIMAL(5,2)"}, {"INT", "STRING", "STRING"},
	} {
		for _, query := range []string{
			"SELECT tier, COUNT(*) FROM `in` GROUP BY tier",
			"SELECT a.tier, COUNT(*) FROM `in` a JOIN `in` b ON a.id = b.id GROUP BY a.tier",
			"SELECT tier, SUM(n) FROM (SELECT id, tier, COUNT(*) AS n FROM `in` GROUP BY id, tier) GROUP BY tier",
		} {
			t.Run(c.before+" to "+c.after+" in "+query, func(t *testing.T) {
				script := func(key string) string {
					return table("in", "(id "+key+" PRIMARY KEY NOT ENFORCED, tier STRING)", json) +
						table("out", "(tier STRING PRIMARY KEY NOT ENFORCED, n BIGINT)", json) +
						"CREATE TABLE again WITH ('topic' = 'again') LIKE `in`; INSERT INTO again SELECT * FROM `in`;" +
						"INSERT INTO `out` " + query + ";"
				}
				j := startScript(t, "job.sql", script(c.before)).
					run(keyed(`{"id":1}`, `{"id":1,"tier":"gold"}`), keyed(`{"id":2}`, `{"id":2,"tier":"gold"}`))
				err := restartScript(t, j, script(c.after))
				if c.refusal != "" {
					wantError(t, err, "its state is keyed by id", c.before, c.refusal)
					return
				}
				must(t, err)
				got := j.run(keyed(`{"id":2}`, "")).Output("out")
				if last := string(got[len(got)-1].Value); last != `{"tier":"gold","n":1}` {
					t.Errorf("the last row is %s", last)
				}
			})
		}
	}
}

func TestARenamedProtobufFieldKeepsItsColumn(t *testing.T) {
	r := newRig(t)
	version := func(subject, fields string) []byte {
		return append(r.register(subject, sr.TypeProtobuf, `syntax = "proto3"; message M {`+fields+`}`), 0)
	}
	const before = "string city = 1; Part part = 2; message Part { int32 qty = 1; }"
	format := "'format' = 'proto-registry', 'proto-registry.url' = '" + r.registry.URL() +
		"', 'weir.schema.version' = 'latest'"
	const columns = "(city STRING, part ROW<qty INT>)"
	script := table("in", columns, format) + table("again", columns, format) + copyToJSON +
		"INSERT INTO again SELECT * FROM `in`;"
	const payload, row = "\x0a\x01a\x12\x02\x08\x07", `{"city":"a","part":{"qty":7}}`

	first, written := version("in-value", before), version("again-value", before)
	j := startScript(t, "job.sql", script).run(values(append(first, payload...))...)
	renamed := strings.NewReplacer("city", "town", "qty", "count").Replace(before)
	second := version("in-value", renamed)
	version("again-value", renamed)
	wantStart(t, j, script, "")
	j.run(values(append(second, payload...))...).want("out", row, row)
	j.wantValues("again", append(written, payload...), append(written, payload...))

	// A removed field is no rename.
	version("in-value", strings.Replace(renamed, "string town = 1;", "", 1))
	_, err := loadScript(t, "job.sql", script)
	wantError(t, err, "the schema has no field city")
}

func TestAColumnDoesNotFollowItsNumberToAnotherField(t *testing.T) {
	const first = "string city = 1; string zip = 2;"
	for name, later := range map[string][]string{
		"reused":     {"string zip = 2;", "string country = 1; string zip = 2;"},
		"renumbered": {"string zip = 1; string street = 2;"},
		"moved":      {"string town = 1; string street = 2; string zip = 3;"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			for _, fields := range append([]string{first}, later...) {
				r.register("in-value", sr.TypeProtobuf, `syntax = "proto3"; message M {`+fields+`}`)
			}
			format := "'format' = 'proto-registry', 'proto-registry.url' = '" + r.registry.URL() + "'"
			_, err := loadScript(t, "job.sql", table("in", "(city STRING, zip STRING)", format)+copyToJSON)
			wantError(t, err, "the schema has no field city")
		})
	}
}

func TestCSVForASpreadsheetHasNoFormulas(t *testing.T) {
	const columns = "(name STRING, n INT)"
	input := values(lines(`{"name":"=1+1","n":-5}`, `{"name":" @SUM(A1)"}`, `{"name":"a;=1"}`, `{"name":"a-b","n":1}`,
		`{"name":"\t+1,2"}`)...)
	script := func(options string) string {
		return table("in", columns, "'format' = 'json'") + table("out", columns, "'format' = 'csv'"+options) + copyAll +
			"CREATE TABLE nowhere WITH ('connector' = 'blackhole') AS SELECT * FROM `out`;"
	}
	startScript(t, "job.sql", script(", 'weir.csv.spreadsheet' = 'true'")).run(input...).
		want("out", `'=1+1,-5`, `' @SUM(A1),`, `a;'=1,`, `a-b,1`, "\"\t'+1,2\",")
	startScript(t, "job.sql", script("")).run(input...).
		want("out", `=1+1,-5`, `@SUM(A1),`, `a;=1,`, `a-b,1`, "\"\t+1,2\",")
}
