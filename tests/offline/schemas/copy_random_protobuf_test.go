package schemas

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/bufbuild/protocompile"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"
)

// drawProto returns a file with the messages M0 to M2, each of which may hold the later ones.
func drawProto(r *rand.Rand) string {
	const messages = 3
	isProto2 := r.IntN(3) == 0
	text := map[bool]string{true: `syntax = "proto2";`, false: `syntax = "proto3";`}[isProto2] +
		` import "google/protobuf/timestamp.proto"; import "google/protobuf/duration.proto";
		import "google/protobuf/wrappers.proto"; enum E { A = 0; B = 1; C = -5; }`
	for m := range messages {
		kinds := strings.Fields("int32 int64 uint32 uint64 sint32 sint64 fixed32 fixed64 sfixed32 sfixed64 bool string " +
			"float double bytes E google.protobuf.UInt64Value google.protobuf.BytesValue " + timestampName + " " + durationName)
		for later := m + 1; later < messages; later++ {
			kinds = append(kinds, strings.Fields(strings.Repeat(fmt.Sprint("M", later, " "), 4))...)
		}

		var fields, oneof string
		for i, number := range r.Perm(40)[:1+r.IntN(6)] {
			kind, rest := pick(r, kinds...), fmt.Sprintf(" f%d = %d", i, number+1)
			switch form := r.IntN(6); {
			case form == 0:
				oneof += kind + rest + ";"
			case form == 1:
				fields += "repeated " + kind + rest + ";"
			case form == 2:
				fields += "map<" + pick(r, "string", "bool", "sint32", "uint64") + ", " + kind + ">" + rest + ";"
			case isProto2 && strings.HasSuffix(kind, "32"):
				fields += "optional " + kind + rest + " [default = 7];"
			case isProto2 || form == 3:
				fields += "optional " + kind + rest + ";"
			default:
				fields += kind + rest + ";"
			}
		}
		if oneof != "" {
			fields += "oneof choice {" + oneof + "}"
		}
		text += fmt.Sprintf("\nmessage M%d {%s}", m, fields)
	}
	return text
}

func compileProto(t *testing.T, text string, name protoreflect.Name) protoreflect.MessageDescriptor {
	t.Helper()
	resolver := &protocompile.SourceResolver{Accessor: protocompile.SourceAccessorFromMap(map[string]string{"m": text})}
	files, err := (&protocompile.Compiler{Resolver: protocompile.WithStandardImports(resolver)}).Compile(t.Context(), "m")
	must(t, err)
	return files[0].Messages().ByName(name)
}

func TestACopyOfRandomProtobufIsEqual(t *testing.T) {
	checkCopies(t, func(t *testing.T, r *rand.Rand) drawn {
		text := drawProto(r)
		descriptor := compileProto(t, text, "M0")
		read := func(payload []byte) proto.Message {
			m := dynamicpb.NewMessage(descriptor)
			must(t, proto.Unmarshal(payload, m))
			return m
		}

		d := drawn{
			options: "'format' = 'protobuf', 'protobuf.message-class-name' = 'M0', 'protobuf.schema' = " + sqlText(text),
			columns: []string{"(" + tableModel{asInFlink: r.IntN(2) == 0}.columns(descriptor) + ")"},
			differ: func(original, copied []byte) string {
				if proto.Equal(read(original), read(copied)) {
					return ""
				}
				return fmt.Sprintf("%v\nhas become\n%v", read(original), read(copied))
			},
		}
		for range drawnValues {
			payload, err := proto.MarshalOptions{}.MarshalAppend([]byte{}, randomMessage(r, descriptor))
			must(t, err)
			d.payloads = append(d.payloads, payload)
		}
		return d
	})
}
