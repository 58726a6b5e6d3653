package lower

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/weirstream/weir/internal/sql/check"
	"github.com/weirstream/weir/internal/sql/types"
)

// declareParquetColumns passes on the types of a table, including the nested ones.
func declareParquetColumns(files section, t *check.Table) {
	for _, c := range t.Fields {
		files.sub("fields").at(c.Name.Pos).setDefault(c.Name.Text, parquetColumnType(c.Type))
	}
}

// parquetColumnType returns t as a type of files.fields.
func parquetColumnType(t types.Type) string {
	switch t.Kind {
	case types.Decimal:
		return fmt.Sprintf("decimal(%d,%d)", t.Precision, t.Scale)
	case types.Array:
		return "list(" + parquetColumnType(t.Element()) + ")"
	case types.Map:
		return "map(" + parquetColumnType(t.Element()) + ")"
	case types.Struct:
		var members []string
		for _, m := range t.Members() {
			members = append(members, fmt.Sprintf("%q %s", m.Name, parquetColumnType(m.Type)))
		}
		return "record(" + strings.Join(members, ", ") + ")"
	default:
		return cmp.Or(columnTypes[t.Kind], "any")
	}
}
