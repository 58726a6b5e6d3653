package tabledef

import (
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/syntax"
)

// Table is a checked CREATE TABLE.
type Table struct {
	connector.Table
	Name string
	Pos  syntax.Pos
	// File names the input of a table that is read like a file, and is otherwise empty. It is the
	// table's entry in Catalog.Files, or the name of a topic that is read in that way. For a table
	// with generated rows (Generator) or with InMemory, it is the name of the table.
	File string
	// InMemory is true if the table has only the rows that the script inserts; see Catalog.InMemory.
	InMemory bool
	// Origin is the position of CREATE TABLE, also after ALTER TABLE.
	Origin syntax.Pos
	// Inferred is true if the columns come from Catalog.Columns.
	Inferred bool
	// Fields are the columns in the value of a record.
	Fields []syntax.ColumnDef
	// Time computes the event time, and is nil without a watermark. Disorder is in milliseconds.
	Time     *expr.Expr
	Disorder int64
	// LineKey computes the primary key of a line in a file, and is otherwise nil.
	LineKey *expr.Expr
	// KeyType is the ROW type to which the source converts the keys, or empty.
	KeyType string
	// StoredMetadata lists the attributes of a record that the source copies into its row. When a
	// later record changes the row, the old row is retracted, and must still have the attributes of
	// the record that it came from.
	StoredMetadata []string

	// Definition is the parsed statement. Columns has all columns, including computed and metadata
	// ones.
	Definition *syntax.CreateTable
	Columns    []syntax.ColumnDef
	// KeyIndexes has the indexes of the columns in the key of a record.
	KeyIndexes []int
}

// Deleted is the field that marks a line of a file as the deletion of its row.
const Deleted = "__weir_deleted"

// MetadataField returns the field of a row that holds an entry of Table.StoredMetadata.
func MetadataField(attribute string) string { return "__weir_" + attribute }

// TimeColumn returns the name after WATERMARK FOR, or "".
func (t *Table) TimeColumn() string { return t.Definition.TimeColumn.Text }

// IsFilled reports whether a job copies the rows of the table to a topic in order to read them.
// That applies to the connectors JDBC and Filesystem, which set Destination even if the table is
// only read, unless File supplies the rows.
func (t *Table) IsFilled() bool { return t.Destination != nil && t.File == "" }

// OnLines reports whether the records are the lines of a file, which have no keys. That is also
// assumed for a table without options, whose Format is empty.
func (t *Table) OnLines() bool { return t.File != "" || t.Format == "" }

// Store adds an attribute to t.StoredMetadata, and returns the expression that reads it.
func (t *Table) Store(attribute string, as types.Type) *expr.Expr {
	if !slices.Contains(t.StoredMetadata, attribute) {
		t.StoredMetadata = append(t.StoredMetadata, attribute)
	}
	return expr.New(expr.Field, MetadataField(attribute), as)
}

// IsPhysical reports whether a column is neither computed nor metadata.
func IsPhysical(c syntax.ColumnDef) bool { return c.Computed == nil && c.Metadata == "" }
