package check

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/fixedwidth"
	"github.com/weirstream/weir/internal/sql/connector"
	"github.com/weirstream/weir/internal/sql/syntax"
	"github.com/weirstream/weir/internal/sql/types"
)

// keyDefinitions returns the columns in the key of a record.
func (t *Table) keyDefinitions() (columns []syntax.ColumnDef) {
	for _, i := range t.key {
		columns = append(columns, t.columns[i])
	}
	return columns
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
	case t.KeyFormat != connector.Raw || t.Destination != nil || len(t.key) != 1:
		return ""
	case t.columns[t.key[0]].Type.Kind == types.Bytes:
		return "bytes"
	}
	return fixedFormat(t.columns[t.key[0]])
}

// roundsInKey reports whether the key has only 32 bits for the column i. Queries compute a FLOAT with
// 64 bits, so different values may get one key.
func (t *Table) roundsInKey(i int) bool {
	isBinary := t.PlainAvroKey || t.KeyEncoding() == fixedwidth.Float32
	return isBinary && fixedFormat(t.columns[i]) == fixedwidth.Float32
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
