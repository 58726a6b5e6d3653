package scaffold

import (
	"bytes"
	"encoding/json"
	"slices"
	"strconv"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/envelope"
	"github.com/weirstream/weir/internal/formats/schema/logical"
	"github.com/weirstream/weir/internal/formats/schema/sqlcolumns"
	"github.com/weirstream/weir/internal/sql/types"
)

// schemaColumns returns the columns of a record. They have the types that a table without a list of
// columns gets, except for those that only such a list can ask for.
func schemaColumns(record *schema.Type) (columns []column) {
	for i, def := range sqlcolumns.Of(record) {
		c := column{Member: types.Member{Name: def.Name.Text, Type: def.Type}}
		switch t := record.Fields[i].Type; {
		case !hasColumnNames(c.Type):
			c.Type = types.Of(types.String)
		case t.Zoned:
			c.Type = types.TimestampOf(types.TimestampLTZ, 6)
		case t.Kind == schema.Bytes:
			c.Type = types.Of(types.Bytes)
		case t.Kind == schema.Time && t.Scale <= 3:
			c.Type = types.Of(types.Time)
		case t.Kind == schema.Time:
			c.note = "a time of day; TIME(3) would cut it to milliseconds"
		case t.Kind == schema.Decimal && c.Type.Kind == types.String:
			c.note = "a decimal of any size; to compute with it, declare DECIMAL(p,s)"
		}
		columns = append(columns, c)
	}
	return columns
}

// hasColumnNames reports whether a script can show the names of all members of t.
func hasColumnNames(t types.Type) bool {
	return !slices.ContainsFunc(t.Members(), func(m types.Member) bool {
		return t.Kind == types.Struct && !isColumnName(m.Name) || !hasColumnNames(m.Type)
	})
}

// connectSchema is a schema as Kafka Connect's JsonConverter writes it.
type connectSchema struct {
	Type, Name, Field   string
	Parameters          map[string]json.RawMessage
	Fields              []*connectSchema
	Items, Keys, Values *connectSchema
}

// connectColumns returns the columns of the schema inside a value, or nil if it has none.
func connectColumns(value []byte, kind string) []column {
	var wrapped struct{ Schema *connectSchema }
	if json.Unmarshal(value, &wrapped) != nil {
		return nil
	}

	row := wrapped.Schema.typeOf()
	if kind == envelope.Debezium {
		row = row.Field("after")
	}
	if row == nil {
		return nil
	}
	return schemaColumns(row)
}

var connectKinds = map[string]schema.Kind{
	"boolean": schema.Bool, "int8": schema.Int, "int16": schema.Int, "int32": schema.Int, "int64": schema.Int,
	"float": schema.Float, "double": schema.Float, "string": schema.String, "bytes": schema.Bytes,
	"struct": schema.Record,
}

// typeOf returns the type that the values of s have once they are unwrapped. s may be nil.
func (s *connectSchema) typeOf() *schema.Type {
	if s == nil {
		return &schema.Type{}
	}

	switch kind, scale := logical.ConnectTime(s.Name); {
	case kind == schema.Timestamp: // the column of the database has no time zone
		return &schema.Type{Kind: schema.LocalTimestamp, Scale: scale}
	case kind != schema.Any:
		return &schema.Type{Kind: kind, Scale: scale}
	case s.Name == logical.ConnectDecimal:
		scale = s.parameter("scale", 0)
		precision := s.parameter("connect.decimal.precision", types.MaxPrecision) - min(scale, 0)
		return &schema.Type{Kind: schema.Decimal, Precision: max(precision, scale), Scale: max(scale, 0)}
	case s.Name == logical.VariableScaleDecimal:
		return &schema.Type{Kind: schema.Decimal}
	case s.Type == "array":
		return &schema.Type{Kind: schema.List, Element: s.Items.typeOf()}
	case s.Type == "map" && s.Keys.typeOf().Kind == schema.String:
		return &schema.Type{Kind: schema.Map, Element: s.Values.typeOf()}
	}

	t := &schema.Type{Kind: connectKinds[s.Type], Zoned: s.Name == logical.ZonedTimestamp}
	for _, f := range s.Fields {
		if f != nil {
			t.Fields = append(t.Fields, schema.Field{Name: f.Field, Type: f.typeOf()})
		}
	}
	return t
}

func (s *connectSchema) parameter(name string, otherwise int) int {
	n, err := strconv.Atoi(string(bytes.Trim(s.Parameters[name], `"`)))
	if err != nil {
		return otherwise
	}
	return n
}
