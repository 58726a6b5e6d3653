package schemas

import (
	"bytes"
	"fmt"
	"math/big"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

type fields = map[string]any

const orderFields = `{"name":"id","type":"long"},
	{"name":"total","type":["null",{"type":"bytes","logicalType":"decimal","precision":30,"scale":2}]},
	{"name":"at","type":{"type":"long","logicalType":"timestamp-micros"}},
	{"name":"buyer","type":{"type":"record","name":"Buyer","fields":[{"name":"city","type":"string"},
		{"name":"credit","type":{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}}]}},
	{"name":"tags","type":{"type":"array","items":"string"}}`

// orderSchema is the schema of orders with further fields.
func orderSchema(more string) string {
	return `{"type":"record","name":"Order","namespace":"shop","fields":[` + orderFields + more + `]}`
}

const withChannel = `,{"name":"channel","type":"string","default":"web"}`

func amount(text string) *big.Rat {
	r, _ := new(big.Rat).SetString(text)
	return r
}

func order(id int64, total string, at time.Time) fields {
	return fields{
		"id": id, "total": amount(total), "at": at, "buyer": fields{"city": "Oslo", "credit": amount("0.10")},
		"tags": []string{"a"}, "channel": "app",
	}
}

var noon = time.Date(2026, 1, 31, 12, 0, 0, 1000, time.UTC)

func TestWriterVersionsShareATopic(t *testing.T) {
	r := newRig(t)
	v1, v2 := r.avro("in-value", orderSchema("")), r.avro("in-value", orderSchema(withChannel))
	j := r.start(`
sources: {in: {topic: in, format: avro}}
operators: {m: {from: in, map: {sum: total + buyer.credit, at: at, channel: channel}}}
sinks: {out: {from: m, topic: out}}`, offline.Options{})
	v3 := r.avro("in-value", orderSchema(withChannel+`,{"name":"note","type":"string","default":""}`))
	j.run(values(v1(order(1, "0.20", noon)), v2(order(2, "12345678901234567890.01", noon)),
		v3(order(3, "-1", noon)))...).want("out",
		`{"sum":0.30,"at":"2026-01-31T12:00:00.000001Z","channel":"web"}`,
		`{"sum":12345678901234567890.11,"at":"2026-01-31T12:00:00.000001Z","channel":"app"}`,
		`{"sum":-0.90,"at":"2026-01-31T12:00:00.000001Z","channel":"app"}`)
	if warnings := j.Options().Graph.UnseenFields(); warnings != nil {
		t.Error(warnings)
	}
}

func TestExpressionsAreCheckedAgainstTheSchema(t *testing.T) {
	r := newRig(t)
	r.avro("in-value", orderSchema(""))
	for condition, want := range map[string]string{
		"totl > 1": "did you mean total", `id == "1"`: "mismatched types", `buyer.town == "x"`: "buyer.town",
		"buyer.city > 1":     "mismatched types",
		`at >= "2026-13-01"`: "expected a time", `id > 1 && "today" < value.at`: "expected a time",
	} {
		pipeline := "sources: {in: {topic: in, format: avro}}\noperators:\n  f:\n    from: in\n    filter: " +
			condition + "\nsinks: {out: {from: f, topic: out}}"
		_, err := r.parse(pipeline)
		must(t, err)
		_, err = r.load(pipeline)
		wantError(t, err, "p.yaml:9", "operators.f.filter", want)
	}
}

func TestMistakesNameTheKey(t *testing.T) {
	r := newRig(t)
	r.avro("in-value", orderSchema(""))
	for _, c := range [][3]string{
		{"format: json, schema: {subject: s}", "", "sources.in.schema: has no effect without format"},
		{"format: avro, key_schema: {subject: s}", "", "sources.in.key_schema: has no effect without key_format"},
		{"format: avro, key_format: avr", "", "did you mean avro"},
		{"format: avro, key_format: avro", "", "in-key"},
		{"format: avro, schema: {version: 7}", "", "sources.in.schema.version"},
		{"format: avro, schema: {file: absent.avsc}", "", "sources.in.schema.file"},
		{"format: avro, envelope: connect", "", "expected format: json"},
		{"format: avro, envelope: debezium, key_format: raw", "", "sources.in.envelope"},
		{"envelope: debezium", "", "needs format: json"},
		{"format: json, decimals: {a: 2}", "", "has no effect without envelope"},
		{"format: json, envelope: debezium, decimals: {a: x}", "", "sources.in.decimals.a"},
		{"format: json", "format: avro", "no schema can be derived"},
		{"format: json, fields: {a: decimal, b: decimal}", "format: avro", `fields: {a: "decimal(18,2)", b: `},
		{"format: avro", "format: avro, schema: {fields: {totl: int}}", "did you mean total"},
		{"format: avro", "format: avro, schema: {fields: {total: decimal(12,2)}}", "YAML needs the quotes"},
		{"format: avro", "format: avro, schema: {version: 1, fields: {id: int}}", "has no effect with version"},
		{"format: avro", "format: avro, deliver: {url: 'http://127.0.0.1:1'}", "does not deliver"},
		{"format: avro", "partitioner: random", "sinks.out.partitioner"},
		{"format: json, table: true", "partitioner: round_robin", "must stay in one partition"},
		{"format: avro", "timestamp: id > 1", "is not a time"},
		{"format: avro", "headers: {h: nothing}", "sinks.out.headers.h"},
	} {
		_, err := r.load(fmt.Sprintf("sources: {in: {topic: in, %s}}\nsinks: {out: {from: in, topic: out, %s}}", c[0], c[1]))
		wantError(t, err, c[2])
	}
}

func TestAGraphWithoutSchemasDoesNotRun(t *testing.T) {
	c, err := newRig(t).parse("sources: {in: {topic: in, format: avro}}\nsinks: {out: {from: in, topic: out}}")
	must(t, err)
	_, err = offline.Start(offline.Options{Graph: c.Graph})
	wantError(t, err, "LoadSchemas")
}

func TestBadPayloadsBecomeDeadLettersUnchanged(t *testing.T) {
	r := newRig(t)
	good := r.avro("in-value", orderSchema(""))(order(1, "1", noon))
	bad := [][]byte{good[:len(good)-3], append([]byte{0, 0, 0, 9, 9}, good[5:]...), []byte(`{"id":1}`), {}}
	j := r.start(`
sources: {in: {topic: in, format: avro, on_error: dead_letter, dead_letter: dead}}
operators: {m: {from: in, map: {id: id}}}
sinks: {out: {from: m, topic: out}}`, offline.Options{}).run(values(append(bad, good, nil)...)...)
	j.want("out", `{"id":1}`, "")
	if dead := j.Output("dead"); !slices.EqualFunc(dead, bad,
		func(r record.Record, v []byte) bool { return bytes.Equal(r.Value, v) }) {
		t.Errorf("the dead letters are %v", dead)
	}
}

func TestADeadLetterHasTheSkippedFields(t *testing.T) {
	r := newRig(t)
	write := r.avro("in-value", orderSchema(""))
	corrupt := bytes.Replace(write(order(0, "3", noon)), []byte("Oslo"), []byte("Osl\xff"), 1)
	j := r.start(`
sources: {in: {topic: in, format: avro, on_error: dead_letter, dead_letter: dead}}
operators: {f: {from: in, filter: id < 9}, m: {from: f, map: {rest: 7 % id}}}
sinks: {out: {from: m, topic: out}}`, offline.Options{}).
		run(values(write(order(9, "1", noon)), write(order(0, "2", noon)), corrupt, write(order(4, "1", noon)))...)
	j.want("out", `{"rest":3}`)
	j.want("dead", `{"id":0,"total":2.00,"at":"2026-01-31T12:00:00.000001Z","buyer":{"city":"Oslo","credit":0.10},`+
		`"tags":["a"]}`, string(corrupt))
}

func TestKeysAreEqualWhateverTheirSchemaID(t *testing.T) {
	r := newRig(t)
	key := `{"type":"record","name":"Key","fields":[{"name":"id","type":"%s"}]}`
	k1, k2 := r.avro("in-key", fmt.Sprintf(key, "int")), r.avro("in-key", fmt.Sprintf(key, "long"))
	j := r.start(`
sources: {in: {topic: in, key_format: avro}}
operators: {n: {from: in, key: key, aggregate: {n: count()}}}
sinks: {text: {from: n, topic: text}, out: {from: n, topic: out, key_format: avro}}`,
		offline.Options{Subtasks: 3, Partitions: topology.Partitions{"in": 2, "text": 6, "out": 6}})
	j.run(record.Record{Key: k1(fields{"id": 17}), Value: []byte("x")})
	j.run(record.Record{Key: k2(fields{"id": 17}), Value: []byte("x"), Partition: 1}).
		want("text", `17 {"n":1}`, `17 {"n":2}`)
	for _, out := range j.Output("out") {
		if got := fmt.Sprint(r.readAvro(out.Key)); got != "map[id:17]" || uint32(out.Group)%6 != record.Hash([]byte("17"))%6 {
			t.Errorf("the key %s is in group %d", got, out.Group)
		}
	}
}

func TestAKeySchemaThatGainsAFieldDoesNotSplitState(t *testing.T) {
	r := newRig(t)
	key := `{"type":"record","name":"Key","fields":[{"name":"id","type":"long"}%s]}`
	pipeline := `
sources: {in: {topic: in, key_format: avro, key_schema: {%s}, on_error: dead_letter, dead_letter: dead}}
operators: {n: {from: in, key: key, aggregate: {n: count()}}}
sinks: {out: {from: n, topic: out}}`
	k1 := r.avro("in-key", fmt.Sprintf(key, ""))
	j := r.start(fmt.Sprintf(pipeline, ""), offline.Options{})
	k2 := r.avro("in-key", fmt.Sprintf(key, `,{"name":"region","type":["null","string"],"default":null}`))
	with := func(key []byte) record.Record { return record.Record{Key: key, Value: []byte("x")} }
	o := j.run(with(k1(fields{"id": 17})), with(k2(fields{"id": 17})), with(k2(fields{"id": 17, "region": "eu"}))).
		Options()
	if cause := header(j.Output("dead")[0], "weir.error"); !strings.Contains(cause[0], "region") {
		t.Errorf("the cause is %s", cause)
	}
	o.Graph = r.graph(fmt.Sprintf(pipeline, "version: 1"))
	must(t, j.Restart(o))
	j.run(with(k2(fields{"id": 17}))).want("out", `17 {"n":1}`, `17 {"n":2}`, `17 {"n":3}`)
	o.Graph = r.graph(fmt.Sprintf(pipeline, ""))
	wantError(t, j.Restart(o), "{id region}")
}

func TestPlainKeyFormats(t *testing.T) {
	r := newRig(t)
	pipeline := "sources: {in: {topic: in, key_format: %s, on_error: drop}}\nsinks: {out: {from: in, topic: out}}"
	r.start(fmt.Sprintf(pipeline, "json"), offline.Options{}).
		run(keyed(`"a"`, "1"), keyed(` {"b": 1.50, "a":2}`, "2"), keyed(`{"id":"x"}`, "3"), keyed("null", "4"),
			keyed("{", "5"), keyed("", "6")).
		want("out", "a 1", `{"a":2,"b":1.5} 2`, "x 3", "4")
	r.start(fmt.Sprintf(pipeline, "int64"), offline.Options{}).
		run(keyed("\xff\xff\xff\xff\xff\xff\xff\xfe", "1"), keyed("short", "2")).want("out", "-2 1")
}

func TestEventTypesShareATopic(t *testing.T) {
	r := newRig(t)
	paid := r.avro("in-shop.Paid",
		`{"type":"record","name":"shop.Paid","fields":[{"name":"id","type":"long"},{"name":"cents","type":"long"}]}`)
	sent := r.avro("in-shop.Sent",
		`{"type":"record","name":"shop.Sent","fields":[{"name":"id","type":"long"},{"name":"city","type":"string"}]}`)
	r.start(`
sources: {in: {topic: in, format: avro, schema: {strategy: topic_record, record: [shop.Paid, shop.Sent], type_field: event}}}
operators: {m: {from: in, map: {event: event, cents: cents, city: city}}}
sinks: {out: {from: m, topic: out}}`, offline.Options{}).
		run(values(paid(fields{"id": 1, "cents": 5}), sent(fields{"id": 1, "city": "Oslo"}))...).
		want("out", `{"event":"shop.Paid","cents":5,"city":null}`, `{"event":"shop.Sent","cents":null,"city":"Oslo"}`)
	refunded := r.avro("in-shop.Refunded", `{"type":"record","name":"shop.Refunded","fields":[{"name":"id",`+
		`"type":"long"},{"name":"cents","type":"long"}]}`)
	for others, dead := range map[string]int{"error": 1, "skip": 0} {
		j := r.start("sources: {in: {topic: in, format: avro, on_error: dead_letter, dead_letter: dead, "+
			"schema: {strategy: topic_record, record: shop.Paid, others: "+others+
			"}}}\nsinks: {out: {from: in, topic: out}}", offline.Options{}).
			run(values(refunded(fields{"id": 1, "cents": 2}), paid(fields{"id": 1, "cents": 5}))...)
		j.want("out", `{"id":1,"cents":5}`)
		if len(j.Output("dead")) != dead {
			t.Errorf("others: %s gives %d dead letters", others, len(j.Output("dead")))
		}
	}
}

func TestEnvelopes(t *testing.T) {
	r := newRig(t)
	wrapped := `{"schema":{"type":"struct","fields":[{"field":"total","type":"bytes",` +
		`"name":"org.apache.kafka.connect.data.Decimal",` +
		`"parameters":{"scale":"2"}}]},"payload":{"total":"B88="}}`
	r.start("sources: {in: {topic: in, format: json, envelope: connect}}\nsinks: {out: {from: in, topic: out}}",
		offline.Options{}).
		run(keyed("k", wrapped)).want("out", `k {"total":19.99}`)
	r.start("sources: {in: {topic: in, format: json, envelope: debezium, decimals: {total: -2}}}\n"+
		"sinks: {out: {from: in, topic: out}}", offline.Options{}).
		run(keyed("k", `{"after":{"total":"B88="},"op":"c"}`)).want("out", `k {"total":199900}`)
	event := `{"before":null,"after":%s,"source":{},"op":"%s"}`
	r.start("sources: {in: {topic: in, format: json, envelope: debezium, decimals: {total: 2}}}\n"+
		"sinks: {out: {from: in, topic: out}}", offline.Options{}).
		run(keyed(`{"id":1}`, fmt.Sprintf(event, `{"total":"B88="}`, "r")), keyed("plain", fmt.Sprintf(event, "{}", "c"))).
		run(keyed(`{"id":1}`, fmt.Sprintf(event, "null", "d")), keyed(`{"id":1}`, "")).
		want("out", `1 {"total":19.99}`, "plain {}", "1")
}

func TestOnlyFieldsThatNothingStoresAreSkipped(t *testing.T) {
	r := newRig(t)
	r.avro("in-value", orderSchema(""))
	const all = ""
	for _, c := range [][3]string{
		{"", "o: {from: in, map: {a: id, b: buyer.city}}", "[buyer, id]"},
		{"", "f: {from: in, filter: total > 1}, o: {from: f, key: value.id, aggregate: {n: count()}}", "[id, total]"},
		{"", "o: {from: in, key: key, aggregate: {n: count()}}", "[]"},
		{
			"time: {from: at, disorder: 1s}, on_late: drop",
			"o: {from: in, key: id, window: {size: 1m}, aggregate: {n: count()}}", "[at, id]",
		},
		{"", "o: {from: in, filter: id > 1}", all},
		{"", "o: {from: in, map: {a: toJSON(value)}}", all},
		{"", "o: {from: in, key: id, top: {n: 1, by: total}}", all},
		{"table: true", "o: {from: in, map: {a: id}}", all},
		{"", "f: {from: in, filter: id > 1, table: true}, o: {from: f, map: {a: id}}", all},
		{"time: {disorder: 1s}", "o: {from: in, key: id, aggregate: {n: count()}}", all},
		{
			"on_error: dead_letter, dead_letter: dead",
			"r: {from: in, route: {big: total > 9, _rest: true}}, o: {from: r.big, map: {a: id}}", "[id, total]",
		},
		{"on_error: dead_letter, dead_letter: dead", "o: {from: in, key: id, aggregate: {n: count()}}", all},
	} {
		g := r.graph(fmt.Sprintf("sources: {in: {topic: in, format: avro, %s}}\noperators: {%s}\n"+
			"sinks: {out: {from: o, topic: out}}", c[0], c[1]))
		plan, err := topology.NewPlan(g, topology.Partitions{"in": 1, "out": 1, "dead": 1}, 1)
		must(t, err)
		if _, got, _ := strings.Cut(plan.Steps[0].Does, "only the fields "); got != c[2] {
			t.Errorf("%v: the source does: %s", c, plan.Steps[0].Does)
		}
	}
}

func TestInFlightRecordsWithSkippedFieldsFitNoOtherReader(t *testing.T) {
	r := newRig(t)
	r.avro("in-value", orderSchema(""))
	plan := func(function string) *topology.Plan {
		p, err := topology.NewPlan(r.graph("sources: {in: {topic: in, format: avro}}\n"+
			"operators: {o: {from: in, key: id, aggregate: {n: "+function+"}}}\n"+
			"sinks: {out: {from: o, topic: out}}"), topology.Partitions{"in": 2, "out": 2}, 2)
		must(t, err)
		return p
	}
	before := plan("count()")
	name := before.Destinations(before.Edges[0].Out)[0]
	if _, ok := plan("max(id)").Destination(name); !ok {
		t.Errorf("a reader of the same fields refuses %q", name)
	}
	if _, ok := plan("sum(total)").Destination(name); ok {
		t.Errorf("a reader of another field accepts %q", name)
	}
}

func TestStateSurvivesNewSchemasAndCrashes(t *testing.T) {
	const pipeline = `
sources: {in: {topic: in, format: avro, time: {from: at, disorder: 1h, idle: never}}}
operators: {sums: {from: in, key: id, aggregate: {sum: sum(total)}}}
sinks: {out: {from: sums, topic: out, format: avro, schema: {fields: {sum: "decimal(20,2)"}}, key_format: avro}}`
	r, random := newRig(t), rand.New(rand.NewPCG(1, 30))
	more, want := "", map[int64]*big.Rat{}
	writers := []func(any) []byte{r.avro("in-value", orderSchema(more))}
	j := r.start(pipeline, offline.Options{
		Subtasks: 2, Partitions: topology.Partitions{"in": 3, "out": 2}, Random: random, Unaligned: true,
	})
	for i := range 300 {
		id, total := random.Int64N(7), fmt.Sprintf("%d.%02d", random.IntN(100), random.IntN(100))
		if want[id] == nil {
			want[id] = new(big.Rat)
		}
		want[id].Add(want[id], amount(total))
		j.send(record.Record{
			Partition: random.Int32N(3),
			Value:     writers[random.IntN(len(writers))](order(id, total, noon.Add(time.Duration(i)*time.Minute))),
		})
		must(t, j.Step(t.Context(), random.IntN(6)))
		switch o := j.Options(); random.IntN(20) {
		case 0:
			more += fmt.Sprintf(`,{"name":"f%d","type":"int","default":0}`, i)
			writers = append(writers, r.avro("in-value", orderSchema(more)))
		case 1:
			o.Graph, o.Subtasks = r.graph(pipeline), 1+random.IntN(3)
			must(t, j.Restart(o))
		case 2, 3, 4:
			j.Trigger()
		}
	}
	j.End()
	got := map[int64]*big.Rat{}
	for _, out := range j.run().Output("out") {
		got[r.readAvro(out.Key).(int64)] = r.readAvro(out.Value).(fields)["sum"].(*big.Rat)
	}
	if n := len(j.Output("out")); n != 300 || fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("%d results end with %v, want 300 with %v", n, got, want)
	}
}

// The held record is the last of its partition, which therefore looks read to its end.
func TestAPartitionThatWaitsForASchemaIsNotIdle(t *testing.T) {
	r := newRig(t)
	v1 := r.avro("in-value", orderSchema(""))
	j := r.start(`
sources: {in: {topic: in, format: avro, time: {from: at, disorder: 0s, idle: 1s, follow: clock}, on_late: fail}}
operators: {n: {from: in, key: id, window: {size: 1m}, aggregate: {n: count()}}, m: {from: n, map: {n: n}}}
sinks: {out: {from: m, topic: out}}`, offline.Options{Random: rand.New(rand.NewPCG(1, 1))})
	j.run(values(v1(order(1, "1", wallClock)))...)
	v2 := r.avro("in-value", orderSchema(withChannel))
	r.registry.SetAvailable(false)
	j.send(values(v2(order(1, "1", wallClock)))...)
	for deadline := time.Now().Add(time.Minute); len(j.Options().Graph.SchemaProblems()) == 0 &&
		time.Now().Before(deadline); {
		must(t, j.Step(t.Context(), 10))
	}
	j.SetClock(wallClock.Add(time.Hour))
	must(t, j.Step(t.Context(), 20))
	must(t, j.Checkpoint(t.Context()))
	j.want("out")
	if problems := fmt.Sprint(j.Options().Graph.SchemaProblems()); !strings.Contains(problems, r.registry.URL()) {
		t.Errorf("the problems are %s", problems)
	}
	r.registry.SetAvailable(true)
	j.run().End()
	j.run().want("out", `1 {"n":2}`)
}
