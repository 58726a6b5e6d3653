package schemas

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
)

const (
	closed   = `{"type":"record","name":"Closed","fields":[{"name":"ticket","type":"string"}]}`
	assigned = `{"type":"record","name":"Assigned","fields":[{"name":"ticket","type":"string"},
		{"name":"to","type":["null","string"],"default":null}]}`
	reopened = `{"type":"record","name":"Reopened","fields":[{"name":"ticket","type":"string"}]}`
	events   = `[` + closed + `,` + assigned + `]`
	eventRow = "ROW<ticket STRING, `to` STRING>"
	namedRow = "ROW<Closed ROW<ticket STRING>, Assigned " + eventRow + ">"

	// These are values of the union events.
	isClosed, toNobody, toBob = "00 0261 ", "02 0261 00 ", "02 0261 02 0262 "
)

// withField returns a record with the field id, and the field e of the given type.
func withField(e string) string {
	return `{"type":"record","name":"Change","fields":[{"name":"id","type":"long"},{"name":"e","type":` + e + `}]}`
}

// avroTable declares a table for a version of the subject of its topic.
func (r *rig) avroTable(name, columns string, version int) string {
	return table(name, columns, fmt.Sprintf("'format' = 'avro-confluent', 'avro-confluent.url' = '%s', "+
		"'weir.schema.version' = '%d'", r.registry.URL(), version))
}

func (j job) wantValues(topic string, want ...[]byte) {
	j.t.Helper()
	got := j.Output(topic)
	if len(got) != len(want) {
		j.t.Fatalf("%s has %d records, want %d", topic, len(got), len(want))
	}
	for i, r := range got {
		if !bytes.Equal(r.Value, want[i]) || len(r.Headers) > 0 {
			j.t.Errorf("record %d is %x with the headers %q, want %x", i, r.Value, r.Headers, want[i])
		}
	}
}

func TestAUnionKeepsItsBranchThroughAFilter(t *testing.T) {
	const enums = `[{"type":"enum","name":"Old","symbols":["a"]},{"type":"enum","name":"New","symbols":["a"]}]`
	const amounts = `[{"type":"record","name":"A","fields":[{"name":"n","type":["null","long"]}]},
		{"type":"record","name":"B","fields":[{"name":"n","type":"string"}]}]`
	for name, c := range map[string]struct {
		e, column string
		values    []string
	}{
		"records": {events, eventRow, []string{isClosed, toNobody, toBob}},
		"twins": {
			`["null",` + closed + `,` + reopened + `]`, "ROW<ticket STRING>", []string{"04 0261", "00", "02 0261"},
		},
		"required field": {
			strings.Replace(events, `["null","string"],"default":null`, `"string"`, 1), eventRow, []string{isClosed},
		},
		"nested": {
			`["null",{"type":"record","name":"Inner","fields":[{"name":"e","type":` + events + `}]}]`, "ROW<e " + eventRow + ">",
			[]string{"02" + isClosed, "02" + toNobody, "00"},
		},
		"array": {
			`{"type":"array","items":` + events + `}`, "ARRAY<" + eventRow + ">",
			[]string{"08" + isClosed + toNobody + toBob + isClosed + "00", "00"},
		},
		"map": {
			`{"type":"map","values":` + events + `}`, "MAP<STRING, " + eventRow + ">",
			[]string{"04 0278" + toNobody + "0279" + isClosed + "00"},
		},
		"enums":         {enums, "STRING", []string{"02 00", "00 00"}},
		"unlike fields": {amounts, "ROW<n STRING>", []string{"00 02 0a", "02 0235", "00 00"}},
		"unlike types": {
			`["null","string","bytes","long","double","boolean",` + closed + `]`, "STRING",
			[]string{"02 0235", "04 02ff", "06 0a", "08 0000000000000040", "0a 01", "0c 0261", "00"},
		},
		"numbers": {`["long","double"]`, "STRING", []string{"00 04", "02 0000000000000040"}},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			_, in := r.framed("in-value", withField(c.e))
			_, out := r.framed("out-value", withField(c.e))
			var sent []record.Record
			var want [][]byte
			for _, value := range c.values {
				sent, want = append(sent, values(in("02"+value), in("00"+value))...), append(want, out("02"+value))
			}

			for _, columns := range []string{"(id BIGINT, e " + c.column + ")", ""} {
				startScript(t, "job.sql", r.avroTable("in", columns, 1)+r.avroTable("out", columns, 1)+
					"INSERT INTO `out` SELECT * FROM `in` WHERE id > 0;").run(sent...).wantValues("out", want...)
			}
			for _, verb := range []string{"filter: true", "set: {id: id * 1}", "map: {id: id, e: e}"} {
				r.start("sources: {in: {topic: in, format: avro}}\n"+
					"operators: {f: {from: in, filter: id > 0}, o: {from: f, "+verb+"}}\n"+
					"sinks: {out: {from: o, topic: out, format: avro, schema: {version: 1}}}", offline.Options{}).
					run(sent...).wantValues("out", want...)
			}
		})
	}
}

func TestAUnionKeepsItsBranchInEachKindOfCopy(t *testing.T) {
	const columns = "(id BIGINT, e " + eventRow + ")"
	const keyedColumns = "(k STRING PRIMARY KEY NOT ENFORCED, id BIGINT, e " + eventRow + ")"
	const timed = "(id BIGINT, e " + eventRow + ", p AS PROCTIME(), " +
		"ts TIMESTAMP_LTZ(3) METADATA FROM 'timestamp', WATERMARK FOR ts AS ts)"
	names := table("names", "(id BIGINT PRIMARY KEY NOT ENFORCED, n STRING, "+
		"ts TIMESTAMP_LTZ(3) METADATA FROM 'timestamp', WATERMARK FOR ts AS ts)", "'key.format' = 'json', 'format' = 'json'")
	for name, c := range map[string]struct{ in, out, query string }{
		"renamed in a view": {columns, columns, "SELECT id + 0, what FROM (SELECT e AS what, id FROM `in`) " +
			"WHERE what.ticket = 'a'"},
		"union": {columns, columns, "SELECT * FROM `in` WHERE id = 1 UNION ALL SELECT * FROM `in` WHERE id > 1"},
		"first by time": {timed, columns, "SELECT id, e FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY id ORDER BY ts) " +
			"AS n FROM `in`) WHERE n = 1"},
		"temporal join": {timed, columns, "SELECT c.id, e FROM `in` c LEFT JOIN names " +
			"FOR SYSTEM_TIME AS OF c.ts ON c.id = names.id"},
		"lookup": {timed, columns, "SELECT c.id, e FROM `in` c LEFT JOIN names " +
			"FOR SYSTEM_TIME AS OF c.p ON c.id = names.id"},
		"first row": {timed, columns, "SELECT id, e FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY id ORDER BY p) AS n " +
			"FROM `in`) WHERE n = 1"},
		"table": {keyedColumns, keyedColumns, "SELECT * FROM `in` WHERE id > 0"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			_, in := r.framed("in-value", withField(events))
			_, out := r.framed("out-value", withField(events))
			script := r.avroTable("in", c.in, 1) + r.avroTable("out", c.out, 1)
			if name == "table" {
				script = strings.ReplaceAll(script, "'format'",
					"'key.format' = 'raw', 'value.fields-include' = 'EXCEPT_KEY', 'format'")
			}
			j := startScript(t, "job.sql", script+names+"SET 'table.exec.state.ttl' = '0'; INSERT INTO `out` "+c.query+";")
			j.run(keyed("a", string(in("02"+isClosed))))
			must(t, j.Restart(j.Options()))
			j.SetClock(j.Now().Add(time.Second))
			j.send(keyed("b", string(in("04"+toNobody))))
			j.End()
			j.run().wantValues("out", out("02"+isClosed), out("04"+toNobody))
		})
	}
}

func TestAUnionKeepsItsBranchInAnotherVersionOfItsSchema(t *testing.T) {
	r := newRig(t)
	_, single := r.framed("in-value", withField(closed))
	_, both := r.framed("in-value", withField(events))
	_, later := r.framed("in-value", withField(`[`+reopened+`,`+closed+`,`+assigned+`]`))
	_, out := r.framed("out-value", withField(`[`+assigned+`,`+closed+`]`))
	script := r.avroTable("in", "", 3) + r.avroTable("out", "", 1) + "INSERT INTO `out` SELECT * FROM `in`;"
	pipeline := "sources: {in: {topic: in, format: avro}}\n" +
		"sinks: {out: {from: in, topic: out, format: avro, schema: {version: 1}}}"

	for _, j := range []job{startScript(t, "job.sql", script), r.start(pipeline, offline.Options{})} {
		j.run(values(single("02 0261"), both("02"+isClosed), both("02"+toNobody))...).
			wantValues("out", out("02 02 0261"), out("02 02 0261"), out("02 00 0261 00"))
		j.send(values(later("02 00 0261"))...)
		if err := j.Commit(t.Context()); err == nil {
			t.Errorf("Reopened is written as %x", j.Output("out")[3].Value)
		}
	}
}

func TestATopLevelUnionKeepsItsBranch(t *testing.T) {
	r := newRig(t)
	_, in := r.framed("in-value", events)
	_, out := r.framed("out-value", events)
	startScript(t, "job.sql", r.avroTable("in", "", 1)+r.avroTable("out", "", 1)+
		"INSERT INTO `out` SELECT * FROM `in` WHERE ticket = 'a';").
		run(values(in(isClosed), in(toNobody), in(toBob))...).wantValues("out", out(isClosed), out(toNobody), out(toBob))
}

func TestSwappedUnionsTakeTheirBranchesAlong(t *testing.T) {
	r := newRig(t)
	_, frame := r.framed("in-value", `{"type":"record","name":"Pair","fields":[
		{"name":"a","type":[`+closed+`,`+reopened+`]},
		{"name":"b","type":["Closed","Reopened"]}]}`)
	for _, verb := range []string{"set: {a: b, b: a}", "map: {a: b, b: a}"} {
		r.start(fmt.Sprintf(copying, "avro", verb), offline.Options{}).
			run(values(frame("00 0261 02 0261"))...).wantValues("out", frame("02 0261 00 0261"))
	}
}

func TestAComputedUnionIsNeverGuessed(t *testing.T) {
	r := newRig(t)
	_, in := r.framed("in-value", withField(events))
	_, out := r.framed("out-value", withField(events))
	const columns = "(id BIGINT, e " + eventRow + ")"
	const computed = "INSERT INTO `out` SELECT id, ROW(UPPER(e.ticket), e.`to`) FROM `in`;"
	const named = "INSERT INTO `out` SELECT id, ROW(CASE WHEN e.`to` IS NULL THEN ROW(e.ticket) END, " +
		"CASE WHEN e.`to` IS NOT NULL THEN e END) FROM `in`;"
	fromJSON, fromAvro := table("in", columns, "'format' = 'json'"), r.avroTable("in", columns, 1)
	plain, byName := r.avroTable("out", columns, 1), r.avroTable("out", "(id BIGINT, e "+namedRow+")", 1)
	rows := values([]byte(`{"id":1,"e":{"ticket":"a","to":"b"}}`), []byte(`{"id":1,"e":{"ticket":"a"}}`))

	// The source has Closed, which the sink could never write.
	_, err := loadScript(t, "job.sql", fromAvro+plain+computed)
	wantError(t, err, "e: each Closed also fits Assigned", "ROW<`Closed` TYPE, `Assigned` TYPE>")
	startScript(t, "job.sql", fromAvro+byName+named).run(values(in("02"+toBob), in("02"+isClosed))...).
		wantValues("out", out("02"+toBob), out("02"+isClosed))

	// A job that only assigns tickets is sound.
	j := startScript(t, "job.sql", fromJSON+plain+"INSERT INTO `out` SELECT * FROM `in`;").run(rows[0])
	j.send(rows[1])
	wantError(t, j.Commit(t.Context()), "field e: the value fits both Closed and Assigned", "ROW<`Closed` TYPE")
	j.wantValues("out", out("02"+toBob))
	startScript(t, "job.sql", fromJSON+byName+named).run(rows...).wantValues("out", out("02"+toBob), out("02"+isClosed))
}

func TestAValueMayNameItsBranch(t *testing.T) {
	r := newRig(t)
	const enums = `{"type":"enum","name":"Old","symbols":["a"]},{"type":"enum","name":"New","symbols":["a"]}`
	_, out := r.framed("out-value", withField(`["null",`+closed+`,`+reopened+`,`+enums+`,"long","double"]`))
	for _, c := range []struct{ value, want, refusal string }{
		{value: `{"Reopened":{"ticket":"a"}}`, want: "04 0261"},
		{value: `{"Closed":{"ticket":"a"},"Reopened":null}`, want: "02 0261"},
		{value: `{"Closed":null,"Reopened":null}`, want: "00"},
		{value: `{"New":"a"}`, want: "08 00"},
		{value: `{"double":2}`, want: "0c 0000000000000040"},
		{value: `2`, want: "0a 04"},
		{value: `{"ticket":"a"}`, refusal: "fits both Closed and Reopened"},
		{value: `"a"`, refusal: "write {Old: VALUE}"},
		{value: `{"Old":"a","New":"a"}`, refusal: "both Old and New are set"},
	} {
		j := r.start("sources: {in: {topic: in, format: json}}\n"+
			"sinks: {out: {from: in, topic: out, format: avro, schema: {version: 1}}}", offline.Options{})
		j.send(values([]byte(`{"id":1,"e":` + c.value + `}`))...)
		if err := j.Commit(t.Context()); c.refusal != "" {
			wantError(t, err, c.refusal)
		} else {
			must(t, err)
			j.wantValues("out", out("02"+c.want))
		}
	}
}

// One record of a source may reach a sink both as a copy and with a computed value.
func TestAComputedValueDoesNotTakeTheBranchOfItsInput(t *testing.T) {
	r := newRig(t)
	r.framed("in-value", withField(events))
	r.framed("out-value", withField(events))
	_, err := loadScript(t, "job.sql", r.avroTable("in", "", 1)+r.avroTable("out", "", 1)+"INSERT INTO `out` "+
		"SELECT * FROM `in` UNION ALL SELECT id, ROW('b', CAST(NULL AS STRING)) FROM `in`;")
	wantError(t, err, "each Closed also fits Assigned")
}

func TestARowOfATableMayChangeOnlyItsBranch(t *testing.T) {
	r := newRig(t)
	twins := withField(`[` + closed + `,` + reopened + `]`)
	_, in := r.framed("in-value", twins)
	_, out := r.framed("out-value", twins)
	const columns = "(k STRING PRIMARY KEY NOT ENFORCED, id BIGINT, e ROW<ticket STRING>)"
	script := strings.ReplaceAll(r.avroTable("in", columns, 1)+r.avroTable("out", columns, 1), "'format'",
		"'key.format' = 'raw', 'value.fields-include' = 'EXCEPT_KEY', 'format'") +
		"INSERT INTO `out` SELECT * FROM `in` WHERE id > 0;"
	const pipeline = "sources: {in: {topic: in, format: avro, table: true}}\n" +
		"operators: {o: {from: in, filter: id > 0}}\n" +
		"sinks: {out: {from: o, topic: out, format: avro, schema: {version: 1}}}"

	for _, j := range []job{startScript(t, "job.sql", script), r.start(pipeline, offline.Options{})} {
		j.run(keyed("a", string(in("02 00 0261")))).run(keyed("a", string(in("02 02 0261")))).
			wantValues("out", out("02 00 0261"), out("02 02 0261"))
	}
}

// unionTables declares the tables in and out, with the union e, and ids, which lacks it.
func (r *rig) unionTables(e string) string {
	const key = "(k STRING PRIMARY KEY NOT ENFORCED, id BIGINT"
	columns := key + ", e " + e + ")"
	all := r.avroTable("in", columns, 1) + r.avroTable("out", columns, 1) + table("ids", key+")", "'format' = 'json'")
	return strings.ReplaceAll(all, "'format'", "'key.format' = 'raw', 'value.fields-include' = 'EXCEPT_KEY', 'format'")
}

func TestStoredRowsAreNotWrittenWithoutTheirBranches(t *testing.T) {
	for _, c := range []struct{ e, column, value string }{
		{`["string","long"]`, "STRING", "02 02 54"},
		{`[` + closed + `,` + reopened + `]`, "ROW<ticket STRING>", "02 02 0261"},
	} {
		r := newRig(t)
		_, in := r.framed("in-value", withField(c.e))
		_, out := r.framed("out-value", withField(c.e))
		const copyIDs, copyAll = "INSERT INTO ids SELECT k, id FROM `in`;", "INSERT INTO `out` SELECT * FROM `in`;"
		// The filter makes the table store e.
		before := r.unionTables(c.column) + "INSERT INTO ids SELECT k, id FROM `in` WHERE e IS NOT NULL;"
		row := keyed("a", string(in(c.value)))

		j := startScript(t, "job.sql", before).run(row)
		wantStart(t, j, before+copyAll, "lack the branches of their Avro unions")

		// With consent, the topic gets only later changes.
		j = startScript(t, "job.sql", before).run(row)
		o := j.Options()
		g, err := loadScript(t, "job.sql", before+copyAll)
		must(t, err)
		o.Graph, o.DropState = g, true
		must(t, j.Restart(o))
		j.run().wantValues("out")
		j.run(keyed("b", string(in(c.value)))).wantValues("out", out(c.value))

		// A job that reads the topic again has the branch. Its table may fill a sink without the union.
		after := r.unionTables(c.column) + copyAll
		j = startScript(t, "job.sql", after).run(row)
		wantStart(t, j, after+copyIDs, "")
		j.wantValues("out", out(c.value))
		j.want("ids", `a {"id":1}`)
	}
}

func TestOnlyTheCopyOfAUnionGetsUnchangedRows(t *testing.T) {
	r := newRig(t)
	twins := withField(`[` + closed + `,` + reopened + `]`)
	_, in := r.framed("in-value", twins)
	_, out := r.framed("out-value", twins)
	script := r.unionTables("ROW<ticket STRING>") +
		"INSERT INTO `out` SELECT * FROM `in` WHERE id > 0; INSERT INTO ids SELECT k, id FROM `in`;"
	pipeline := func(emit string) job {
		return r.start("sources: {in: {topic: in, format: avro, table: true}}\n"+
			"operators: {o: {from: in, filter: id > 0}, i: {from: in, map: {id: id}}}\n"+
			"sinks: {out: {from: o, topic: out, format: avro, schema: {version: 1}, emit: "+emit+"}, "+
			"ids: {from: i, topic: ids, emit: "+emit+"}}", offline.Options{})
	}

	for _, j := range []job{startScript(t, "job.sql", script), pipeline("every_update"), pipeline("on_checkpoint")} {
		var want [][]byte
		for _, value := range []string{"02 00 0261", "02 00 0262", "02 02 0262"} {
			j.run(keyed("a", string(in(value))))
			want = append(want, out(value))
		}
		j.wantValues("out", want...)
		j.want("ids", `a {"id":1}`)
	}
}
