package schemas

import (
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/topology"
)

const copyAll = "INSERT INTO `out` SELECT * FROM `in`;"

func lines(all ...string) (payloads [][]byte) {
	for _, line := range all {
		payloads = append(payloads, []byte(line))
	}
	return payloads
}

func TestASinkLeavesOutOnlyTheNullsThatItsSchemaForbids(t *testing.T) {
	const note = `"note":{"type":"string"}`
	for _, c := range []struct{ schema, value, want, refusal string }{
		{schema: `"properties":{` + note + `}`, value: `{"id":1,"note":null}`, want: `{"id":1}`},
		{schema: `"properties":{"note":{"type":["string","null"]}}`, value: `{"note":null}`, want: `{"note":null}`},
		{schema: `"properties":{"note":{"not":{"type":"null"}}}`, value: `{"note":null}`, want: `{}`},
		{schema: `"properties":{"a":{},"b":{}},"maxProperties":1`, value: `{"a":null,"b":2}`, want: `{"b":2}`},
		{
			schema: `"properties":{"a":{},"b":{}},"oneOf":[{"required":["a"]},{"required":["b"]}]`,
			value:  `{"a":null,"b":2}`, want: `{"b":2}`,
		},
		{
			schema: `"properties":{` + note + `,"next":{"$ref":"#"}}`,
			value:  `{"next":{"next":{"note":null},"note":"a"}}`, want: `{"next":{"next":{},"note":"a"}}`,
		},
		{
			schema: `"properties":{` + note + `},"required":["note"]`, value: `{"note":null}`,
			refusal: "field note: expected string, found null",
		},
		// Without the null, the map would lose its key.
		{schema: `"additionalProperties":{"type":"string"}`, value: `{"k":null}`, refusal: "field k: expected string"},
	} {
		j := newRig(t).start("sources: {in: {topic: in, format: json}}\nsinks: {out: {from: in, topic: out, "+
			"format: json_schema, schema: {framing: none, text: '{"+c.schema+"}'}}}", offline.Options{})
		// The encoder takes another way once it has had to fit a value.
		j.send(values(lines(c.value, c.value)...)...)
		if err := j.Commit(t.Context()); c.refusal != "" {
			wantError(t, err, c.refusal)
		} else {
			must(t, err)
			j.want("out", c.want, c.want)
		}
	}
}

func TestANumberWithoutAColumnIsExactInACopyAndADoubleInAQuery(t *testing.T) {
	const exact = `{"x":12345678901234567890.125,"all":[0.10]}`
	format := jsonSchemaFormat(`{"properties":{"x":{"type":"number"},"all":{"type":"array","items":{"type":"number"}}}}`)
	input := values(lines(exact, `{"x":2.5}`, `{"x":2.50,"all":[1,3]}`)...)
	in := table("in", "", format)

	startScript(t, "job.sql", in+table("out", "", format)+"INSERT INTO `out` SELECT * FROM `in` WHERE x > 10;").
		run(input...).want("out", exact)
	startScript(t, "job.sql", in+table("out", "", format)+"INSERT INTO `out` (x) SELECT x * 2 FROM `in` WHERE x < 3;").
		run(input...).want("out", `{"x":5}`, `{"x":5}`)
	startScript(t, "job.sql", in+table("out", "(x DECIMAL(30,3))", "'format' = 'json'")+
		"INSERT INTO `out` SELECT x FROM `in` WHERE x <> 2.5;").run(input...).want("out", `{"x":12345678901234567890.125}`)

	for query, want := range map[string]string{
		"SELECT 1, SUM(x) FROM `in` WHERE x IN (2.5, 7)":                    `{"k":1,"v":5}`,
		"SELECT COUNT(*), x FROM `in` GROUP BY x HAVING COUNT(*) > 1":       `{"k":2,"v":2.5}`,
		"SELECT 1, COUNT(DISTINCT x) FROM `in`":                             `{"k":1,"v":2}`,
		"SELECT 1, MAX(COALESCE(`all`[2], 0)) FROM `in`":                    `{"k":1,"v":3}`,
		"SELECT 1, COUNT(*) FROM `in` WHERE ARRAY_CONTAINS(`all`, 3)":       `{"k":1,"v":1}`,
		"SELECT 1, COUNT(*) FROM `in` a JOIN `in` b ON a.x = b.x":           `{"k":1,"v":5}`,
		"SELECT 1, SUM(x) FROM (SELECT x FROM `in` ORDER BY x LIMIT 1)":     `{"k":1,"v":2.5}`,
		"SELECT 1, COUNT(*) FROM (SELECT DISTINCT x FROM `in`) WHERE x < 3": `{"k":1,"v":1}`,
	} {
		out := table("out", "(k BIGINT PRIMARY KEY NOT ENFORCED, v DOUBLE)", "'key.format' = 'json', 'format' = 'json'")
		got := startScript(t, "job.sql", in+out+"SET 'table.exec.state.ttl' = '0'; INSERT INTO `out` "+query+";").
			run(input...).Output("out")
		if len(got) == 0 || string(got[len(got)-1].Value) != want {
			t.Errorf("%s gives %v, want %s last", query, got, want)
		}
	}
}

func TestATimeIsWrittenAsItsPropertySpellsIt(t *testing.T) {
	const dateTime, connect = `{"type":"string","format":"date-time"}`, `{"type":"integer","title":"`
	for _, c := range []struct{ column, property, value, want string }{
		{"TIMESTAMP(3)", dateTime, `"2026-01-31 08:00:00.5"`, `"2026-01-31T08:00:00.5Z"`},
		{"TIMESTAMP(3)", `{"type":"string"}`, `"2026-01-31 08:00:00"`, `"2026-01-31T08:00:00"`},
		{"TIMESTAMP(3)", connect + `org.apache.kafka.connect.data.Timestamp"}`, `"1970-01-01 00:00:01"`, `1000`},
		{"TIMESTAMP(6)", `{"type":"integer"}`, `"1970-01-01 00:00:01.000001"`, "has more than 3 digits"},
		{"TIMESTAMP(6)", connect + `io.debezium.time.MicroTimestamp"}`, `0`, "x: the stream has string"},
	} {
		columns := "(x " + c.column + ")"
		script := table("in", columns, "'format' = 'json'") +
			table("out", columns, jsonSchemaFormat(`{"properties":{"x":`+c.property+`}}`)) + copyAll
		_, err := loadScript(t, "job.sql", script)
		if err == nil {
			j := startScript(t, "job.sql", script)
			j.send(values([]byte(`{"x":` + c.value + `}`))...)
			if err = j.Commit(t.Context()); err == nil {
				j.want("out", `{"x":`+c.want+`}`)
				continue
			}
		}
		wantError(t, err, c.want)
	}
}

// Later drafts do not validate a format, so a topic may have such keys without an offset.
func TestAValidKeyGetsNoOffset(t *testing.T) {
	for draft, key := range map[string]string{draft7: `"2026-01-31T08:00:00Z"`, draft2020: `"2026-01-31T08:00:00"`} {
		schema := `{"$schema":"` + draft + `","type":"object","properties":{"at":{"type":"string","format":"date-time"}}}`
		script := table("in", "(`at` TIMESTAMP(3))", "'format' = 'json'") +
			table("out", "(`at` TIMESTAMP(3))", jsonSchemaFormat(schema)+
				", 'key.fields' = 'at', 'key.format' = 'json-registry', "+
				"'weir.key_schema.framing' = 'none', 'key.json-registry.schema' = "+sqlText(schema)) + copyAll
		j := startScript(t, "job.sql", script).run(values([]byte(`{"at":"2026-01-31 08:00:00"}`))...)
		j.want("out", `{"at":`+key+`} {"at":"2026-01-31T08:00:00Z"}`)
		wantChangedResult(t, j, map[string]string{draft2020: "gets the offset Z"}[draft])
	}
}

// wantChangedResult checks what weir upgrade tells of a job. An empty text stands for nothing.
func wantChangedResult(t *testing.T, j job, text string) {
	t.Helper()
	all := topology.ChangedResults(j.Options().Graph)
	has := slices.ContainsFunc(all, func(r topology.ChangedResult) bool { return strings.Contains(r.Reason, text) })
	if has != (text != "") {
		t.Errorf("the changed results are %v, want %q", all, text)
	}
}
