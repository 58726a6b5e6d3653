package encode

import (
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/serde"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/row"
)

// sample is the type of a field in Avro and in Protobuf, with values that mostly fit it. A # stands for
// the number of the field.
type sample struct {
	avro, protobuf string
	values         []row.Value
}

func fromJSON(texts ...string) (values []row.Value) {
	for _, text := range texts {
		v, _ := row.FromJSON([]byte(text))
		values = append(values, v)
	}
	return values
}

func samples() []sample {
	ints := fromJSON("0", "1", "-1", "300", "2147483647", "-2147483648", "2147483648", "-2147483649",
		"9223372036854775807", "-9223372036854775808", "9223372036854775808", "2.0")
	floats := append(fromJSON("1.5", "-2.25", "19.90", "0.1", "3", "1e999", "1e-7"), row.OfFloat(math.Copysign(0, -1)),
		row.OfFloat(1+0x1p-24), row.OfFloat(1e300), row.OfFloat(5e-324), row.OfFloat(math.Inf(1)), row.OfDouble(math.NaN()))
	texts := append(fromJSON(`""`, `"A"`, `"7"`, `"é\"\n\u0000😀"`, `"null"`, `"{\"a\":1}"`), row.OfString("a\xffb"))
	times := fromJSON(`"2026-01-31 13:45:00.123"`, `"2026-01-31 13:45:00.123456"`, `"2026-01-31T13:45:00.1234567Z"`,
		`"2026-01-31T13:45:00+01:00"`, `"infinity"`, "1700000000000")
	decimals := []row.Value{row.OfDecimal([]byte("12.50")), row.OfDecimal([]byte("-0.125")), row.OfInt(3)}
	const (
		millis = `{"type":"long","logicalType":"timestamp-millis"}`
		events = `[{"type":"record","name":"Opened#","fields":[{"name":"a","type":"long"}]},
			{"type":"record","name":"Closed#","fields":[{"name":"a","type":"long"}]},
			{"type":"record","name":"Moved#","fields":[{"name":"b","type":"string"}]}]`
	)
	return []sample{
		{`"int"`, "int32", ints}, {`"long"`, "int64", ints}, {`"int"`, "sint32", ints}, {`"long"`, "sint64", ints},
		{`"int"`, "sfixed32", ints}, {`"long"`, "sfixed64", ints}, {`["int","double"]`, "uint32", ints},
		{`"double"`, "double", floats}, {`"float"`, "float", floats}, {`"string"`, "string", texts},
		{`["long","string"]`, "google.protobuf.StringValue", texts}, {`"bytes"`, "bytes", fromJSON(`"YQ=="`, `""`)},
		{`"boolean"`, "bool", fromJSON("true", "false")},
		{`{"type":"enum","name":"E#","symbols":["B","A"]}`, "E", fromJSON(`"A"`, `"B"`, "1")},
		{millis, "google.protobuf.Timestamp", times},
		{`{"type":"long","logicalType":"local-timestamp-micros"}`, "google.protobuf.Timestamp", times},
		{`{"type":"string","logicalType":"uuid"}`, "string", fromJSON(`"123e4567-e89b-12d3-a456-426614174000"`, `"x"`)},
		{`{"type":"bytes","logicalType":"decimal","precision":6,"scale":2}`, "double", decimals},
		{`{"type":"array","items":"long"}`, "repeated int64", fromJSON("[]", "[1,2]", "[null]", "4")},
		{`{"type":"map","values":"string"}`, "map<string, string>", fromJSON("{}", `{"a":"b"}`)},
		{
			`{"type":"record","name":"N#","fields":[{"name":"at","type":["null",` + millis + `]}]}`, "N",
			fromJSON("{}", `{"at":"2026-01-31T13:45:00.123456Z"}`, `{"at":null,"more":1}`),
		},
		{events, "google.protobuf.Struct", fromJSON(`{"b":"x"}`, `{"a":1}`, `{"a":null,"b":"x"}`,
			`{"Opened0":{"a":1},"Closed0":null}`, `{"Opened0":false,"Closed0":true,"a":2}`, `{"Closed1":{"a":3}}`)},
	}
}

// randomSink is a schema, and the columns of the rows that are written with it.
type randomSink struct {
	options serde.Options
	shape   format.Shape
	// values has the usual values of each column.
	values       [][]row.Value
	cuts, padded bool
}

func newRandomSink(r *rand.Rand, all []sample) *randomSink {
	s := &randomSink{shape: format.Shape{Format: format.Row}, cuts: r.IntN(2) == 0, padded: r.IntN(2) == 0}
	var avro, protobuf []string
	for _, i := range r.Perm(1 + r.IntN(3)) {
		one, name := all[r.IntN(len(all))], fmt.Sprint("f", i)
		avro = append(avro, avroField(r, name, strings.ReplaceAll(one.avro, "#", fmt.Sprint(i))))
		protobuf = append(protobuf, protobufField(r, name, one.protobuf, i+1))
		if r.IntN(40) == 0 {
			name = "unknown"
		}
		if r.IntN(10) > 0 || s.values == nil {
			at := r.IntN(len(s.values) + 1)
			column := row.Column{Name: name, Type: []row.Type{row.Any, typeOf(one.values[0])}[r.IntN(2)]}
			s.shape.Fields.Columns = slices.Insert(s.shape.Fields.Columns, at, column)
			s.values = slices.Insert(s.values, at, one.values)
		}
	}

	s.options = serde.Options{
		Format: serde.Avro, Text: `{"type":"record","name":"R","fields":[` + strings.Join(avro, ",") + "]}",
	}
	if r.IntN(2) == 0 {
		s.options = serde.Options{Format: serde.Protobuf, Text: protobufFile(r, protobuf)}
		s.options.View.OmitsNulls = r.IntN(2) == 0
		if s.padded {
			s.options.View.Columns = &schema.Type{Kind: schema.Record}
		}
	}
	return s
}

func typeOf(v row.Value) row.Type {
	return map[row.Kind]row.Type{
		row.IsBool: row.Bool, row.IsInt: row.Int, row.IsFloat: row.Float, row.IsString: row.String,
		row.IsDecimal: row.Decimal,
	}[v.Kind()]
}

func avroField(r *rand.Rand, name, typ string) string {
	branches := typ
	if typ[0] == '[' {
		branches = typ[1 : len(typ)-1]
	}
	forms := []string{typ, "[" + branches + "]", `["null",` + branches + `],"default":null`, "[" + branches + `,"null"]`}
	return fmt.Sprintf(`{"name":%q,"type":%s}`, name, forms[r.IntN(len(forms))])
}

func protobufField(r *rand.Rand, name, typ string, number int) string {
	if !strings.Contains(typ, " ") && r.IntN(2) == 0 {
		typ = "optional " + typ
	}
	return fmt.Sprintf("%s %s = %d;", typ, name, number*7)
}

// protobufFile may put the optional fields into one oneof.
func protobufFile(r *rand.Rand, fields []string) string {
	var body, oneof string
	hasOneof := r.IntN(3) == 0
	for _, field := range fields {
		if member, isOptional := strings.CutPrefix(field, "optional "); isOptional && hasOneof {
			oneof += member
		} else {
			body += field
		}
	}
	if oneof != "" {
		body += "oneof choice {" + oneof + "}"
	}
	return `syntax = "proto3"; import "google/protobuf/timestamp.proto"; import "google/protobuf/wrappers.proto";
		import "google/protobuf/struct.proto"; message R {` + body + `}
		message N { google.protobuf.Timestamp at = 1; } enum E { B = 0; A = 1; }`
}

// row returns a row, some of whose values are null or meant for another type.
func (s *randomSink) row(r *rand.Rand, all []sample) []byte {
	for {
		values := make([]row.Value, len(s.values))
		for i, choices := range s.values {
			if r.IntN(8) == 0 {
				choices = all[r.IntN(len(all))].values
			}
			if r.IntN(8) > 0 {
				values[i] = choices[r.IntN(len(choices))]
			}
		}
		if encoded, err := s.shape.Fields.Append(nil, values); err == nil {
			return encoded
		}
	}
}

func (s *randomSink) encoder(t *testing.T, convert *format.Encoder) *SchemaEncoder {
	t.Helper()
	w, err := serde.NewCatalog(nil, slog.New(slog.DiscardHandler)).Writer(t.Context(), s.options, "R", &schema.Type{})
	if err != nil {
		t.Fatalf("%s: %v", s.options.Text, err)
	}
	// An error only warns of the ambiguous values, which the test needs.
	_ = w.KeepBranches(serde.Inputs{IsPadded: s.padded})
	sink := &Sink{CutsTimes: s.cuts, value: part{options: s.options, writer: w, known: w.Type()}}
	e, err := sink.NewSchemaEncoder(convert, 1)
	if err != nil {
		t.Fatal(err)
	}
	return e
}

// outcome applies the converter, if there is one, and e to a value. It returns all that a job can observe.
func outcome(e *SchemaEncoder, convert *format.Encoder, value []byte) (text string, err error) {
	b, r := new(record.Batch), record.Record{Value: value}
	if convert != nil {
		_, err = convert.Apply(b, &r)
	}
	if err == nil {
		_, err = e.Apply(b, &r)
	}
	if err != nil {
		r.Value = nil
	}
	return fmt.Sprintf("%q, tombstone %t, error %v, cut %t, left out %q",
		r.Value, r.Value == nil, err, e.sink.HasCut(), e.sink.LeftOut()), err
}

func TestRowsAreEncodedAsTheirJSON(t *testing.T) {
	all := samples()
	for seed := range uint64(1000) {
		r := rand.New(rand.NewPCG(seed, 1))
		s := newRandomSink(r, all)
		convert, err := format.NewEncoder(s.shape, format.JSON)
		if err != nil {
			t.Fatal(err)
		}
		rows, objects := s.encoder(t, convert), s.encoder(t, nil)
		if isKnown := s.shape.Fields.Index("unknown") < 0; (rows.rows != nil) != isKnown {
			t.Fatalf("seed %d: the encoder takes rows: %t", seed, !isKnown)
		}

		for range 30 {
			value := s.row(r, all)
			before := string(value)
			got, _ := outcome(rows, nil, value)
			want, err := outcome(objects, convert, value)
			if got != want || string(value) != before {
				text, _ := convert.Encode([]byte(before))
				t.Fatalf("seed %d: %s\n%s\ngot  %s\nwant %s", seed, s.options.Text, text, got, want)
			}
			// Only a row that needs a second attempt may take the slower way through JSON.
			if err == nil && rows.sink.LeftOut() == "" && rows.rows != nil {
				if _, ok := rows.values.EncodeRow(nil, rows.rows.cells, nil, false); !ok {
					t.Fatalf("seed %d: %s\nthe cells %+v are refused", seed, s.options.Text, rows.rows.cells)
				}
			}
		}
	}
}
