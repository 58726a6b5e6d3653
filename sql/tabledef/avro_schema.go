package tabledef

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/syntax"
)

// A record of the format avro does not name its schema. Its writer and its reader, either of which
// may be Flink, derive the schema from the columns, so the binary encoding of each type here is
// that of Flink, and must never change.
var avroScalars = map[types.Kind]string{
	types.Boolean: `"boolean"`, types.TinyInt: `"int"`, types.SmallInt: `"int"`, types.Int: `"int"`,
	types.BigInt: `"long"`, types.Double: `"double"`, types.String: `"string"`, types.Bytes: `"bytes"`,
	types.Millis: `"long"`, types.Months: `"int"`,
	types.Date:         `{"type":"int","logicalType":"date"}`,
	types.Time:         `{"type":"int","logicalType":"time-millis"}`,
	types.Timestamp:    `{"type":"long","logicalType":"local-timestamp-millis"}`,
	types.TimestampLTZ: `{"type":"long","logicalType":"timestamp-millis"}`,
}

// changesEncoding matches the words in a type as it was declared (ColumnDef.Spelling) that change
// the binary encoding, and that types.Type does not keep. FLOAT and REAL have the kind Double, but
// take 32 bits. NOT NULL occurs in a spelling only for a member of a nested type.
var changesEncoding = regexp.MustCompile(`\b(FLOAT|REAL|NOT NULL)\b`)

// isUndeclared reports whether the type of a column comes from a query, a schema or a sample.
func isUndeclared(c syntax.ColumnDef) bool { return c.Spelling == "" }

// DeriveAvroSchemas gives t the schemas that the format avro takes from the columns.
func (t *Table) DeriveAvroSchemas(report *syntax.Report) {
	if t.NeedsSchema() {
		t.SetSchema(t.Pos, "schema", t.avroSchema(report, t.Fields, "", "'avro.schema' or 'weir.schema.file'"))
	}
	if t.PlainAvroKey && !t.NamesKeySchema() {
		text := t.avroSchema(report, t.keyDefinitions(), t.KeyPrefix, "'key.avro.schema' or 'weir.key_schema.file'")
		t.SetSchema(t.Pos, "key_schema", text)
	}
}

// avroSchema returns the schema of an Avro record with a field for each column. A field has the
// name of its column without the given prefix. A column is nullable unless it is NOT NULL or in the
// primary key of an upsert table. options names the table options that give a schema, for the
// advice in an error.
func (t *Table) avroSchema(report *syntax.Report, columns []syntax.ColumnDef, prefix, options string) string {
	nameOne := "give the schema in " + options
	if slices.ContainsFunc(columns, isUndeclared) {
		report.Unsupported(t.Pos, "deriving the format avro without declared columns", "declare them, or "+nameOne)
	}

	var w avroWriter
	var fields []string
	for _, c := range columns {
		text := w.typeOf(c.Type)
		switch {
		case !changesEncoding.MatchString(c.Spelling):
		case c.Type.IsNested():
			report.Unsupported(c.Name.Pos, "deriving the format avro for a nested FLOAT or NOT NULL", nameOne)
		default:
			text = `"float"` // the type is not nested, so the match is FLOAT or REAL
		}

		inPrimaryKey := t.Upsert && slices.Contains(t.KeyNames(), c.Name.Text)
		if !c.NotNull && !inPrimaryKey {
			text = avroNullable(text)
		}
		fields = append(fields, avroField(strings.TrimPrefix(c.Name.Text, prefix), text))
	}
	return w.record(fields)
}

// avroWriter gives each record of a schema its own name.
type avroWriter struct{ records int }

// typeOf returns the Avro type for t as JSON. The members of a nested type are nullable, but the
// result itself is not.
func (w *avroWriter) typeOf(t types.Type) string {
	switch {
	case t.Kind == types.Decimal:
		return fmt.Sprintf(`{"type":"bytes","logicalType":"decimal","precision":%d,"scale":%d}`, t.Precision, t.Scale)
	case t.IsTimestamp() && t.Precision > 6:
		return strings.Replace(avroScalars[t.Kind], "millis", "nanos", 1)
	case t.IsTimestamp() && t.Precision > 3:
		return strings.Replace(avroScalars[t.Kind], "millis", "micros", 1)
	case t.Kind == types.Array:
		return `{"type":"array","items":` + avroNullable(w.typeOf(t.Element())) + `}`
	case t.Kind == types.Map:
		return `{"type":"map","values":` + avroNullable(w.typeOf(t.Element())) + `}`
	case t.Kind == types.Struct:
		var fields []string
		for _, m := range t.Members() {
			fields = append(fields, avroField(m.Name, avroNullable(w.typeOf(m.Type))))
		}
		return w.record(fields)
	}
	return avroScalars[t.Kind]
}

func (w *avroWriter) record(fields []string) string {
	w.records++
	return fmt.Sprintf(`{"type":"record","name":"row%d","fields":[%s]}`, w.records, strings.Join(fields, ","))
}

func avroNullable(text string) string { return `["null",` + text + `]` }

func avroField(name, text string) string { return fmt.Sprintf(`{"name":%q,"type":%s}`, name, text) }

// ForSchemaText converts a TIMESTAMP value to an instant in UTC, if an Avro schema is given as text
// in the script or derived from the columns. It returns any other value unchanged. Flink's schemas
// have timestamp-millis for such a column, which needs an instant, and local-timestamp-millis takes
// that instant too. section is schema or key_schema.
func (t *Table) ForSchemaText(section string, value *expr.Expr) *expr.Expr {
	format := t.Format
	if section == "key_schema" {
		format = t.KeyFormat
	}
	if value.Type.Kind != types.Timestamp || t.SourceKey(section+".text") == "" || connector.BindsColumns(format) {
		return value
	}
	return expr.CastTo(value, value.Type.As(types.TimestampLTZ))
}
