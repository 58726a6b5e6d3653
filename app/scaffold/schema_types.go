package scaffold

import (
	"bytes"
	"cmp"
	"encoding/json"
	"slices"
	"strconv"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/envelope"
	"github.com/weirstream/weir/internal/formats/schema/logical"
	"github.com/weirstream/weir/sql/sqlcolumns"
)

// This file turns a schema into the columns of a table. The schema is from the registry, or is the
// one that Kafka Connect puts into each JSON value.

// anyDecimal is the type for a decimal whose schema does not limit its digits.
var anyDecimal = types.DecimalOf(types.MaxPrecision, 18)

// newColumn returns a column with a note on the digits that its type can lose. A nested type
// becomes STRING if a script cannot show the name of one of its members.
func newColumn(name string, t types.Type) column {
	c := column{Member: types.Member{Name: name, Type: t}}
	switch {
	case !hasColumnNames(t):
		c.Type = types.Of(types.String)
	case t == anyDecimal:
		c.note, c.losesDigits = roundsPlaces, true
	case t.Kind == types.Time, t.Kind == types.Millis:
		c.note, c.losesDigits = "cut to milliseconds", true
	}
	return c
}

const roundsPlaces = "further places are rounded"

// hasColumnNames reports whether a script can show the names of all members of t.
func hasColumnNames(t types.Type) bool {
	return !slices.ContainsFunc(t.Members(), func(m types.Member) bool {
		return t.Kind == types.Struct && !isColumnName(m.Name) || !hasColumnNames(m.Type)
	})
}

// schemaColumns returns the columns of a record schema. Most get their type from sqlcolumns.ToDeclare.
// The exceptions below get a more exact type, which SQL never infers, but which a script can declare.
func schemaColumns(format string, record *schema.Type) (columns []column) {
	for i, def := range sqlcolumns.ToDeclare(format, record) {
		switch t := record.Fields[i].Type; {
		case t.Zoned:
			def.Type = types.TimestampOf(types.TimestampLTZ, 6)
		case t.Kind == schema.Bytes:
			def.Type = types.Of(types.Bytes)
		case t.Kind == schema.Time:
			def.Type = types.Of(types.Time)
		case t.Kind == schema.Decimal && t.Precision == 0:
			def.Type = anyDecimal
		}
		c := newColumn(def.Name.Text, def.Type)
		if c.Type.Holds(types.Variant) {
			c.withoutVariant = new(newColumn(c.Name, sqlcolumns.Of(record)[i].Type))
		}
		columns = append(columns, c)
	}
	return columns
}

// connectSchema is a schema as Kafka Connect's JsonConverter writes it.
type connectSchema struct {
	Type, Name, Field   string
	Parameters          map[string]json.RawMessage
	Fields              []connectSchema
	Items, Keys, Values *connectSchema
}

// connectColumns returns the columns of the schema inside a value, or nil if it has none. kind is
// the envelope. In a change event, the columns are those of its member "after", the new row.
func connectColumns(value []byte, kind string) (columns []column) {
	var wrapped struct{ Schema connectSchema }
	_ = json.Unmarshal(value, &wrapped) // any other value has no fields

	fields := wrapped.Schema.Fields
	after := slices.IndexFunc(fields, func(f connectSchema) bool { return f.Field == "after" })
	if kind == envelope.Debezium && after >= 0 {
		fields = fields[after].Fields
	}
	for _, f := range fields {
		columns = append(columns, newColumn(f.Field, f.sqlType()))
	}
	return columns
}

var connectKinds = map[string]types.Kind{
	"boolean": types.Boolean, "int8": types.TinyInt, "int16": types.SmallInt, "int32": types.Int, "int64": types.BigInt,
	"float": types.Double, "double": types.Double, "bytes": types.Bytes,
}

// namedTypes has the logical types that logical.ConnectTime does not know.
var namedTypes = map[string]types.Type{
	"io.debezium.time.IsoDate":       types.Of(types.Date),
	"io.debezium.time.IsoTime":       types.Of(types.Time),
	"io.debezium.time.ZonedTime":     types.Of(types.Time),
	"io.debezium.time.IsoTimestamp":  types.TimestampOf(types.Timestamp, 6),
	"io.debezium.time.MicroDuration": types.Of(types.Millis),
	"io.debezium.time.Interval":      types.Of(types.Millis),
	logical.ZonedTimestamp:           types.TimestampOf(types.TimestampLTZ, 6),
	logical.VariableScaleDecimal:     anyDecimal,
}

// sqlType returns the SQL type of a Connect schema. The name of a logical type takes precedence
// over the plain type. An unknown type, and a map whose keys are no strings, become STRING.
func (s *connectSchema) sqlType() types.Type {
	if t, isNamed := namedTypes[s.Name]; isNamed {
		return t
	}

	switch kind, digits := logical.ConnectTime(s.Name); {
	case kind == schema.Date:
		return types.Of(types.Date)
	case kind == schema.Time:
		return types.Of(types.Time)
	case kind == schema.Timestamp:
		return types.TimestampOf(types.Timestamp, digits)
	case s.Name == logical.ConnectDecimal:
		return s.decimalType()
	case s.Items != nil:
		return types.ArrayOf(s.Items.sqlType())
	case s.Keys != nil && s.Keys.Type == "string" && s.Values != nil:
		return types.MapOf(types.Of(types.String), s.Values.sqlType())
	case len(s.Fields) == 0:
		return types.Of(cmp.Or(connectKinds[s.Type], types.String))
	}

	var members []types.Member
	for _, f := range s.Fields {
		members = append(members, types.Member{Name: f.Field, Type: f.sqlType()})
	}
	return types.Nest(types.Struct, members...)
}

// decimalType returns STRING for more digits than a DECIMAL has. A negative scale adds zeros.
func (s *connectSchema) decimalType() types.Type {
	scale := s.parameter("scale", 0)
	precision := max(s.parameter("connect.decimal.precision", types.MaxPrecision)-min(scale, 0), scale, 1)
	if precision > types.MaxPrecision {
		return types.Of(types.String)
	}
	return types.DecimalOf(precision, max(scale, 0))
}

func (s *connectSchema) parameter(name string, otherwise int) int {
	n, err := strconv.Atoi(string(bytes.Trim(s.Parameters[name], `"`)))
	if err != nil {
		return otherwise
	}
	return n
}
