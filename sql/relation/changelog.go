package relation

import "github.com/weirstream/weir/sql/expr"

// Change is a kind of change in a changelog.
type Change string

// The kinds of changes, by their names in op_mapping.
const (
	Insert       Change = "INSERT"
	UpdateBefore Change = "UPDATE_BEFORE"
	UpdateAfter  Change = "UPDATE_AFTER"
	Delete       Change = "DELETE"
)

// Changes returns all kinds.
func Changes() []Change { return []Change{Insert, UpdateBefore, UpdateAfter, Delete} }

// ToChangelog is TO_CHANGELOG over a table. Its records have the fields of the input, and Field.
type ToChangelog struct {
	// Field gets the code of a change. Codes lacks the kinds of changes that have no records.
	Field string
	Codes map[Change]string
	// ShowsTime is true if a column has the event time of each change.
	ShowsTime bool
}

// FromChangelog is FROM_CHANGELOG.
type FromChangelog struct {
	// Op reads the code of a record. Adds and Removes are sorted.
	Op            *expr.Expr
	Adds, Removes []string
	// Key is a ROW of the columns after PARTITION BY, and the records keep the fields of the input. It
	// is nil if the rows only append.
	Key *expr.Expr
	// Count is set without PARTITION BY. Key then has all columns, and the records have only this field,
	// which counts the copies of a row.
	Count string
}

// ReadsChangelog reports whether r is FROM_CHANGELOG.
func (r *Relation) ReadsChangelog() bool { return r.Call != nil && r.Call.FromChangelog != nil }
