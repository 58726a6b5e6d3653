package lower

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/tabledef"
)

// This file spells SQL types as a pipeline file does, for the columns of Parquet files and of
// derived Avro schemas.

// declareParquetColumns passes on the types of a table, including the nested ones.
func declareParquetColumns(files section, t *tabledef.Table) {
	for _, c := range t.Fields {
		files.sub("fields").at(c.Name.Pos).setDefault(c.Name.Text, fieldType(c.Type, "local_timestamp"))
	}
}

// fieldType returns t as a type of files.fields or schema.fields. The parameter timestamp is the
// name to write for a TIMESTAMP without a zone.
func fieldType(t types.Type, timestamp string) string {
	switch t.Kind {
	case types.Decimal:
		return fmt.Sprintf("decimal(%d,%d)", t.Precision, t.Scale)
	case types.Timestamp:
		return withDigits(timestamp, t)
	case types.TimestampLTZ:
		return withDigits("timestamp", t)
	case types.Array:
		return "list(" + fieldType(t.Element(), timestamp) + ")"
	case types.Map:
		return "map(" + fieldType(t.Element(), timestamp) + ")"
	case types.Struct:
		var members []string
		for _, m := range t.Members() {
			members = append(members, fmt.Sprintf("%q %s", m.Name, fieldType(m.Type, timestamp)))
		}
		return "record(" + strings.Join(members, ", ") + ")"
	default:
		return cmp.Or(columnTypes[t.Kind], "any")
	}
}

// withDigits adds the digits of a second to the name of a timestamp type, as in timestamp(6), if t
// keeps more than milliseconds.
func withDigits(name string, t types.Type) string {
	if !t.Fine {
		return name
	}
	return fmt.Sprintf("%s(%d)", name, t.UnitDigits())
}
