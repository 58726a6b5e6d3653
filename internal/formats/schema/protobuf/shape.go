package protobuf

import (
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/weirstream/weir/internal/formats/schema/logical"
)

// shape is the JSON form of a message.
type shape uint8

const (
	// recordShape is an object with a member for each field.
	recordShape shape = iota
	// bareShape is the value of the message's only field, without an object around it. It is the
	// shape of Struct, ListValue, and the wrapper types such as Int32Value.
	bareShape
	// valueShape is any JSON value.
	valueShape
	// timestampShape is a schema.Timestamp of scale 9.
	timestampShape
	// durationShape is a decimal number of seconds, of scale 9.
	durationShape
	// dateShape is a schema.Date. A part that is not specified is zero, as in 0000-12-24.
	dateShape
	// timeShape is a schema.Time of scale 9.
	timeShape
	// textDecimalShape is a schema.Decimal that is a string in the payload.
	textDecimalShape
	// binaryDecimalShape is a schema.Decimal that is an unscaled value and a scale in the payload.
	binaryDecimalShape
)

// knownShapes gives the shape of messages, and the types of their fields from number 1 on.
var knownShapes = map[protoreflect.FullName]struct {
	shape  shape
	fields []string
}{
	"google.protobuf.BoolValue":   {bareShape, []string{"bool"}},
	"google.protobuf.BytesValue":  {bareShape, []string{"bytes"}},
	"google.protobuf.DoubleValue": {bareShape, []string{"double"}},
	"google.protobuf.FloatValue":  {bareShape, []string{"float"}},
	"google.protobuf.Int32Value":  {bareShape, []string{"int32"}},
	"google.protobuf.Int64Value":  {bareShape, []string{"int64"}},
	"google.protobuf.StringValue": {bareShape, []string{"string"}},
	"google.protobuf.UInt32Value": {bareShape, []string{"uint32"}},
	"google.protobuf.UInt64Value": {bareShape, []string{"uint64"}},
	"google.protobuf.Struct":      {bareShape, []string{"map<string, Value>"}},
	"google.protobuf.ListValue":   {bareShape, []string{"repeated Value"}},
	"google.protobuf.Value":       {valueShape, []string{"NullValue", "double", "string", "bool", "Struct", "ListValue"}},
	"google.protobuf.Timestamp":   {timestampShape, []string{"int64", "int32"}},
	"google.protobuf.Duration":    {durationShape, []string{"int64", "int32"}},
	"google.type.Date":            {dateShape, []string{"int32", "int32", "int32"}},
	"google.type.TimeOfDay":       {timeShape, []string{"int32", "int32", "int32", "int32"}},
	"google.type.Decimal":         {textDecimalShape, []string{"string"}},
	"confluent.type.Decimal":      {binaryDecimalShape, []string{"bytes", "uint32", "int32"}},
}

// The indexes of the fields of google.protobuf.Value.
const (
	nullValue = iota
	numberValue
	stringValue
	boolValue
	structValue
	listValue
)

// shapeOf returns the JSON form of m. A message has a special shape only if both its name and its
// fields match an entry of knownShapes. Every other message is a record.
func shapeOf(m protoreflect.MessageDescriptor) shape {
	known := knownShapes[m.FullName()]
	if m.Fields().Len() != len(known.fields) {
		return recordShape
	}
	for i, want := range known.fields {
		f := m.Fields().Get(i)
		if int(f.Number()) != i+1 || strings.ReplaceAll(typeName(f), "google.protobuf.", "") != want {
			return recordShape
		}
	}
	return known.shape
}

// element returns the field that describes each value of f.
func element(f protoreflect.FieldDescriptor) protoreflect.FieldDescriptor {
	if f.IsMap() {
		return f.MapValue()
	}
	return f
}

// digits are the limits of a decimal field.
type digits struct {
	// precision is 0 if the field has no limit. scale is anyScale if each value has its own.
	precision, scale int
}

const anyScale = -1

// digitsOf reads the parameters precision and scale of the option confluent.field_meta. Without a
// usable scale the field has no limits. A precision below the scale is ignored.
func digitsOf(f protoreflect.FieldDescriptor) digits {
	params := confluentParams(f)
	scale, err := strconv.Atoi(params["scale"])
	if err != nil || scale < 0 || scale > logical.MaxDigits {
		return digits{scale: anyScale}
	}
	precision, err := strconv.Atoi(params["precision"])
	if err != nil || precision < scale {
		precision = 0
	}
	return digits{precision, scale}
}

// confluentParams returns the params of the option confluent.field_meta of f. If the schema came as
// .proto text, that option is a parsed extension. If it came as a binary descriptor, the option is
// an unknown field. Marshaling the options and reading the bytes works in both cases.
func confluentParams(f protoreflect.FieldDescriptor) map[string]string {
	// These are the field numbers in confluent/meta.proto; see standardFiles.
	const fieldMeta, params, key, value = 1088, 2, 1, 2
	options, err := proto.Marshal(f.Options())
	if err != nil {
		return nil
	}
	found := map[string]string{}
	for meta := range delimited(options, fieldMeta) {
		for entry := range delimited(meta, params) {
			for k := range delimited(entry, key) {
				for v := range delimited(entry, value) {
					found[string(k)] = string(v)
				}
			}
		}
	}
	return found
}
