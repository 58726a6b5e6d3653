package sqlsink

import (
	"fmt"

	"github.com/weirstream/weir/internal/formats/schema"
)

var pgClasses = map[string]class{
	"bool": boolClass, "int2": intClass, "int4": intClass, "int8": intClass, "float4": floatClass, "float8": floatClass,
	"numeric": numericClass, "bytea": bytesClass, "json": jsonClass, "jsonb": jsonClass,
	"timestamp": timestampClass, "timestamptz": timestampClass, "date": dateClass, "time": timeClass, "timetz": timeClass,
}

// scalarType interprets the typname and the type modifier of the catalog. The modifier is negative
// if the type has no arguments. For numeric and the character types, PostgreSQL adds 4 to it. A
// numeric has its precision in the upper 16 bits, and its scale in the lower ones.
func scalarType(name string, modifier int) columnType {
	t := columnType{class: pgClasses[name], scale: anyScale, codec: pgCodec{}}
	isTime := t.class == timestampClass || t.class == timeClass
	switch {
	case t.class == numericClass && modifier >= 0:
		t.scale = int(int16(modifier-4) << 5 >> 5) // eleven bits with a sign
		t.size = (modifier - 4) >> 16
	case (name == "varchar" || name == "bpchar") && modifier >= 0:
		t.size = modifier - 4
	case name == "float4":
		t.bits = 32
	case name == "float8":
		t.bits = 64
	case isTime && modifier >= 0:
		t.scale = modifier
	case isTime:
		t.scale = maxTimeScale
	}
	return t
}

var pgTypes = map[schema.Kind]string{
	schema.Bool: "boolean", schema.Int: "bigint", schema.Float: "double precision", schema.Decimal: "numeric",
	schema.String: "text", schema.Bytes: "bytea", schema.UUID: "uuid", schema.Timestamp: "timestamptz",
	schema.LocalTimestamp: "timestamp", schema.Date: "date", schema.Time: "time",
}

// pgType returns the type of a new column that holds every value of a field exactly. A numeric gets
// no precision, so that it still fits when the source's schema is widened. A time with more digits
// than microseconds becomes text. A list of scalars becomes an array, and any other nested or
// unknown type becomes jsonb.
func pgType(t *schema.Type) string {
	name, scalar := pgTypes[t.Kind]
	switch {
	case scalar && t.Kind != schema.Decimal && t.Scale > maxTimeScale:
		return "text"
	case scalar:
		return name
	case t.Kind == schema.List && t.Element != nil && pgTypes[t.Element.Kind] != "":
		return fmt.Sprintf("%s[]", pgType(t.Element))
	}
	return "jsonb"
}
