package tabledef

import (
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/function"
	"github.com/weirstream/weir/sql/syntax"
)

// CheckVariants reports each column with a VARIANT that t cannot have: one that is metadata, is in a
// key or names a directory, and one that the format cannot hold. Avro can be read as a VARIANT if
// the schema does not come from the columns.
func (t *Table) CheckVariants(report *syntax.Report) {
	for i, c := range t.Columns {
		if c.Computed != nil || !c.Type.Holds(types.Variant) {
			continue
		}
		switch d := t.Destination; {
		case c.Metadata != "":
			report.Errorf(c.Name.Pos, "a METADATA column cannot be a VARIANT; declare it with the type of the metadata")
		case slices.Contains(t.KeyIndexes, i), d != nil && slices.ContainsFunc(d.Columns, isNamed(c)):
			report.Errorf(c.Name.Pos, "%v", c.Type.CheckComparable())
		case t.Format == connector.CSV, d != nil && d.CSV:
			RefuseVariant(report, c.Name.Pos, c, "CSV")
		case t.IsIceberg():
			RefuseVariant(report, c.Name.Pos, c, "Iceberg")
		case d != nil && d.Parquet:
			RefuseVariant(report, c.Name.Pos, c, "Parquet")
		case t.NeedsSchema():
			RefuseVariant(report, c.Name.Pos, c, "Avro")
		}
	}
}

func isNamed(c syntax.ColumnDef) func(syntax.Name) bool {
	return func(name syntax.Name) bool { return name.Text == c.Name.Text }
}

// RefuseVariant reports that a format has no type for the column c, which holds a VARIANT.
func RefuseVariant(report *syntax.Report, at syntax.Pos, c syntax.ColumnDef, format string) {
	advice := "declare " + c.Name.Text + " as STRING; write it with JSON_STRING, and read it with PARSE_JSON"
	if doubles := c.Type.WithDoubles(); !doubles.Holds(types.Variant) {
		advice = "declare or cast " + c.Name.Text + " as " + doubles.String() + ", or use DECIMAL for exact numbers"
	}
	report.Unsupported(at, "a VARIANT in "+format, advice)
}

// ReadField returns the expression that reads the column c from the value of a record. Debezium writes
// a JSON document as a string, which a VARIANT parses. An input file has plain JSON.
func (t *Table) ReadField(c syntax.ColumnDef) *expr.Expr {
	field := expr.New(expr.Field, c.Name.Text, c.Type)
	if t.FromDebezium() && t.File == "" && c.Type.Holds(types.Variant) {
		return expr.New(expr.Call, function.FromJSONB, c.Type, field)
	}
	return field
}
