package schemas

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/encoding/protodelim"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"
)

const (
	timestampName = "google.protobuf.Timestamp"
	durationName  = "google.protobuf.Duration"
)

// everyType returns a schema with each type as a plain, an optional, a repeated, a map and a oneof field.
func everyType() string {
	var body, oneof strings.Builder
	for i, kind := range strings.Fields("int32 int64 uint32 uint64 sint32 sint64 fixed32 fixed64 sfixed32 sfixed64 " +
		"bool string float double bytes E Part " + timestampName + " " + durationName +
		" google.protobuf.UInt64Value google.protobuf.StringValue") {
		fmt.Fprintf(&body, "%s s%d = 1%02[2]d; optional %[1]s p%[2]d = 2%02[2]d; repeated %[1]s r%[2]d = 3%02[2]d; "+
			"map<%[3]s, %[1]s> m%[2]d = 4%02[2]d;\n", kind, i, []string{"string", "int32", "bool"}[i%3])
		fmt.Fprintf(&oneof, "%s o%d = 5%02[2]d;\n", kind, i)
	}
	return `syntax = "proto3"; import "google/protobuf/timestamp.proto"; import "google/protobuf/duration.proto";
		import "google/protobuf/wrappers.proto"; enum E { A = 0; B = 1; C = -5; }
		message M {` + body.String() + "oneof choice {" + oneof.String() + `} }
		message Part { E e = 1; repeated E all = 2; ` + timestampName + ` at = 3; }`
}

// tableModel says how a table reads the messages of the official runtime.
type tableModel struct {
	// asInFlink declares enums as numbers, and well-known messages as rows.
	asInFlink    bool
	readDefaults bool
}

func fieldsOf(d protoreflect.MessageDescriptor) (fields []protoreflect.FieldDescriptor) {
	for i := range d.Fields().Len() {
		fields = append(fields, d.Fields().Get(i))
	}
	return fields
}

func (m tableModel) columns(d protoreflect.MessageDescriptor) string {
	var columns []string
	for _, f := range fieldsOf(d) {
		declared := m.sqlType(f)
		if f.IsMap() {
			declared = "MAP<" + m.sqlType(f.MapKey()) + ", " + m.sqlType(f.MapValue()) + ">"
		} else if f.IsList() {
			declared = "ARRAY<" + declared + ">"
		}
		columns = append(columns, fmt.Sprintf("`%s` %s", f.Name(), declared))
	}
	return strings.Join(columns, ", ")
}

func (m tableModel) sqlType(f protoreflect.FieldDescriptor) string {
	switch d := f.Message(); {
	case f.Enum() != nil && m.asInFlink:
		return "INT"
	case d == nil:
	case m.asInFlink || d.ParentFile().Package() == "":
		return "ROW<" + m.columns(d) + ">"
	case d.FullName() == timestampName:
		return "TIMESTAMP(9)"
	case d.FullName() == durationName:
		return "DECIMAL(21,9)"
	default:
		return m.sqlType(d.Fields().Get(0))
	}
	return map[string]string{
		"int32": "INT", "int64": "BIGINT", "uint32": "BIGINT", "uint64": "DECIMAL(20,0)", "bool": "BOOLEAN",
		"string": "STRING", "enum": "STRING", "float": "FLOAT", "double": "DOUBLE", "bytes": "BYTES",
	}[goKind(f)]
}

func goKind(f protoreflect.FieldDescriptor) string {
	return strings.NewReplacer("sfixed", "int", "fixed", "uint", "sint", "int").Replace(f.Kind().String())
}

// row returns the JSON that a sink must write for a message.
func (m tableModel) row(message protoreflect.Message) map[string]any {
	row := map[string]any{}
	for _, f := range fieldsOf(message.Descriptor()) {
		var value any
		switch v := message.Get(f); {
		case !message.Has(f) && !m.readDefaults && (f.HasPresence() || f.IsList() || f.IsMap()):
		case f.IsMap():
			entries := map[string]any{}
			for k, entry := range v.Map().Range {
				entries[k.String()] = m.value(f.MapValue(), entry)
			}
			value = entries
		case f.IsList():
			elements := []any{}
			for i := range v.List().Len() {
				elements = append(elements, m.value(f, v.List().Get(i)))
			}
			value = elements
		default:
			value = m.value(f, v)
		}
		row[string(f.Name())] = value
	}
	return row
}

func (m tableModel) value(f protoreflect.FieldDescriptor, v protoreflect.Value) any {
	switch d := f.Message(); {
	case f.Enum() != nil && !m.asInFlink:
		return string(f.Enum().Values().ByNumber(v.Enum()).Name())
	case f.Kind() == protoreflect.BytesKind:
		return base64.StdEncoding.EncodeToString(v.Bytes())
	case d == nil:
		return v.Interface()
	case m.asInFlink || d.ParentFile().Package() == "":
		return m.row(v.Message())
	case d.Fields().Len() == 1:
		return v.Message().Get(d.Fields().Get(0)).Interface()
	}

	d := f.Message()
	seconds, nanos := v.Message().Get(d.Fields().Get(0)).Int(), v.Message().Get(d.Fields().Get(1)).Int()
	if d.FullName() == durationName {
		return json.Number(fmt.Sprintf("%d.%09d", seconds, nanos))
	}
	return time.Unix(seconds, nanos).UTC().Format("2006-01-02 15:04:05.999999999")
}

func randomMessage(r *rand.Rand, d protoreflect.MessageDescriptor) *dynamicpb.Message {
	m := dynamicpb.NewMessage(d)
	if d.FullName() == timestampName || d.FullName() == durationName {
		m.Set(d.Fields().Get(0), protoreflect.ValueOfInt64(r.Int64N(253402300800)))
		m.Set(d.Fields().Get(1), protoreflect.ValueOfInt32(r.Int32N(2)*r.Int32N(1e9)))
		return m
	}
	for _, f := range fieldsOf(d) {
		for range r.IntN(2) * r.IntN(4) {
			switch {
			case f.IsMap():
				m.Mutable(f).Map().Set(randomValue(r, f.MapKey()).MapKey(), randomValue(r, f.MapValue()))
			case f.IsList():
				m.Mutable(f).List().Append(randomValue(r, f))
			case f.ContainingOneof() == nil || r.IntN(3) == 0:
				m.Set(f, randomValue(r, f))
			}
		}
	}
	return m
}

func randomValue(r *rand.Rand, f protoreflect.FieldDescriptor) protoreflect.Value {
	if f.Message() != nil {
		return protoreflect.ValueOfMessage(randomMessage(r, f.Message()))
	}
	if f.Enum() != nil {
		return protoreflect.ValueOfEnum(f.Enum().Values().Get(r.IntN(3)).Number())
	}
	bits := []uint64{0, 1, math.MaxUint64, 1 << 63, 1 << 31, r.Uint64(), r.Uint64() >> r.IntN(64)}[r.IntN(7)]
	text := strings.Repeat([]string{"a", "é\"\\\n\x00😀"}[r.IntN(2)], int(bits%5))
	float := math.Ldexp(r.NormFloat64(), r.IntN(200)-100)
	return protoreflect.ValueOf(map[string]any{
		"int32": int32(bits), "int64": int64(bits), "uint32": uint32(bits), "uint64": bits, "bool": bits&1 == 1,
		"string": text, "bytes": []byte("\xff" + text)[bits&1:], "float": float32(float), "double": float,
	}[goKind(f)])
}

// exactly decodes JSON, with each number as the text of its exact value.
func exactly(t *testing.T, text []byte) (value any) {
	t.Helper()
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	must(t, d.Decode(&value))
	return withExactNumbers(value)
}

func withExactNumbers(value any) any {
	switch value := value.(type) {
	case json.Number:
		exact, _ := new(big.Rat).SetString(string(value))
		return json.Number(exact.RatString())
	case []any:
		for i := range value {
			value[i] = withExactNumbers(value[i])
		}
	case map[string]any:
		for name := range value {
			value[name] = withExactNumbers(value[name])
		}
	}
	return value
}

func TestSQLAgreesWithTheProtobufRuntime(t *testing.T) {
	text := everyType()
	descriptor := compileProto(t, text, "M")

	for seed, model := range []tableModel{{}, {asInFlink: true}, {readDefaults: true}, {true, true}} {
		t.Run(fmt.Sprintf("%+v", model), func(t *testing.T) {
			options := fmt.Sprintf("'format' = 'protobuf', 'protobuf.schema' = '%s', 'protobuf.message-class-name' = 'M', "+
				"'protobuf.read-default-values' = '%t'", text, model.readDefaults)
			script := table("in", "("+model.columns(descriptor)+")", options+delimited) + copyToJSON
			if !model.readDefaults { // defaults would set all fields of the oneof
				script += "CREATE TABLE again WITH ('topic' = 'again') LIKE `in`; INSERT INTO again SELECT * FROM `in`;"
			}
			j := startScript(t, "job.sql", script)

			r := rand.New(rand.NewPCG(uint64(seed), 1))
			for i := range 100 {
				message := randomMessage(r, descriptor)
				var payload bytes.Buffer
				_, err := protodelim.MarshalTo(&payload, message)
				must(t, err)
				j.run(values(payload.Bytes())...)

				model.checkRow(t, message, j.Output("out")[i].Value)
				if !model.readDefaults {
					again := dynamicpb.NewMessage(descriptor)
					must(t, protodelim.UnmarshalFrom(bytes.NewReader(j.Output("again")[i].Value), again))
					if !proto.Equal(again, message) {
						t.Fatalf("the sink wrote\n%v\nwant\n%v", again, message)
					}
				}
			}
		})
	}
}

func (m tableModel) checkRow(t *testing.T, message protoreflect.Message, row []byte) {
	t.Helper()
	expected, err := json.Marshal(m.row(message))
	must(t, err)
	got, _ := exactly(t, row).(map[string]any)
	want, _ := exactly(t, expected).(map[string]any)
	for name := range want {
		if !reflect.DeepEqual(got[name], want[name]) {
			t.Fatalf("%s is %v, want %v", name, got[name], want[name])
		}
	}
}
