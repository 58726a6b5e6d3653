package tables

import "github.com/weirstream/weir/record"

// Splicer is a table that can change a part of a value without copying the rest.
type Splicer interface {
	// Splice replaces the bytes [from, to) of an existing value with a copy of insert.
	Splice(group record.KeyGroup, key []byte, from, to int, insert []byte) error
}

// Optional returns table as the optional interface T, or nil. The result bypasses Checked, so T must
// not add keys, and the caller marks its errors as fatal.
func Optional[T any](table any) T {
	if checked, ok := table.(*checkedTable); ok {
		table = checked.Table
	}
	optional, _ := table.(T)
	return optional
}
