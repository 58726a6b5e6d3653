package serde

// This file binds a message to the columns of a SQL table, and checks that the two agree.

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/report/clip"
	"github.com/weirstream/weir/internal/report/nearest"
)

// bind returns m in the JSON form that o.View chooses. As in Flink, a table writes a null as an unset
// field. A key does not, because the rows with null and with 0 would overwrite each other.
func (o Options) bind(m schema.Message) schema.Message {
	o.View.OmitsNulls, o.View.IsKey = o.View.Columns != nil && !o.Key, o.Key
	if adaptable, ok := m.(schema.Adaptable); ok && o.View != (schema.View{}) {
		return adaptable.As(o.View)
	}
	return m
}

// checkColumns returns an error unless each of o.View.Columns fits its field in t, which is the type
// of a bound message. The schema may have further fields. Columns only choose the form of Avro's unions,
// and a column without a field is null there.
func (o Options) checkColumns(t *schema.Type) error {
	if o.View.Columns == nil || o.Format == Avro {
		return nil
	}
	if !slices.Contains([]schema.Kind{schema.Record, schema.Map, schema.Any}, t.Kind) {
		return optionErrorf("", "the schema is a single %s, and the columns of a table need an object", sqlName(t))
	}

	c := columnCheck{isJSON: o.Format == JSONSchema}
	first := ""
	for _, column := range o.View.Columns.Fields {
		c.member("", column, t)
		if first == "" && c.reasons != nil {
			first = column.Name
		}
	}
	if c.reasons == nil {
		return nil
	}
	return &OptionError{Option: "columns", Column: first, Message: listReasons(c.reasons)}
}

// columnCheck collects the reasons why columns do not fit the fields of a schema.
type columnCheck struct {
	// isJSON is true for JSON Schema, which has no types of its own for times, bytes and maps.
	isJSON  bool
	reasons []string
}

// member checks a column, or a member of a ROW, against the object t. prefix is the path of t.
func (c *columnCheck) member(prefix string, column schema.Field, t *schema.Type) {
	switch field := t.Field(column.Name); {
	case t.Kind == schema.Any:
	case t.Kind == schema.Map:
		c.value(prefix+column.Name, column.Type, t.Element)
	case field != nil:
		c.value(prefix+column.Name, column.Type, field)
	default:
		c.reasons = append(c.reasons, "the schema has no field "+prefix+column.Name+otherNames(column.Name, t))
	}
}

// otherNames returns the advice for a name that the record t lacks.
func otherNames(name string, t *schema.Type) string {
	var names []string
	for _, f := range t.Fields {
		names = append(names, f.Name)
	}
	if hint := nearest.Hint(name, names); hint != "" {
		return hint
	}
	return fmt.Sprintf("; remove the column, or name it after one of the fields (%s)",
		clip.Middle(strings.Join(names, ", "), maxNameBytes))
}

func (c *columnCheck) value(path string, column, field *schema.Type) {
	switch {
	case column.Kind == schema.Any, field.Kind == schema.Any:
	case !c.takes(column, field):
		c.reasons = append(c.reasons, fmt.Sprintf("the type of %s does not fit the schema; declare it as %s", path,
			clip.Middle(sqlName(field), maxNameBytes)))
	case column.Element != nil && field.Element != nil:
		c.value(path+"[]", column.Element, field.Element)
	default:
		for _, member := range column.Fields {
			c.member(path+".", member, field)
		}
	}
}

// takes reports whether a column can stand for a field, without regard to their members.
func (c *columnCheck) takes(column, field *schema.Type) bool {
	isOneOf := func(kinds ...schema.Kind) bool { return slices.Contains(kinds, field.Kind) }
	switch column.Kind {
	case field.Kind:
		return true
	// An unsigned 64-bit number is such a decimal. A value beyond a BIGINT is a record error.
	case schema.Int:
		return field.Kind == schema.Decimal && field.Scale == 0
	case schema.Float, schema.Decimal:
		return isOneOf(schema.Int, schema.Float, schema.Decimal)
	// Text keeps the digits that SQL's own types may lack.
	case schema.String:
		return isOneOf(schema.Decimal, schema.Timestamp, schema.Date, schema.Time)
	// A number in Protobuf does not tell its unit. In JSON it has the meaning of the format json.
	case schema.Timestamp, schema.LocalTimestamp:
		return isOneOf(schema.Timestamp, schema.String) || c.isJSON && field.Kind == schema.Int
	case schema.Date, schema.Time:
		return field.Kind == schema.String || c.isJSON && field.Kind == schema.Int
	case schema.Bytes:
		return c.isJSON && field.Kind == schema.String
	case schema.Record, schema.Map:
		return c.isJSON && isOneOf(schema.Record, schema.Map)
	}
	return false
}

var sqlNames = map[schema.Kind]string{
	schema.Any: "VARIANT", schema.Bool: "BOOLEAN", schema.Int: "BIGINT", schema.Float: "DOUBLE", schema.Bytes: "BYTES",
	schema.Timestamp: "TIMESTAMP_LTZ(9)", schema.Date: "DATE", schema.Time: "TIME(3)",
}

// sqlName returns a SQL type that fits t, for advice.
func sqlName(t *schema.Type) string {
	switch name, isPlain := sqlNames[t.Kind]; {
	case isPlain:
		return name
	case t.Kind == schema.Decimal && t.Precision > 0:
		return fmt.Sprintf("DECIMAL(%d,%d)", t.Precision, t.Scale)
	case t.Kind == schema.Decimal:
		return "DECIMAL(38,18)"
	case t.Kind == schema.List:
		return "ARRAY<" + sqlName(t.Element) + ">"
	case t.Kind == schema.Map:
		return "MAP<STRING, " + sqlName(t.Element) + ">"
	case t.Kind != schema.Record:
		return "STRING"
	case len(t.Fields) == 0:
		return "VARIANT"
	}

	var members []string
	for _, f := range t.Fields {
		members = append(members, "`"+f.Name+"` "+sqlName(f.Type))
	}
	return "ROW<" + strings.Join(members, ", ") + ">"
}
