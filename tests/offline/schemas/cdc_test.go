package schemas

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
)

const changes = "sources: {in: {topic: in, format: json, envelope: debezium, on_error: dead_letter, dead_letter: " +
	"dead, %s}, other: {topic: other, format: json}}\n" +
	"operators: {%s}\nsinks: {out: {from: o, topic: out}, rest: {from: other, topic: rest}}"

func change(op, after string) string { return fmt.Sprintf(`{"op":%q,"after":%s}`, op, after) }

func TestAPlaceholderIsAnErrorOnlyInAColumnThatIsUsed(t *testing.T) {
	const (
		timed = "time: {disorder: 0s}"
		count = "aggregate: {n: count()}"
	)
	lookup := func(selected string) string {
		return "o: {from: other, key: key, join: {with: in, at: latest, select: {" + selected + "}}}"
	}
	for _, c := range []struct {
		source, operators string
		used              bool
	}{
		{"", "o: {from: in, map: {plan: plan}}", false},
		{"", "o: {from: in, key: plan, " + count + "}", false},
		{timed, "o: {from: in, key: plan, " + count + "}", false},
		{"", "r: {from: in, route: {a: id > 0, _: true}}, o: {from: r.a, drop: [essay]}", false},
		{"", `o: {from: in, set: {essay: '""'}}`, false},
		{"table: false", "d: {from: in, key: plan, deduplicate: {within: 1h}}, o: {from: d, map: {id: id}}", false},
		{"", lookup("plan: right.plan, essay: left.essay"), false},
		{"", "o: {from: in, filter: id > 0}", true},
		{"", "o: {from: in, set: {id: 1}}", true},
		{"", "o: {from: in, map: {n: len(value.essay)}}", true},
		{"", "o: {from: in, map: {all: toJSON(value)}}", true},
		{"", "o: {from: in, key: essay, " + count + "}", true},
		{"", "o: {from: in, key: plan, top: {n: 1, by: id}}", true},
		{"time: {from: 'essay == nil ? 0 : 1', disorder: 0s}", "o: {from: in, map: {plan: plan}}", true},
		{"", lookup("n: len(right.essay)"), true},
		{"", lookup("row: right"), true},
		{"", lookup(`text: 'right[left.column]'`), true},
	} {
		t.Run(c.operators, func(t *testing.T) {
			j := newRig(t).start(fmt.Sprintf(changes, c.source, c.operators), offline.Options{}).
				run(keyed("1", change("u", `{"id":1,"plan":"paid","essay":"__debezium_unavailable_value"}`)))
			if dead := j.Output("dead"); (len(dead) > 0) != c.used ||
				c.used && !strings.Contains(header(dead[0], "weir.error")[0], "TOAST") {
				t.Errorf("the dead letters are %v", dead)
			}
		})
	}
}

func TestAnUpdateWithAnUnusedPlaceholderMovesTheRow(t *testing.T) {
	newRig(t).start(fmt.Sprintf(changes, "", "o: {from: in, key: plan, aggregate: {n: count()}}"), offline.Options{}).
		run(keyed("1", change("r", `{"plan":"free","essay":"long"}`))).
		run(keyed("1", change("u", `{"plan":"paid","essay":"__debezium_unavailable_value"}`))).
		want("out", `free {"n":1}`, "free", `paid {"n":1}`)
}

func TestADeleteWithoutAKeyDoesNotVanish(t *testing.T) {
	for _, c := range []struct {
		source, operators string
		dead              int
	}{
		{"", "o: {from: in, map: {code: code}}", 2},
		{"table: false", `o: {from: in, key: code, filter: "true", table: true}`, 1},
		{"table: false", `f: {from: in, filter: code != "x"}, o: {from: f, key: code, map: {code: code}, table: true}`, 1},
		{"table: false", "o: {from: in, key: code, map: {code: code}}", 1},
		{"table: false", "o: {from: in, filter: code != nil}", 0},
		{"table: false", "o: {from: in, key: code, aggregate: {inserts: count()}}", 0},
	} {
		j := newRig(t).start(fmt.Sprintf(changes, c.source, c.operators), offline.Options{}).
			run(values([]byte(change("c", `{"code":"a"}`)), []byte(change("d", "null")))...)
		dead := j.Output("dead")
		if len(dead) != c.dead || c.dead > 0 && !strings.Contains(header(dead[0], "weir.error")[0], "message.key.columns") {
			t.Errorf("%s: the dead letters are %v", c.operators, dead)
		}
	}
}

func TestATableThatLosesDeletesGetsAWarning(t *testing.T) {
	for operators, warns := range map[string]bool{
		`o: {from: in, key: code, filter: "true", table: true}`:                               true,
		`k: {from: in, key: code, filter: "true"}, o: {from: k, map: {a: code}, table: true}`: true,
		`o: {from: in, key: 'id ?? key', filter: "true", table: true}`:                        false,
		`o: {from: in, key: code, aggregate: {n: count()}, table: true}`:                      false,
	} {
		c, err := newRig(t).parse(fmt.Sprintf(changes, "table: false", operators))
		must(t, err)
		if got := fmt.Sprint(c.Warnings); strings.Contains(got, "its row stays in the table o") != warns {
			t.Errorf("%s: the warnings are %s", operators, got)
		}
	}
}

// timeColumns are values as Debezium writes them, each with the text that Weir makes of it.
var timeColumns = []struct {
	kind, name string
	value      any
	want       string
}{
	{"long", "MicroTimestamp", int64(9223372036825200000), "infinity"},
	{"long", "MicroTimestamp", int64(-9223372036832400000), "-infinity"},
	{"long", "Timestamp", int64(9223372036825200), "infinity"},
	{"long", "Timestamp", int64(-9223372036832400), "-infinity"},
	{"int", "Date", -2147472692, "infinity"},
	{"int", "Date", -622191234, "infinity"},
	{"int", "Date", -2147472691, "-infinity"},
	{"int", "Date", -625821272, "-infinity"},
	{"string", "ZonedTimestamp", "-infinity", "-infinity"},
	{"string", "ZonedTimestamp", "2026-03-01T11:00:00.500Z", "2026-03-01T11:00:00.500000Z"},
	{"string", "ZonedTimestamp", "2026-03-01T00:30:00+02:00", "2026-02-28T22:30:00.000000Z"},
	{"string", "ZonedTimestamp", "2026-03-01T11:00:00.1234567Z", "2026-03-01T11:00:00.123456700Z"},
	// Debezium 3.8 has other numbers than 3.1.
	{"int", "Date", 2146033979, "infinity"},
	{"long", "MicroTimestamp", int64(9223372036854775807), "infinity"},
	{"long", "MicroTimestamp", int64(-9223372036854775808), "-infinity"},
	{"long", "Timestamp", int64(9223372036825200000), "infinity"},
	{"long", "Timestamp", int64(-9223372036832400000), "-infinity"},
}

func avroRow(name, kind, logicalName string) string {
	return fmt.Sprintf(`{"type":"record","name":%q,"fields":[{"name":"at","type":{"type":%q,`+
		`"connect.name":"io.debezium.time.%s"}}]}`, name, kind, logicalName)
}

func avroChange(row string) string {
	return `{"type":"record","name":"Change","fields":[{"name":"after","type":["null",` + row +
		`]},{"name":"op","type":"string"}]}`
}

// connectChange returns a key and a change event as JsonConverter writes them. Both have the column at.
func connectChange(kind, logicalName string, value any) record.Record {
	row := fmt.Sprintf(`"type":"struct","fields":[{"field":"at","type":%q,"name":"io.debezium.time.%s"}]`,
		kind, logicalName)
	payload := fmt.Sprintf(`{"at":%#v}`, value)
	return keyed(`{"schema":{`+row+`},"payload":`+payload+`}`,
		`{"schema":{"type":"struct","fields":[{"field":"after",`+row+`}]},"payload":`+change("c", payload)+`}`)
}

func TestTimesOfRowsSortAsTextAndKeysKeepTheirText(t *testing.T) {
	const pipeline = "sources: {in: {topic: in, format: %s, envelope: debezium}}\nsinks: {out: {from: in, topic: out}}"
	for _, c := range timeColumns {
		r := newRig(t)
		key, value := r.avro("in-key", avroRow("Key", c.kind, c.name)),
			r.avro("in-value", avroChange(avroRow("Row", c.kind, c.name)))
		for format, in := range map[string]record.Record{
			"json": connectChange(c.kind, c.name, c.value),
			"avro": {Key: key(fields{"at": c.value}), Value: value(fields{"op": "c", "after": fields{"at": c.value}})},
		} {
			out := r.start(fmt.Sprintf(pipeline, format), offline.Options{}).run(in).Output("out")[0]
			keyKept := string(out.Key) == c.value || c.kind != "string" && strings.ContainsAny(string(out.Key), "0123456789")
			if string(out.Value) != `{"at":"`+c.want+`"}` || !keyKept {
				t.Errorf("%s, %s %v: got the key %s and the row %s", format, c.name, c.value, out.Key, out.Value)
			}
		}
	}
}

func TestADerivedSchemaTakesInfiniteAndZonedTimes(t *testing.T) {
	for _, c := range timeColumns {
		r := newRig(t)
		in := r.avro("in-value", avroRow("Row", c.kind, c.name))(fields{"at": c.value})
		out := r.start("sources: {in: {topic: in, format: avro}}\nsinks: {out: {from: in, topic: out, format: avro}}",
			offline.Options{}).
			run(values(in)...).Output("out")[0].Value
		if c.kind == "string" && strings.Contains(r.schemaOf(out), "timestamp") {
			t.Errorf("a zoned timestamp is no longer a string: %s", r.schemaOf(out))
		}
		// The number follows five bytes for the schema ID, and one for the branch of its union with null.
		if n, _ := binary.Varint(out[6:]); c.kind != "string" && (n > 0) != (c.want == "infinity") {
			t.Errorf("%s %v: %s is written as %d, which another reader sorts at the wrong end", c.name, c.value, c.want, n)
		}
		r.start("sources: {in: {topic: in, format: avro, schema: {subject: out-value}}}\n"+
			"sinks: {out: {from: in, topic: out}}", offline.Options{}).
			run(values(out)...).want("out", `{"at":"`+c.want+`"}`)
	}
}

func TestACopyKeepsTheNumberOfAnInfinity(t *testing.T) {
	for _, c := range timeColumns {
		r := newRig(t)
		in := r.avro("in-value", avroRow("Row", c.kind, c.name))(fields{"at": c.value})
		out := r.start("sources: {in: {topic: in, format: avro}}\n"+
			"sinks: {out: {from: in, topic: out, format: avro, schema: {subject: in-value, version: latest}}}",
			offline.Options{}).
			run(values(in)...).Output("out")[0].Value
		if !bytes.Equal(out, in) {
			t.Errorf("%s %v: got %x, want %x", c.name, c.value, out, in)
		}
	}
}

// A key with other bytes would be another row for each consumer of an upsert topic.
func TestAComputedKeyHasTheSameInfiniteDateInEachRelease(t *testing.T) {
	const released = -2147472692
	for _, option := range []string{"key: at", `key: '{"at": at}', key_schema: {subject: given-key, version: 1}`} {
		r := newRig(t)
		r.avro("given-key", avroRow("Key", "int", "Date"))
		in := r.avro("in-value", avroRow("Row", "int", "Date"))(fields{"at": released})
		key := r.start("sources: {in: {topic: in, format: avro}}\n"+
			"sinks: {out: {from: in, topic: out, key_format: avro, "+option+"}}", offline.Options{}).
			run(values(in)...).Output("out")[0].Key
		if !bytes.HasSuffix(key, binary.AppendVarint(nil, released)) {
			t.Errorf("got the key %x with the schema %s, want the number %d", key, r.schemaOf(key), released)
		}
	}
}

func TestTheTimestampsOfDebezium38AreInfiniteOnlyInTheTypesOfConnect(t *testing.T) {
	const connect = `,"connect.name":"org.apache.kafka.connect.data.Timestamp"`
	for _, c := range []struct {
		attributes string
		value      any
		want       string
	}{
		{`"long","logicalType":"timestamp-micros"`, int64(9223372036854775807), "+294247-01-10T04:00:54.775807Z"},
		{`"long","logicalType":"timestamp-millis"`, int64(9223372036825200000), "+292278994-08-16T23:00:00.000Z"},
		{`"long","logicalType":"timestamp-millis"`, int64(-9223372036832400000), "-292275055-05-16T23:00:00.000Z"},
		// With time.precision.mode=connect, a type has both attributes.
		{`"long","logicalType":"timestamp-millis"` + connect, int64(9223372036825200000), "infinity"},
	} {
		r := newRig(t)
		in := r.avro("in-value", `{"type":"record","name":"Row","fields":[{"name":"at","type":{"type":`+c.attributes+`}}]}`)
		r.start("sources: {in: {topic: in, format: avro}}\nsinks: {out: {from: in, topic: out}}", offline.Options{}).
			run(values(in(fields{"at": c.value}))...).
			want("out", `{"at":"`+c.want+`"}`)
	}
}

func TestAZonedTimestampNeedsItsOwnFormOnlyInJSON(t *testing.T) {
	const (
		pipeline = "sources: {in: {topic: in, format: %s, key_format: json, envelope: debezium}}\n" +
			"operators: {o: {from: in, filter: 'at >= \"%s\"'}}\nsinks: {out: {from: o, topic: out}}"
		local, utc = "2026-03-01T12:00:00+02:00", "2026-03-01T10:00:00.000000Z"
	)
	r := newRig(t)
	r.avro("in-value", avroChange(avroRow("Row", "string", "ZonedTimestamp")))
	for _, constant := range []string{local, utc, "infinity"} {
		r.graph(fmt.Sprintf(pipeline, "avro", constant))
	}
	// In JSON the schema comes only with the records.
	for constant, warns := range map[string]bool{local: true, utc: false} {
		j := r.start(fmt.Sprintf(pipeline, "json", constant), offline.Options{}).
			run(connectChange("string", "ZonedTimestamp", "2026-03-01T11:00:00Z"))
		if problems := fmt.Sprint(j.Options().Graph.SchemaProblems()); strings.Contains(problems,
			"operators.o.filter: at is compared as text") != warns {
			t.Errorf("%s: the problems are %s", constant, problems)
		}
	}
}

func TestBase64DecimalsUnderJSONSchema(t *testing.T) {
	row := func(scale int) string {
		price := fmt.Sprintf(`{"type":"number","title":"org.apache.kafka.connect.data.Decimal",`+
			`"connect.type":"bytes","connect.parameters":{"scale":"%d"}}`, scale)
		return `{"type":"object","properties":{"op":{"type":"string"},"after":{"oneOf":[{"type":"null"},` +
			`{"type":"object","properties":{` +
			`"price":{"oneOf":[{"type":"null"},` + price +
			`]},"note":{"type":"string"},"list":{"type":"array","items":` + price + `},` +
			`"map":{"type":"object","additionalProperties":` + price + `}}}]}}}`
	}
	r := newRig(t)
	thousandths, cents := r.register("old-value", sr.TypeJSON, row(3)), r.register("in-value", sr.TypeJSON, row(2))
	with := func(prefix []byte, after string) []byte { return append(prefix, change("c", after)...) }
	r.start(`
sources: {in: {topic: in, format: json_schema, key_format: json, envelope: debezium, table: false}}
operators: {o: {from: in, set: {price: price * 2}}}
sinks: {out: {from: o, topic: out}}`, offline.Options{}).run(values(
		with(cents, `{"price":"BNI=","note":"BNI=","list":["/w==",1.5],"map":{"a":"AQ=="}}`),
		with(thousandths, `{"price":"BNI="}`), with(cents, `{"price":1.25}`))...).
		want("out", `{"price":24.68,"note":"BNI=","list":[-0.01,1.5],"map":{"a":0.01}}`, `{"price":2.468}`, `{"price":2.50}`)
}
