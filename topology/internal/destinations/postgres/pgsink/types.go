package pgsink

import (
	"fmt"
	"math"

	"github.com/weirstream/weir/internal/formats/schema"
)

// class groups the types of PostgreSQL whose values are converted in the same way.
type class uint8

const (
	// otherClass takes the text of a value, which the server parses.
	otherClass class = iota
	boolClass
	intClass
	floatClass
	numericClass
	bytesClass
	jsonClass
	timestampClass
	dateClass
	timeClass
)

var classes = map[string]class{
	"bool": boolClass, "int2": intClass, "int4": intClass, "int8": intClass, "float4": floatClass, "float8": floatClass,
	"numeric": numericClass, "bytea": bytesClass, "json": jsonClass, "jsonb": jsonClass,
	"timestamp": timestampClass, "timestamptz": timestampClass, "date": dateClass, "time": timeClass, "timetz": timeClass,
}

const (
	anyScale = math.MaxInt
	// maxTimeScale is the number of digits that PostgreSQL keeps after the seconds.
	maxTimeScale = 6
)

// columnType is the type of a column. For an array, class and scale describe the elements.
type columnType struct {
	// declared is the type as psql shows it.
	declared string
	// cast is the type without domain and length. A cast to varchar(3) would cut a longer text,
	// whereas the assignment to the column refuses it.
	cast  string
	array bool
	class class
	// isText is true for a type that takes any string, such as varchar.
	isText bool
	// scale is the number of digits that the column keeps after the point.
	scale int
	// cutsTimes is sqltable.Spec.CutsTimes for timestampClass.
	cutsTimes bool
	// jsonText applies to jsonClass.
	jsonText jsonText
}

// scalarType interprets the typname and the type modifier of the catalog.
func scalarType(name string, modifier int) columnType {
	t := columnType{class: classes[name], scale: anyScale}
	isTime := t.class == timestampClass || t.class == timeClass
	switch {
	case t.class == numericClass && modifier >= 0:
		t.scale = int(int16(modifier-4) << 5 >> 5) // eleven bits with a sign
	case isTime && modifier >= 0:
		t.scale = modifier
	case isTime:
		t.scale = maxTimeScale
	}
	return t
}

// takes reports whether some values of a field can fit the column.
func (t *columnType) takes(field *schema.Type) bool {
	switch k := field.Kind; {
	case k == schema.Any:
		return true
	case t.array:
		return k == schema.List
	case k == schema.String, t.class == otherClass, t.class == jsonClass:
		return true
	case k == schema.Int, k == schema.Float, k == schema.Decimal:
		return t.isNumber() || t.class == timestampClass || t.class == dateClass
	case k == schema.Timestamp, k == schema.LocalTimestamp, k == schema.Date:
		return t.class == timestampClass || t.class == dateClass
	}
	return t.class == map[schema.Kind]class{
		schema.Bool: boolClass, schema.Bytes: bytesClass, schema.Time: timeClass,
	}[field.Kind]
}

func (t *columnType) isNumber() bool {
	return t.class == intClass || t.class == floatClass || t.class == numericClass
}

var sqlTypes = map[schema.Kind]string{
	schema.Bool: "boolean", schema.Int: "bigint", schema.Float: "double precision", schema.Decimal: "numeric",
	schema.String: "text", schema.Bytes: "bytea", schema.UUID: "uuid", schema.Timestamp: "timestamptz",
	schema.LocalTimestamp: "timestamp", schema.Date: "date", schema.Time: "time",
}

// sqlType returns the type of a new column that holds every value of a field exactly. A numeric
// gets no precision, so that it still fits when the source's schema is widened.
func sqlType(t *schema.Type) string {
	name, scalar := sqlTypes[t.Kind]
	switch {
	case scalar && t.Kind != schema.Decimal && t.Scale > maxTimeScale:
		return "text"
	case scalar:
		return name
	case t.Kind == schema.List && t.Element != nil && sqlTypes[t.Element.Kind] != "":
		return fmt.Sprintf("%s[]", sqlType(t.Element))
	}
	return "jsonb"
}
