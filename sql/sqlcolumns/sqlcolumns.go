// Package sqlcolumns gives a SQL table the columns of a schema.
package sqlcolumns

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/envref"
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/serde"
	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/syntax"
	"github.com/weirstream/weir/sql/tabledef"
)

// Options returns where the schema of a table's values is. A relative path starts at dir.
func Options(topic string, t *tabledef.Table, dir string) serde.Options {
	o := optionsIn("schema", topic, &t.Table, dir)
	return withFormat(o, t.Format, t.Fields)
}

// KeyOptions returns where the schema of a table's keys is.
func KeyOptions(topic string, t *tabledef.Table, dir string) serde.Options {
	o := optionsIn("key_schema", topic, &t.Table, dir)
	o.Key = true
	return withFormat(o, t.KeyFormat, t.KeyColumns())
}

// withFormat returns o for a format of package connector, with the columns if that format needs them.
func withFormat(o serde.Options, format string, columns []syntax.ColumnDef) serde.Options {
	o.Format = cmp.Or(connector.SchemaFormat(format), serde.Avro)
	columns = connector.ReadAs(format, columns)
	if len(columns) == 0 {
		return o
	}

	var members []types.Member
	for _, c := range columns {
		members = append(members, types.Member{Name: c.Name.Text, Type: c.Type})
	}
	o.View.Columns = Row(o.Format, members)
	return o
}

// optionsIn reads the table's settings below section, which is schema or key_schema, and expands the
// environment variables in them.
func optionsIn(section, topic string, t *connector.Table, dir string) serde.Options {
	key := func(name string) string {
		value, _ := envref.Expand(t.SourceKey(section + "." + name)) // loading the job reports an unset variable
		return value
	}
	o := serde.Options{
		Topic: topic, Subject: key("subject"), Strategy: key("strategy"),
		Version: key("version"), File: key("file"), Text: key("text"), Framing: key("framing"),
		View: schema.View{Absent: Absent(key("read_defaults"))},
	}
	if name := key("record"); name != "" {
		o.Records = []string{name}
	}
	if o.File != "" && !filepath.IsAbs(o.File) {
		o.File = filepath.Join(dir, o.File)
	}
	return o
}

// OfFile returns the columns of o.File or o.Text, without a registry.
func OfFile(ctx context.Context, o serde.Options) ([]syntax.ColumnDef, error) {
	local := serde.Options{Format: o.Format, File: o.File, Text: o.Text, Records: o.Records}
	reader, err := serde.NewCatalog(nil, nil).Reader(ctx, local)
	if err != nil && o.File == "" {
		return nil, fmt.Errorf("the schema of the table is invalid: %w", err)
	}
	if err != nil {
		return nil, fmt.Errorf("'weir.schema.file': %w", err)
	}
	return OfFormat(o.Format, reader.Type()), nil
}

// OfFormat returns the columns that a table takes from a record of a schema in the given format. For
// Protobuf and JSON Schema, bytes are BYTES, and a value without a fixed type is a VARIANT. For Avro it
// equals Of.
func OfFormat(format string, t *schema.Type) []syntax.ColumnDef {
	return inference{exact: format == serde.Protobuf || format == serde.JSONSchema}.columns(t)
}

// ToDeclare returns the columns for a new script to list. They equal OfFormat, except that an Avro union
// has a BOOLEAN for each record if its fields do not tell them apart. A table that lists no columns lacks
// those, because they would change the output and the stored rows of existing scripts.
func ToDeclare(format string, t *schema.Type) []syntax.ColumnDef {
	if format != serde.Avro {
		return OfFormat(format, t)
	}
	return inference{marks: true}.columns(t)
}

// Of returns a column for each field of a record. The state of jobs depends on the column types, so
// they must stay the same from one release to the next. The only exception is the precision of
// timestamps, which syntax.Digits governs.
func Of(t *schema.Type) []syntax.ColumnDef { return inference{}.columns(t) }

// inference gives the types of a schema their SQL types.
type inference struct {
	// exact makes BYTES and VARIANT counterparts too, and marks adds the members for schema.Type.Marks.
	exact, marks bool
}

func (n inference) columns(t *schema.Type) (columns []syntax.ColumnDef) {
	for _, f := range t.Fields {
		columns = append(columns, syntax.ColumnDef{Name: syntax.Name{Text: f.Name}, Type: n.typeOf(f.Type)})
	}
	return columns
}

var kinds = map[schema.Kind]types.Kind{
	schema.Bool: types.Boolean, schema.Int: types.BigInt, schema.Float: types.Double,
	schema.Timestamp: types.TimestampLTZ, schema.LocalTimestamp: types.Timestamp, schema.Date: types.Date,
}

// typeOf returns the SQL type for a schema type. A timestamp has at least three digits after the
// seconds. A type without a SQL counterpart here becomes STRING, which loses nothing of its JSON
// form. That includes a decimal whose precision is unknown or too large, and a record without
// fields.
func (n inference) typeOf(t *schema.Type) types.Type {
	switch members := n.members(t); {
	case members != nil:
		return types.Nest(types.Struct, members...)
	case n.exact && t.Kind == schema.Bytes:
		return types.Of(types.Bytes)
	case n.exact && (t.Kind == schema.Any || t.Kind == schema.Record):
		return types.Type{Kind: types.Variant, Numeric: t.Numeric}
	case t.Kind == schema.Decimal && t.Precision > 0 && t.Precision <= types.MaxPrecision:
		return types.DecimalOf(t.Precision, t.Scale)
	case t.Kind == schema.Timestamp, t.Kind == schema.LocalTimestamp:
		return types.TimestampOf(kinds[t.Kind], max(t.Scale, 3))
	case t.Kind == schema.List:
		return types.ArrayOf(n.typeOf(t.Element))
	case t.Kind == schema.Map:
		return types.Nest(types.Map, types.Member{Type: n.typeOf(t.Element)})
	}
	return types.Of(cmp.Or(kinds[t.Kind], types.String))
}

// members returns the members of the ROW for a record, or nil.
func (n inference) members(t *schema.Type) (members []types.Member) {
	for _, name := range slices.Sorted(slices.Values(t.Marks)) {
		if n.marks && t.Field(name) == nil {
			members = append(members, types.Member{Name: name, Type: types.Of(types.Boolean)})
		}
	}
	for _, f := range t.Fields {
		members = append(members, types.Member{Name: f.Name, Type: n.typeOf(f.Type)})
	}
	return members
}
