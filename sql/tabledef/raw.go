package tabledef

import (
	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/fixedwidth"
	"github.com/weirstream/weir/sql/bind"
	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/syntax"
)

const rawTypes = "STRING, BYTES, BOOLEAN, FLOAT, DOUBLE or an integer type"

var fixedFormats = map[types.Kind]string{
	types.TinyInt: fixedwidth.Int8, types.SmallInt: fixedwidth.Int16, types.Int: fixedwidth.Int32,
	types.BigInt: fixedwidth.Int64, types.Double: fixedwidth.Float64, types.Boolean: fixedwidth.Bool,
}

// fixedFormat returns the format of package fixedwidth in which the format raw stores the column
// def, or "" if def is not a number or a BOOLEAN of fixed width.
func fixedFormat(def syntax.ColumnDef) string {
	// FLOAT and REAL have the kind Double too. Only the declared name shows that they take 32 bits.
	if def.Type.Kind == types.Double && changesEncoding.MatchString(def.Spelling) {
		return fixedwidth.Float32
	}
	return fixedFormats[def.Type.Kind]
}

// RawEncoding returns the format of package fixedwidth that the values of the table have, or "".
func (t *Table) RawEncoding() string {
	if t.Format != connector.Raw || t.OnLines() || len(t.Fields) != 1 {
		return ""
	}
	return fixedFormat(t.Fields[0])
}

// RawType returns the type that expressions see for a record's undecoded value, if the format raw
// stores the column def in it. That is BYTES for a column of fixed width, which ReadRaw decodes.
func RawType(def syntax.ColumnDef) types.Type {
	if fixedFormat(def) != "" {
		return types.Of(types.Bytes)
	}
	return def.Type
}

// ReadRaw returns the expression that reads the column def from a raw value.
func ReadRaw(b *bind.Binder, def syntax.ColumnDef) *expr.Expr {
	value := expr.New(expr.Part, "VALUE", RawType(def))
	if format := fixedFormat(def); format != "" {
		return b.Apply(def.Name.Pos, "FROM_RAW", value, expr.StringLiteral(format))
	}
	return value
}

// WriteRaw returns the raw value of the column def, whose RawType is BYTES.
func WriteRaw(b *bind.Binder, def syntax.ColumnDef, value *expr.Expr) *expr.Expr {
	if format := fixedFormat(def); format != "" {
		value = b.Apply(value.Pos, "TO_RAW", value, expr.StringLiteral(format))
	}
	return b.Apply(value.Pos, "RAW_BYTES", value)
}

// RoundToFloat32 returns value as it is read back from 32 bits.
func RoundToFloat32(b *bind.Binder, at syntax.Pos, value *expr.Expr) *expr.Expr {
	format := expr.StringLiteral(fixedwidth.Float32)
	return b.Apply(at, "FROM_RAW", b.Apply(at, "TO_RAW", value, format), format)
}

// CheckRaw reports the columns that a raw key or a raw value cannot hold.
func (t *Table) CheckRaw(report *syntax.Report) {
	if t.Format == connector.Raw && !t.OnLines() {
		checkRawColumns(report, t.Pos, t.Fields,
			"the format raw takes exactly one column, of "+rawTypes+"; use json for others")
	}
	if t.KeyFormat == connector.Raw {
		checkRawColumns(report, t.Pos, t.keyDefinitions(),
			"a raw key is one column of "+rawTypes+"; use 'key.format' = 'json' for others")
	}
}

// checkRawColumns reports an error unless columns is a single column of one of rawTypes. The
// argument unfit is the text of that error. It also refuses a DOUBLE that was not declared, because
// only the declaration tells whether the value has 32 or 64 bits.
func checkRawColumns(report *syntax.Report, at syntax.Pos, columns []syntax.ColumnDef, unfit string) {
	switch {
	case len(columns) != 1, columns[0].Type.Kind != types.String && RawType(columns[0]).Kind != types.Bytes:
		report.Errorf(at, "%s", unfit)
	case columns[0].Type.Kind == types.Double && isUndeclared(columns[0]):
		report.Errorf(at, "the format raw needs the size of %s; declare that column as FLOAT or DOUBLE", columns[0].Name.Text)
	}
}
