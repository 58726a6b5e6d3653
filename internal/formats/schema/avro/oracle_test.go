package avro

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
	"time"

	oracle "github.com/twmb/avro"

	"github.com/weirstream/weir/internal/formats/schema"
)

// randomType is a schema with a generator of its values.
type randomType struct {
	schema any
	// tag is the name of the type in a union.
	tag string
	// class is the JSON type. The branches of a union differ in it, so that a value has one branch.
	class string
	// value returns a value as the oracle takes it, and as encoding/json writes our JSON form.
	value func() (native, want any)
}

type generator struct {
	*rand.Rand
	named []randomType
}

func (g *generator) long() int64 { return int64(g.Uint64()) >> g.IntN(64) }

func (g *generator) bytes(n int) []byte {
	data := make([]byte, n)
	for i := range data {
		data[i] = byte(g.Uint32())
	}
	return data
}

func (g *generator) text() string {
	var b strings.Builder
	for range g.IntN(5) {
		b.WriteString([]string{"a", "order ", "é", "\"", "\\", "\n", "\x00", "😀", ","}[g.IntN(9)])
	}
	return b.String()
}

func (g *generator) define(kind, class string, attributes object, value func() (any, any)) randomType {
	name := fmt.Sprintf("ns%d.T%d", g.IntN(2), len(g.named))
	attributes["type"], attributes["name"] = kind, name
	g.named = append(g.named, randomType{name, name, class, value})
	return randomType{attributes, name, class, value}
}

func same(v any) (native, want any) { return v, v }

func (g *generator) leaf() randomType {
	plain := func(name, class string, value func() any) randomType {
		return randomType{name, name, class, func() (any, any) { return same(value()) }}
	}
	switch g.IntN(13) {
	case 0:
		return plain("null", "null", func() any { return nil })
	case 1:
		return plain("boolean", "bool", func() any { return g.IntN(2) == 0 })
	case 2:
		return plain("int", "number", func() any { return int32(g.long()) })
	case 3:
		return plain("long", "number", func() any { return g.long() })
	case 4:
		return plain("float", "number", func() any { return float32(g.NormFloat64() * 1e3) })
	case 5:
		return plain("double", "number", func() any { return g.NormFloat64() * math.Pow(10, float64(g.IntN(80)-5)) })
	case 6:
		return plain("bytes", "string", func() any { return g.bytes(g.IntN(80)) })
	case 7:
		return plain("string", "string", func() any { return g.text() })
	case 8:
		symbols := []string{"A", "B", "C"}
		return g.define("enum", "string", object{"symbols": symbols}, func() (any, any) { return same(symbols[g.IntN(3)]) })
	case 9:
		size := 1 + g.IntN(5)
		return g.define("fixed", "string", object{"size": size}, func() (any, any) { return same(g.bytes(size)) })
	case 10:
		return g.decimal()
	case 11:
		return g.define("fixed", "string", object{"size": 16, "logicalType": "uuid"}, func() (any, any) {
			b := g.bytes(16)
			return [16]byte(b), fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
		})
	}
	return g.time()
}

func (g *generator) decimal() randomType {
	scale := g.IntN(20)
	value := func() (any, any) {
		unscaled := new(big.Int).Mul(big.NewInt(g.long()), big.NewInt(g.long()))
		r, _ := new(big.Rat).SetString(fmt.Sprintf("%se-%d", unscaled, scale))
		return r, json.Number(r.FloatString(scale))
	}
	attributes := object{"type": "bytes", "logicalType": "decimal", "precision": 40, "scale": scale}
	if g.IntN(2) == 0 {
		attributes["size"] = 20
		return g.define("fixed", "number", attributes, value)
	}
	return randomType{attributes, "bytes", "number", value}
}

func (g *generator) time() randomType {
	kinds := []struct {
		base, name, layout string
		unit               time.Duration
	}{
		{"int", "date", time.DateOnly, 24 * time.Hour},
		{"int", "time-millis", "15:04:05.000", time.Millisecond},
		{"long", "time-micros", "15:04:05.000000", time.Microsecond},
		{"long", "timestamp-millis", "2006-01-02T15:04:05.000Z", time.Millisecond},
		{"long", "timestamp-nanos", "2006-01-02T15:04:05.000000000Z", 1},
		{"long", "local-timestamp-micros", "2006-01-02T15:04:05.000000", time.Microsecond},
	}
	k := kinds[g.IntN(len(kinds))]
	return randomType{object{"type": k.base, "logicalType": k.name}, k.base, "string", func() (any, any) {
		at := time.Unix(0, int64(g.Uint64())/2).UTC().Truncate(k.unit)
		return at, at.Format(k.layout)
	}}
}

func (g *generator) any(depth int) randomType {
	switch choice := g.IntN(9); {
	case depth == 0 || choice > 4:
		return g.leaf()
	case choice == 0 && len(g.named) > 0:
		return g.named[g.IntN(len(g.named))]
	case choice == 1:
		element := g.any(depth - 1)
		return randomType{object{"type": "array", "items": element.schema}, "array", "array", func() (any, any) {
			native, want := make([]any, g.IntN(4)), []any{}
			for i := range native {
				n, w := element.value()
				native[i], want = n, append(want, w)
			}
			return native, want
		}}
	case choice == 2:
		element := g.any(depth - 1)
		return randomType{object{"type": "map", "values": element.schema}, "map", "object", func() (any, any) {
			native, want := object{}, object{}
			for range g.IntN(4) {
				key := g.text()
				native[key], want[key] = element.value()
			}
			return native, want
		}}
	case choice == 3:
		return g.union(depth)
	}
	return g.record(depth)
}

func (g *generator) union(depth int) randomType {
	var branches []randomType
	var schemas []any
	seen := map[string]bool{"union": true}
	for tries := 0; tries < 4 || len(branches) == 0; tries++ {
		defined := len(g.named)
		if b := g.any(depth - 1); seen[b.class] || seen["tag "+b.tag] {
			g.named = g.named[:defined]
		} else {
			seen[b.class], seen["tag "+b.tag] = true, true
			branches, schemas = append(branches, b), append(schemas, b.schema)
		}
	}
	return randomType{schemas, "", "union", func() (any, any) {
		b := branches[g.IntN(len(branches))]
		native, want := b.value()
		if b.tag == "null" {
			return nil, nil
		}
		return object{b.tag: native}, want
	}}
}

func (g *generator) record(depth int) randomType {
	types, fields := make([]randomType, g.IntN(6)), []any{}
	for i := range types {
		types[i] = g.any(depth - 1)
		fields = append(fields, object{"name": fmt.Sprint("f", i), "type": types[i].schema})
	}
	return g.define("record", "object", object{"fields": fields}, func() (any, any) {
		native, want := object{}, object{}
		for i, t := range types {
			native[fmt.Sprint("f", i)], want[fmt.Sprint("f", i)] = t.value()
		}
		return native, want
	})
}

func marshal(t testing.TB, v any) string {
	t.Helper()
	text, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// normalized sorts the members and unifies the escapes. Numbers keep their digits.
func normalized(t testing.TB, text string) string {
	t.Helper()
	var v any
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	if err := decoder.Decode(&v); err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return marshal(t, v)
}

func TestRandomValuesAgreeWithAnotherImplementation(t *testing.T) {
	for seed := range uint64(400) {
		g := generator{Rand: rand.New(rand.NewPCG(seed, 30))}
		typ := g.record(4)
		text := marshal(t, typ.schema)
		theirs, err := oracle.Parse(text)
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		ours := mustParse(t, text)
		if reasons := append(ours.Conflicts(ours), ours.Refuses(ours.Type())...); reasons != nil {
			t.Fatalf("seed %d: %s does not fit itself: %q", seed, text, reasons)
		}
		for range 5 {
			native, want := typ.value()
			payload, err := theirs.Encode(native)
			if err != nil {
				t.Fatalf("seed %d: %v", seed, err)
			}
			got, err := decode(t, ours, schema.DecodeOptions{Reader: ours}, payload)
			if err != nil || normalized(t, got) != marshal(t, want) {
				t.Fatalf("seed %d: %s\ngot  %s, %v\nwant %s", seed, text, got, err, marshal(t, want))
			}

			encoded, err := encode(t, ours, marshal(t, want))
			var fromOurs, fromTheirs any
			rest, errOurs := theirs.Decode(encoded, &fromOurs)
			_, errTheirs := theirs.Decode(payload, &fromTheirs)
			if err != nil || errOurs != nil || errTheirs != nil || len(rest) > 0 || !reflect.DeepEqual(fromOurs, fromTheirs) {
				t.Fatalf("seed %d: %s\n%s became %v, want %v: %v, %v, %v",
					seed, text, got, fromOurs, fromTheirs, err, errOurs, errTheirs)
			}

			// With its trace, a value gets its own branches.
			reencoder, _ := ours.NewEncoder()
			trace := NewTracer(ours, schema.DecodeOptions{Reader: ours}).Append(nil, payload)
			traced, err := reencoder.(GuidedEncoder).EncodeGuided(nil, []byte(got), Guide{Trace: trace, IsPadded: true})
			again := NewTracer(ours, schema.DecodeOptions{}).Append(nil, traced)
			if err != nil || len(trace) == 0 || !bytes.Equal(again, trace) {
				t.Fatalf("seed %d: %s\n%s has the trace %q, want %q: %v", seed, text, got, again, trace, err)
			}

			fields := []string{}
			for name := range want.(object) {
				if (seed>>(name[1]-'0'))&1 == 0 {
					fields = append(fields, name)
				} else {
					delete(want.(object), name)
				}
			}
			got, err = decode(t, ours, schema.DecodeOptions{Fields: fields}, payload)
			if err != nil || normalized(t, got) != marshal(t, want) {
				t.Fatalf("seed %d: fields %v of %s\ngot %s, %v", seed, fields, text, got, err)
			}
		}
	}
}

func TestConflictsAgreeWithAnotherImplementation(t *testing.T) {
	types := []string{
		`"null"`, `"int"`, `"long"`, `"float"`, `"double"`, `"string"`, `"bytes"`, `["null","int"]`,
		`["null","long","string"]`,
		`{"type":"array","items":"int"}`, `{"type":"array","items":"long"}`, `{"type":"map","values":"int"}`,
		`{"type":"enum","name":"E","symbols":["A"]}`, `{"type":"enum","name":"E","symbols":["A","B"]}`,
		`{"type":"enum","name":"E","symbols":["C"],"default":"C"}`,
		`{"type":"fixed","name":"F","size":1}`, `{"type":"fixed","name":"F","size":2}`,
		record(`a`, `"int"`), record(`a`, `"long"`, `b`, `"int","default":1`), record(`b`, `"int"`),
		record(`c`, `"long","aliases":["a"]`), `{"type":"record","name":"Other","fields":[]}`,
		`{"type":"record","name":"Renamed","aliases":["R"],"fields":[]}`,
	}
	for _, writer := range types {
		for _, reader := range types {
			want := oracle.CheckCompatibility(oracle.MustParse(writer), oracle.MustParse(reader))
			if got := mustParse(t, reader).Conflicts(mustParse(t, writer)); (got == nil) != (want == nil) {
				t.Errorf("%s read as %s: got %q, want %v", writer, reader, got, want)
			}
		}
	}
}
