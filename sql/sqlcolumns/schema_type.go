package sqlcolumns

import (
	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/serde"
)

var schemaKinds = map[types.Kind]schema.Kind{
	types.Boolean: schema.Bool, types.TinyInt: schema.Int, types.SmallInt: schema.Int, types.Int: schema.Int,
	types.BigInt: schema.Int, types.Decimal: schema.Decimal, types.Double: schema.Float, types.String: schema.String,
	types.Date: schema.Date, types.Timestamp: schema.LocalTimestamp, types.TimestampLTZ: schema.Timestamp,
	types.Time: schema.Time, types.Bytes: schema.Bytes, types.Millis: schema.Int, types.Months: schema.Int,
	types.Array: schema.List, types.Map: schema.Map, types.Struct: schema.Record,
}

// SchemaType returns the schema type that can hold the values of the SQL type t. A ROW becomes a
// record in which every field is nullable.
func SchemaType(t types.Type) *schema.Type {
	result := &schema.Type{Kind: schemaKinds[t.Kind]}
	switch t.Kind {
	case types.Decimal:
		result.Precision, result.Scale = t.Precision, t.Scale
	case types.Time, types.Timestamp, types.TimestampLTZ:
		result.Scale = t.UnitDigits()
	case types.Array, types.Map:
		result.Element = SchemaType(t.Element())
	case types.Struct:
		for _, m := range t.Members() {
			field := schema.Field{Name: m.Name, Type: SchemaType(m.Type)}
			field.Type.Nullable = true
			result.Fields = append(result.Fields, field)
		}
	}
	return result
}

// Row returns the record type of columns that are bound to a schema of the given format; see
// schema.View. Every value in it may be null.
func Row(format string, columns []types.Member) *schema.Type {
	row := SchemaType(types.Nest(types.Struct, columns...))
	for _, f := range row.Fields {
		adapt(f.Type, format)
	}
	return row
}

// adapt makes t and its parts nullable. Protobuf has no local timestamps, so those become instants.
func adapt(t *schema.Type, format string) {
	t.Nullable = true
	if t.Kind == schema.LocalTimestamp && format == serde.Protobuf {
		t.Kind = schema.Timestamp
	}
	if t.Element != nil {
		adapt(t.Element, format)
	}
	for _, f := range t.Fields {
		adapt(f.Type, format)
	}
}

// Absent returns the meaning of the key read_defaults, which is true, false or empty.
func Absent(readDefaults string) schema.Absent {
	return map[string]schema.Absent{"true": schema.AbsentDefault, "false": schema.AbsentNull}[readDefaults]
}
