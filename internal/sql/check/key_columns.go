package check

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/intkey"
	"github.com/weirstream/weir/internal/sql/connector"
	"github.com/weirstream/weir/internal/sql/syntax"
	"github.com/weirstream/weir/internal/sql/types"
)

// rawKeys has the key_format of each type besides STRING that a raw key may have.
var rawKeys = map[types.Kind]string{
	types.TinyInt: intkey.Int8, types.SmallInt: intkey.Int16, types.Int: intkey.Int32, types.BigInt: intkey.Int64,
	types.Bytes: "bytes",
}

// KeyColumns returns the columns in the key of a record, with the names that they have there.
func (t *Table) KeyColumns() (columns []syntax.ColumnDef) {
	for _, i := range t.key {
		column := t.columns[i]
		column.Name.Text = t.nameInKey(i)
		columns = append(columns, column)
	}
	return columns
}

func (t *Table) nameInKey(i int) string {
	return strings.TrimPrefix(t.columns[i].Name.Text, t.KeyPrefix)
}

// KeyEncoding returns key_format of the table's source and sinks. It is empty for text and for JSON.
// A source decodes such keys to Table.KeyType, so a query reads them as it reads JSON keys.
func (t *Table) KeyEncoding() string {
	switch {
	case t.KeyFormat == connector.Avro:
		return "avro"
	case t.KeyFormat == connector.CSV:
		return "csv"
	case t.KeyFormat == connector.Raw && t.Destination == nil && len(t.key) == 1:
		return rawKeys[t.columns[t.key[0]].Type.Kind]
	}
	return ""
}

// hasTextKey reports whether the key of a record that is read is the text of one column.
func (t *Table) hasTextKey() bool {
	return t.KeyFormat == connector.Raw && t.KeyEncoding() == "" && t.Destination == nil
}

// keyType sorts the members by name, so that their order in PRIMARY KEY may change. CSV has no names,
// and needs that order.
func (t *Table) keyType() string {
	var members []types.Member
	for _, column := range t.KeyColumns() {
		members = append(members, types.Member{Name: column.Name.Text, Type: column.Type})
	}

	if t.KeyFormat != connector.CSV {
		slices.SortFunc(members, func(a, b types.Member) int { return strings.Compare(a.Name, b.Name) })
	}
	return types.Nest(types.Struct, members...).String()
}

// checkKeyFormat reports the columns that the key of a topic cannot hold.
func (t *Table) checkKeyFormat(report *syntax.Report) {
	if t.hasTextKey() && (len(t.key) != 1 || t.columns[t.key[0]].Type.Kind != types.String) {
		report.Errorf(t.Pos, "a raw key is one column of type STRING or BYTES, or one integer; "+
			"use 'key.format' = 'json' for others")
	}
	if t.Format == connector.Debezium && t.KeyEncoding()+t.KeyPrefix != "" {
		report.Errorf(t.Pos, "debezium-json has its own keys; use 'connector' = 'kafka' without the options for keys")
	}

	for _, i := range t.key {
		switch name := t.columns[i].Name; {
		case !strings.HasPrefix(name.Text, t.KeyPrefix) || name.Text == t.KeyPrefix:
			report.Errorf(name.Pos, "%s is in the key, so put 'key.fields-prefix' before its name", name.Text)
		case t.KeyFormat == connector.CSV && t.columns[i].Type.IsNested():
			report.Unsupported(name.Pos, "ARRAY, MAP or ROW in a CSV key", "use 'key.format' = 'json'")
		}
	}
}
