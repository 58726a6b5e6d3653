package scriptnames

import "github.com/weirstream/weir/internal/facts/types"

// Table is a table with a PRIMARY KEY that a script writes. Its sinks know only how the values are
// stored, and the readers of its rows need the declaration.
type Table struct {
	Name string
	// Alias is the name of a view that the script inserts whole into the table. Readers may use it
	// in place of Name. It is empty if there is no such view.
	Alias string
	// Columns has the physical columns, including the columns of the key.
	Columns []types.Member
	Key     []KeyColumn
	// BareKey is true if the key of a record is the value of its only column.
	BareKey bool
	// RawColumn is the column that a value of the format raw holds, and RawEncoding its format in
	// package fixedwidth. Each may be empty.
	RawColumn, RawEncoding string
}

// TableOf returns the table that a sink writes, or nil. n may be nil.
func (n *Names) TableOf(sink string) *Table {
	if n == nil {
		return nil
	}
	return n.Tables[sink]
}
