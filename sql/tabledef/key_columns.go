package tabledef

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/fixedwidth"
	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/syntax"
)

// keyDefinitions returns the columns in the key of a record.
func (t *Table) keyDefinitions() (columns []syntax.ColumnDef) {
	for _, i := range t.KeyIndexes {
		columns = append(columns, t.Columns[i])
	}
	return columns
}

// KeyColumns returns the columns in the key of a record, with the names that they have there.
func (t *Table) KeyColumns() (columns []syntax.ColumnDef) {
	for _, i := range t.KeyIndexes {
		column := t.Columns[i]
		column.Name.Text = t.NameInKey(i)
		columns = append(columns, column)
	}
	return columns
}

// NameInKey returns the name that column i has in the key of a record.
func (t *Table) NameInKey(i int) string {
	return strings.TrimPrefix(t.Columns[i].Name.Text, t.KeyPrefix)
}

// KeyEncoding returns key_format of the table's source and sinks: one with schemas, csv, bytes
// or a format of package fixedwidth. A source decodes such keys to Table.KeyType, so a query reads them as it
// reads JSON keys. The result is empty for text and for JSON, and for the raw key of a table in a
// database or in files, which has no Kafka keys to decode.
func (t *Table) KeyEncoding() string {
	switch {
	case connector.SchemaFormat(t.KeyFormat) != "":
		return connector.SchemaFormat(t.KeyFormat)
	case t.KeyFormat == connector.CSV:
		return "csv"
	case t.KeyFormat != connector.Raw || t.Destination != nil || len(t.KeyIndexes) != 1:
		return ""
	case t.Columns[t.KeyIndexes[0]].Type.Kind == types.Bytes:
		return "bytes"
	}
	return fixedFormat(t.Columns[t.KeyIndexes[0]])
}

// RoundsInKey reports whether the key has only 32 bits for the column i. Queries compute a FLOAT with
// 64 bits, so different values may get one key.
func (t *Table) RoundsInKey(i int) bool {
	isBinary := t.PlainAvroKey || t.KeyFormat == connector.Protobuf && t.NamesKeySchema() ||
		t.KeyEncoding() == fixedwidth.Float32
	return isBinary && fixedFormat(t.Columns[i]) == fixedwidth.Float32
}

// HasTextKey reports whether the Kafka key of an input record is the plain text of one column.
func (t *Table) HasTextKey() bool {
	return t.KeyFormat == connector.Raw && t.KeyEncoding() == "" && t.Destination == nil
}

// TypeOfKey returns the text of the ROW type of the key. It sorts the members by name, so that
// their order in PRIMARY KEY may change. A CSV key has no names, and so keeps the declared order.
func (t *Table) TypeOfKey() string {
	var members []types.Member
	for _, column := range t.KeyColumns() {
		members = append(members, types.Member{Name: column.Name.Text, Type: column.Type})
	}

	if t.KeyFormat != connector.CSV {
		slices.SortFunc(members, func(a, b types.Member) int { return strings.Compare(a.Name, b.Name) })
	}
	return types.Nest(types.Struct, members...).String()
}

// CheckKeyFormat reports the columns that the key of a topic cannot hold.
func (t *Table) CheckKeyFormat(report *syntax.Report) {
	// The format debezium-json defines its keys itself, so it allows neither a key encoding nor a
	// prefix.
	if t.Format == connector.Debezium && t.KeyEncoding()+t.KeyPrefix != "" {
		report.Errorf(t.Pos, "debezium-json has its own keys; use 'connector' = 'kafka' without the options for keys")
	}

	for _, i := range t.KeyIndexes {
		switch name := t.Columns[i].Name; {
		case !strings.HasPrefix(name.Text, t.KeyPrefix) || name.Text == t.KeyPrefix:
			report.Errorf(name.Pos, "%s is in the key, so put 'key.fields-prefix' before its name", name.Text)
		case t.KeyFormat == connector.CSV && t.Columns[i].Type.IsNested():
			report.Unsupported(name.Pos, "ARRAY, MAP or ROW in a CSV key", "use 'key.format' = 'json'")
		}
	}
}

// KeyNames returns the names of the columns in the key of a record.
func (t *Table) KeyNames() (names []string) {
	for _, i := range t.KeyIndexes {
		names = append(names, t.Columns[i].Name.Text)
	}
	return names
}

// KeyPart returns the expression that reads column i from the key of a Kafka record.
func (t *Table) KeyPart(i int) *expr.Expr {
	// A text key is the value of the column itself. So is a Debezium key with one column, because
	// the source's decoder turns an object such as {"id": 7} into 7. Other keys have named members.
	if t.HasTextKey() || t.Format == connector.Debezium && len(t.KeyIndexes) == 1 {
		return expr.New(expr.Part, "KEY", t.Columns[i].Type)
	}
	return expr.New(expr.Part, "KEY", t.Columns[i].Type, expr.StringLiteral(t.NameInKey(i)))
}

// OnlyInKey reports whether column i is in the key of a record, and not in its value.
func (t *Table) OnlyInKey(i int) bool { return t.ExceptKey && slices.Contains(t.KeyIndexes, i) }
