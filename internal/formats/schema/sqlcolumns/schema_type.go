package sqlcolumns

import (
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/sql/types"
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
