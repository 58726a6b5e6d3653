package connector

import (
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/syntax"
)

// The formats whose records name their schema in a registry, with the names of Confluent's Flink.
const (
	Protobuf   = "proto-registry"
	JSONSchema = "json-registry"
)

// plainProtobuf is Flink's Protobuf, without the ID of a registered schema. Its Table.Format is
// Protobuf too.
const plainProtobuf = "protobuf"

// protobufConfluent is another name of Protobuf, in the style of avro-confluent.
const protobufConfluent = "protobuf-confluent"

// SchemaFormat returns the name that a Table.Format or a Table.KeyFormat with schemas has in a
// pipeline file. It returns "" for the other formats.
func SchemaFormat(format string) string {
	switch format {
	case Avro:
		return "avro"
	case Protobuf:
		return "protobuf"
	case JSONSchema:
		return "json_schema"
	}
	return ""
}

// BindsColumns reports whether the sources and sinks of a format get the table's columns, to check
// them against the schema.
func BindsColumns(format string) bool { return format == Protobuf || format == JSONSchema }

// ReadAs returns the columns that a source binds to its schema. For Avro, those are the ones that hold a
// ROW, whose members may be named after the branches of a union.
func ReadAs(format string, columns []syntax.ColumnDef) []syntax.ColumnDef {
	if BindsColumns(format) {
		return columns
	}
	return slices.DeleteFunc(slices.Clone(columns), func(c syntax.ColumnDef) bool {
		return format != Avro || !c.Type.Holds(types.Struct)
	})
}

// boundFormat takes the options that only Protobuf and JSON Schema have. written is the format as
// the table names it, and section is schema or key_schema. The result is the Table.Format.
func (t *Table) boundFormat(o *options, written, prefix, section string) string {
	framing := "prefix"
	if written == plainProtobuf {
		framing = "none"
	}
	if !o.has("weir." + section + ".framing") {
		t.setOnBoth(Setting{o.at, []string{section, "framing"}, framing})
	}
	if written == JSONSchema {
		return JSONSchema
	}

	if name, ok := o.take(prefix + "message-class-name"); ok {
		t.setOnBoth(setting(name, section+".record"))
	}
	defaults := o.choose(prefix+"read-default-values", "true", "false")
	if defaults == "" && written == plainProtobuf {
		defaults = "false"
	}
	if defaults != "" {
		t.Source = append(t.Source, Setting{o.at, []string{section, "read_defaults"}, defaults})
	}
	if literal, ok := o.take(prefix + "write-null-string-literal"); ok {
		o.report.Unsupported(literal.Pos, "'"+literal.Key+"'",
			"remove it, and replace the nulls of an ARRAY or a MAP with COALESCE")
	}
	return Protobuf
}

// CheckProtobufSchemas reports a Protobuf format without a schema, if its records do not name one.
func (t *Table) CheckProtobufSchemas(at syntax.Pos, report *syntax.Report) {
	lacks := func(format, section string) bool {
		framing := t.SourceKey(section + ".framing")
		return format == Protobuf && (framing == "none" || framing == "delimited") && !t.namesSchemaIn(section)
	}
	const message = "the format protobuf needs the definition of its message, because Weir loads no Java classes; " +
		"name a .proto file in 'weir.%s.file', or put its text into '%sprotobuf.schema'"
	if lacks(t.Format, "schema") {
		report.Errorf(at, message, "schema", "")
	}
	if lacks(t.KeyFormat, "key_schema") {
		report.Errorf(at, message, "key_schema", "key.")
	}
}
