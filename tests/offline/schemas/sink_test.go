package schemas

import (
	"fmt"
	"math/big"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

func TestADerivedSchemaKeepsTheTypesOfCopiedFields(t *testing.T) {
	r := newRig(t)
	in := r.avro("in-value", orderSchema(""))
	for name, verb := range map[string]string{
		"map":    "map: {total: total, at: value.at, buyer: buyer, tags: tags}",
		"filter": "filter: id > 0",
		"set":    "set: {id: id + 1}",
	} {
		out := r.start(fmt.Sprintf("sources: {in: {topic: in, format: avro}}\noperators: {o: {from: in, %s}}\n"+
			"sinks: {out: {from: o, topic: %s, format: avro}}", verb, name),
			offline.Options{}).run(values(in(order(1, "19.90", noon)))...).Output(name)
		got := r.readAvro(out[0].Value).(fields)
		if got["total"].(*big.Rat).Cmp(amount("19.90")) != 0 || !got["at"].(time.Time).Equal(noon) ||
			fmt.Sprint(got["buyer"], got["tags"]) != "map[city:Oslo credit:1/10] [a]" {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestADerivedSchemaFollowsSet(t *testing.T) {
	r := newRig(t)
	in := r.avro("in-value", orderSchema(""))
	out := r.start(`
sources: {in: {topic: in, format: avro}}
operators:
  split: {from: in, route: {small: id < 5, _: true}}
  o: {from: split.small, set: {at: 'formatTime(at, "%b")', seen: at, buyer.city: len(buyer.city)}, drop: [tags, id]}
sinks: {out: {from: o, topic: out, format: avro}}`, offline.Options{}).run(values(in(order(1, "19.90", noon)))...).
		Output("out")
	want := fields{
		"at": "Jan", "seen": noon, "buyer": fields{"city": 4, "credit": amount("0.10")}, "total": amount("19.90"),
	}
	if got := r.readAvro(out[0].Value); fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestTypesPassThroughJoinsAndAggregates(t *testing.T) {
	r := newRig(t)
	in := r.avro("in-value", orderSchema(""))
	j := r.start(`
sources:
  in: {topic: in, format: avro}
  rates: {topic: rates, format: json, table: true}
operators:
  last: {from: in, key: at, aggregate: {amount: last(total), credit: max(buyer.credit), n: count()}}
  named: {from: last, filter: at >= "2026-01-01T00:00:00.000000Z"}
  flat: {from: named, map: {at: at, amount: amount, credit: credit}}
  both: {from: flat, key: key, join: {with: rates, type: left, at: latest}}
  joined: {from: both, map: {at: left.at, total: left.amount, credit: left.credit}}
sinks: {out: {from: joined, topic: out, format: avro}}`, offline.Options{}).run(values(in(order(1, "19.90", noon)))...)
	if got := fmt.Sprint(r.readAvro(j.Output("out")[0].Value)); got != fmt.Sprint(fields{
		"at": noon, "total": amount("19.9"), "credit": amount("0.1"),
	}) {
		t.Errorf("got %s", got)
	}
}

func TestAFieldThatAppearsLaterIsLeftOutUntilARestart(t *testing.T) {
	for _, schema := range []string{"{}", "{subject: in-value, version: latest}"} {
		r := newRig(t)
		r.avro("in-value", orderSchema(""))
		pipeline := "sources: {in: {topic: in, format: avro}}\n" +
			"sinks: {out: {from: in, topic: out, format: avro, schema: " + schema + "}}"
		j := r.start(pipeline, offline.Options{})
		next := values(r.avro("in-value", orderSchema(withChannel))(order(1, "1", noon)))
		o := j.run(next...).Options()
		if problems := fmt.Sprint(o.Graph.SchemaProblems()); !strings.Contains(problems, `"channel" is not written`) {
			t.Errorf("schema %s: the problems are %s", schema, problems)
		}
		o.Graph = r.graph(pipeline)
		must(t, j.Restart(o))
		out := j.run(next...).Output("out")
		if got := fmt.Sprint(r.readAvro(out[0].Value).(fields)["channel"], " ",
			r.readAvro(out[1].Value).(fields)["channel"]); got != "<nil> app" {
			t.Errorf("schema %s: the channels are %s", schema, got)
		}
	}
}

func TestAnAmountIsNeverRounded(t *testing.T) {
	r := newRig(t)
	j := r.start(`
sources: {in: {topic: in, format: json, on_error: dead_letter, dead_letter: dead}}
sinks: {out: {from: in, topic: out, format: avro, schema: {fields: {total: "decimal(5,2)", tags: list(string)}}}}`,
		offline.Options{}).
		run(keyed("a", `{"total":1.5,"other":1}`), keyed("b", `{"total":1.505}`),
			keyed("c", `{"total":1000}`), keyed("d", ""))
	j.want("dead", `b {"total":1.505}`, `c {"total":1000}`)
	out := j.Output("out")
	if got := fmt.Sprint(r.readAvro(out[0].Value)); len(out) != 2 || got != "map[tags:<nil> total:3/2]" ||
		out[1].Value != nil {
		t.Errorf("%d results, the first is %s", len(out), got)
	}
	if cause := header(j.Output("dead")[0], "weir.error"); !strings.Contains(cause[0], "total") {
		t.Errorf("the cause is %s", cause)
	}
}

func TestASchemaThatDoesNotFitIsRefusedAtTheStart(t *testing.T) {
	r := newRig(t)
	r.avro("out-value", `{"type":"record","name":"weir.shop.out","fields":[{"name":"cents","type":"long"}]}`)
	pipeline := "sources: {in: {topic: in, format: json, fields: {%s}}}\n" +
		"sinks: {out: {from: in, topic: out, format: avro, schema: {%s}}}"
	for _, c := range [][3]string{
		{"cents: bool", "", "cents"}, {"cents: bool", "version: 1", "cents"},
		{"cents: int, note: string", "version: 1", "note"},
	} {
		_, err := r.load(fmt.Sprintf(pipeline, c[0], c[1]))
		wantError(t, err, "sinks.out.schema", c[2])
	}
	if versions, err := r.client.SubjectVersions(t.Context(), "out-value"); err != nil || len(versions) != 1 {
		t.Errorf("the subject has the versions %v: %v", versions, err)
	}
}

func TestAHeaderWithASchemaIDNeverDescribesOtherBytes(t *testing.T) {
	r := newRig(t)
	first := r.start(`
sources: {in: {topic: in, format: json, fields: {n: int}}}
sinks: {out: {from: in, topic: out, format: avro, schema: {framing: header}}}`, offline.Options{}).
		run(record.Record{
			Value: []byte(`{"n":3}`), Headers: []record.Header{{Key: []byte("__value_schema_id"), Value: []byte("stale")}},
		}).Output("out")[0]
	if ids := header(first, "__value_schema_id"); len(ids) != 1 || len(ids[0]) != 17 {
		t.Fatalf("the IDs are %q", ids)
	}
	j := r.start("sources: {in: {topic: in, format: avro, schema: {subject: out-value}}}\n"+
		"sinks: {out: {from: in, topic: plain}}", offline.Options{}).
		run(record.Record{Value: first.Value, Headers: first.Headers})
	j.want("plain", `{"n":3}`)
	if len(j.Output("plain")[0].Headers) > 0 {
		t.Errorf("the JSON has the headers %q", j.Output("plain")[0].Headers)
	}
}

func TestHeadersAndTimestamp(t *testing.T) {
	r := newRig(t)
	own := []record.Header{
		{Key: []byte("a"), Value: []byte("1")}, {Key: []byte("gone")}, {Key: []byte("a"), Value: []byte("2")},
		{Key: []byte("kept"), Value: []byte("k")},
	}
	j := r.start(`
sources: {in: {topic: in, format: json, on_error: dead_letter, dead_letter: dead}}
sinks:
  out: {from: in, topic: out, key: 'id ?? key', timestamp: at, headers: {a: n + 1, gone: nil, id: key}}
  copy: {from: in, topic: copy}`, offline.Options{}).run(
		record.Record{Key: []byte("k"), Value: []byte(`{"id":"x","n":4,"at":"1970-01-01T00:00:07Z"}`), Headers: own},
		record.Record{Key: []byte("k"), Headers: own, Timestamp: 9},
		record.Record{Key: []byte("k"), Value: []byte(`{"n":4,"at":-5}`), Headers: own})
	show := func(topic string) (lines []string) {
		for _, out := range j.Output(topic) {
			lines = append(lines, fmt.Sprint(out.Timestamp, header(out, "a"), header(out, "gone"), header(out, "kept"),
				header(out, "id")))
		}
		return lines
	}
	if got, want := show("out"), []string{"7000 [5] [] [k] [x]", "9 [1 2] [] [k] [k]"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	for _, topic := range []string{"dead", "copy"} {
		if got := show(topic)[0]; got != fmt.Sprint(wallClock.UnixMilli(), " [1 2] [] [k] []") {
			t.Errorf("the record in %s has changed: %s", topic, got)
		}
	}
}

// partitions runs records through a sink, and returns the partition of each value.
func partitions(t *testing.T, options string, records []record.Record) map[string]int {
	j := newRig(t).start("sources: {in: {topic: in}}\nsinks: {out: {from: in, topic: out, "+options+"}}",
		offline.Options{Subtasks: 3, Partitions: topology.Partitions{"in": 1, "out": 10}})
	got := map[string]int{}
	for _, out := range j.run(records...).Output("out") {
		got[string(out.Value)] = int(out.Group) % 10
	}
	return got
}

func TestPartitioners(t *testing.T) {
	// The CRC-32 of 123456789 is the algorithm's check value, 3421780262. That of "a" is 3904355907.
	if got := partitions(t, "partitioner: crc32",
		[]record.Record{keyed("123456789", "check"), keyed("a", "a")}); got["check"] != 2 || got["a"] != 7 {
		t.Errorf("crc32 gives %v", got)
	}
	if got := partitions(t, "key_format: int32",
		[]record.Record{keyed("258", "x")}); got["x"] != int(record.Hash([]byte{0, 0, 1, 2})%10) {
		t.Errorf("an int32 key is in partition %d", got["x"])
	}
	if got := partitions(t, "key_format: int64",
		[]record.Record{keyed("258", "x")}); got["x"] != int(record.Hash([]byte{0, 0, 0, 0, 0, 0, 1, 2})%10) {
		t.Errorf("an int64 key is not partitioned by its bytes: %v", got)
	}
	var keyless []record.Record
	for i := range 500 {
		keyless = append(keyless, record.Record{Value: fmt.Append(nil, i)})
	}
	counts := make([]int, 10)
	for _, p := range partitions(t, "partitioner: round_robin", keyless) {
		counts[p]++
	}
	if slices.Min(counts) != 50 || slices.Max(counts) != 50 {
		t.Errorf("round_robin gives the partitions %v records", counts)
	}
}

func TestJSONKeys(t *testing.T) {
	r := newRig(t)
	for key, want := range map[string]string{
		"name": `"17"`, "n": "17", `'{"b": n, "a": name}'`: `{"a":"17","b":17}`, "other": `"x y"`,
	} {
		const value = `{"name":"17","n":17,"other":"x y"}`
		r.start("sources: {in: {topic: in, format: json, fields: {name: string, n: int, other: any}}}\n"+
			"sinks: {out: {from: in, topic: out, key_format: json, key: "+key+"}}", offline.Options{}).
			run(keyed("k", value)).want("out", want+" "+value)
	}
}
