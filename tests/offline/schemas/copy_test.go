package schemas

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/protobuf"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

const (
	attributes = `{"type":"record","name":"A","fields":[{"name":"id","type":"int"},
		{"name":"v","type":["null","string","bytes","long","double",{"type":"enum","name":"E","symbols":["a"]}]},
		{"name":"inner","type":["null",{"type":"record","name":"I","fields":[{"name":"n","type":"int"},{"name":"w","type":["int","long"]}]}]}]}`
	twins = `{"type":"record","name":"T","fields":[{"name":"id","type":"int"},{"name":"event","type":[
		{"type":"record","name":"Paid","fields":[]},{"type":"record","name":"Refunded","fields":[]}]}]}`
	patches = `syntax = "proto2";
		message Patch { optional int32 id = 1; optional int32 retries = 2 [default = 3]; optional Inner inner = 3;
			oneof o { int32 a = 4; int32 b = 5; } extensions 10 to 20; }
		message Inner { optional int32 n = 1; optional string s = 2 [default = "x"]; }
		extend Patch { optional int32 extra = 10; }`
)

// framed registers a schema, and returns its format and the function that frames a payload in hex.
func (r *rig) framed(subject, text string) (format string, frame func(payload string) []byte) {
	var prefix []byte
	format = "avro"
	if strings.HasPrefix(text, "syntax") {
		format, prefix = "protobuf", append(r.register(subject, sr.TypeProtobuf, text), 0)
	} else {
		prefix = r.register(subject, sr.TypeAvro, text)
	}
	return format, func(payload string) []byte {
		data, err := hex.DecodeString(strings.ReplaceAll(payload, " ", ""))
		must(r.t, err)
		return slices.Concat(prefix, data)
	}
}

const copying = "sources: {in: {topic: in, format: %[1]s}}\noperators: {o: {from: in, %[2]s}}\n" +
	"sinks: {out: {from: o, topic: out, format: %[1]s, schema: {subject: in-value, version: latest}}}"

func TestACopyKeepsWhatJSONCannotHold(t *testing.T) {
	const pass = "filter: id > 0"
	for _, c := range []struct{ name, schema, verb, in, want string }{
		{"bytes beside string", attributes, pass, "02 04 04ff00 00", ""},
		{"whole double beside long", attributes, pass, "02 08 0000000000000040 00", ""},
		{"string beside enum, long beside int", attributes, pass, "02 02 0261 02 02 0202", ""},
		{"records with the same fields", twins, pass, "02 02", ""},
		{"edited neighbour", attributes, "set: {id: 2, inner.n: 3}", "02 04 04ff00 02 02 0202", "04 04 04ff00 02 06 0202"},
		{"edited union", attributes, "set: {v: 1}", "02 04 04ff00 02 02 0202", "02 06 02 02 02 0202"},
		{"unset default", patches, pass, "0801", ""},
		{"set default", patches, pass, "0801 1003", ""},
		{"extension and unknown fields", patches, pass, "5007 0801 1a02 7801 f80101", ""},
		{
			"edited neighbours", patches, "set: {id: 2, inner.n: 3}", "5007 0801 1a02 7801 1a02 0801",
			"0802 1a04 0803 7801 5007",
		},
		{"edited default", patches, "set: {retries: 4}", "0801 5007", "0801 1004 5007"},
		{"dropped fields", patches, "drop: [inner, b]", "0801 1a02 7801 2001 2801", "0801"},
		{"a new value takes nothing along", patches, "map: {id: id}", "0801 5007", "0801"},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := newRig(t)
			format, frame := r.framed("in-value", c.schema)
			if c.want == "" {
				c.want = c.in
			}
			out := r.start(fmt.Sprintf(copying, format, c.verb), offline.Options{}).run(values(frame(c.in))...).Output("out")[0]
			if !bytes.Equal(out.Value, frame(c.want)) || len(out.Headers) > 0 {
				t.Errorf("got %x with the headers %q, want %x", out.Value, out.Headers, frame(c.want))
			}
		})
	}
}

func TestAnotherSchemaGetsNoFieldOfTheOriginal(t *testing.T) {
	r := newRig(t)
	_, in := r.framed("in-value", patches)
	_, public := r.framed("out-value", `syntax = "proto2"; message Patch { optional int32 id = 1; }`)
	j := r.start(`
sources: {in: {topic: in, format: protobuf}}
operators: {o: {from: in, drop: [retries, inner, a, b]}}
sinks:
  out: {from: o, topic: out, format: protobuf, schema: {version: latest}}
  copy: {from: in, topic: copy, format: protobuf, schema: {subject: in-value, version: latest}}`, offline.Options{}).
		run(values(in("0801 2001 5007"))...)
	if got := j.Output("out")[0]; !bytes.Equal(got.Value, public("0801")) || len(got.Headers) > 0 {
		t.Errorf("got %x with the headers %q", got.Value, got.Headers)
	}
}

func TestOnlyTheCopySeesTheOriginal(t *testing.T) {
	r := newRig(t)
	_, key := r.framed("in-key", `["string","bytes"]`)
	_, value := r.framed("in-value", patches)
	in := record.Record{
		Key: key("02 02ff"), Value: value("0800 5007"), Headers: []record.Header{{Key: []byte("own"), Value: []byte("1")}},
	}
	j := r.start(`
sources: {in: {topic: in, format: protobuf, key_format: avro, on_error: dead_letter, dead_letter: dead}}
operators: {names: {from: in, map: {all: keys(headers)}}, fails: {from: in, map: {n: 1 % id}}}
sinks:
  plain: {from: in, topic: plain}
  names: {from: names, topic: names}
  fails: {from: fails, topic: fails}
  out: {from: in, topic: out, format: protobuf, schema: {subject: in-value, version: 1}, key_format: avro, key_schema: {subject: in-key, version: 1}}`,
		offline.Options{}).run(in)
	j.want("names", `/w== {"all":["own"]}`)
	if out := j.Output("out")[0]; !bytes.Equal(out.Key, in.Key) || !bytes.Equal(out.Value, in.Value) {
		t.Errorf("the copy has the key %x and the value %x", out.Key, out.Value)
	}
	for _, topic := range []string{"plain", "names", "out", "dead"} {
		if got := j.Output(topic)[0]; slices.ContainsFunc(got.Headers, record.Header.Internal) || header(got, "own") == nil {
			t.Errorf("%s has the headers %q", topic, got.Headers)
		}
	}
}

func TestCopiesStayExactThroughStateAndCrashes(t *testing.T) {
	r, random := newRig(t), rand.New(rand.NewPCG(1, 37))
	_, frame := r.framed("in-value", patches)
	j := r.start(`
sources: {in: {topic: in, format: protobuf, time: {disorder: 1h, idle: never}, on_late: fail}}
operators: {o: {from: in, key: id, deduplicate: {within: 1h}}}
sinks: {out: {from: o, topic: out, format: protobuf, schema: {subject: in-value, version: 1}}}`,
		offline.Options{Subtasks: 2, Partitions: topology.Partitions{"in": 2, "out": 3}, Random: random, Unaligned: true})
	var want, got []string
	for id := range 100 {
		fields := []string{fmt.Sprintf("08%02x", id), "1003", "1a027801", "2001", "5007", "f80101"}
		fields = slices.DeleteFunc(fields, func(f string) bool { return f[:2] != "08" && random.IntN(2) == 0 })
		random.Shuffle(len(fields), func(a, b int) { fields[a], fields[b] = fields[b], fields[a] })
		payload := frame(strings.Join(fields, ""))
		want = append(want, string(payload))
		j.send(record.Record{Partition: random.Int32N(2), Value: payload})
		must(t, j.Step(t.Context(), random.IntN(6)))
		if n := random.IntN(10); n == 0 {
			must(t, j.Restart(j.Options()))
		} else if n < 3 {
			j.Trigger()
		}
	}
	j.End()
	for _, out := range j.run().Output("out") {
		got = append(got, string(out.Value))
	}
	if !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
		t.Errorf("got %x\nwant %x", got, want)
	}
}

func TestAProducerCannotSupplyAnOriginal(t *testing.T) {
	r := newRig(t)
	_, frame := r.framed("out-value", patches)
	s, err := protobuf.Format.Parse(schema.Source{Text: patches})
	must(t, err)
	m, err := s.Named("Patch")
	must(t, err)
	sum, _ := m.(schema.Lossy).Fingerprint()
	withExtension := append(binary.BigEndian.AppendUint64([]byte(record.InternalPrefix), sum), 0x08, 1, 0x50, 7)
	in := record.Record{
		Value: []byte(`{"id":1}`), Headers: []record.Header{{Key: []byte("__value_schema_id"), Value: withExtension}},
	}
	out := r.start("sources: {in: {topic: in, format: json}}\n"+
		"sinks: {out: {from: in, topic: out, format: protobuf, schema: {version: 1}}}",
		offline.Options{}).run(in).Output("out")[0]
	if want := frame("0801"); !bytes.Equal(out.Value, want) {
		t.Errorf("got %x, want %x", out.Value, want)
	}
}
