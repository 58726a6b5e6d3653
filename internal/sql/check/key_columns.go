package check

import "github.com/weirstream/weir/internal/sql/syntax"

// KeyColumns returns the columns in the key of a record.
func (t *Table) KeyColumns() (columns []syntax.ColumnDef) {
	for _, i := range t.key {
		columns = append(columns, t.columns[i])
	}
	return columns
}
