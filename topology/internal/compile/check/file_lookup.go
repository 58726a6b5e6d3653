package check

import (
	"strings"

	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/connect/filetable"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/row"
)

// A join finds the row of a file by the text of its key. If a CSV file has the key columns
// [country, zip], a row has a key such as ["de","10115"]. A stream whose zip is an int asks for
// ["de",10115], and would silently match nothing. This check makes that a validation error.

// checkFileLookup reports a key of the join's left side that can match no row of a file. Keys match
// by their text. In the text of a list a string has quotes, so "1" and 1 differ there. A key of one
// column has no quotes, so its type needs no check.
func (c *compilation) checkFileLookup(path string, left *dag.SideNode, file *filetable.Source) {
	if left.Key == nil || len(file.Key) == 0 {
		return
	}
	// parts has the type of each element if the key is a list such as [country, zip], or else is
	// nil.
	parts, whole := left.Shape.Types.Elements(left.Key.Program.Unguarded().Scalar().Root), left.Key.Program.Type()
	switch {
	case len(file.Key) == 1:
		// In a JSON file, the one key column may itself hold a list.
		if parts != nil && file.CSV != nil {
			c.fault(path, "is a list, but %s has only the key column %s; give both keys the same parts", file.Name, file.Key[0])
		}
	case len(parts) == len(file.Key):
		for i, column := range file.Key {
			// row.Any is an unknown type, which passes. Otherwise both or neither must be strings.
			got, want := scalar.Storage(parts[i]), columnType(file, column)
			if got != row.Any && want != row.Any && (got == row.String) != (want == row.String) {
				c.fault(path, "part %d is of type %s, but the column %s of %s is of type %s, so no row would match; "+
					"declare %[3]s: %[2]s in sources.%[4]s.fields", i+1, got, column, file.Name, want)
			}
		}
	// The list has the wrong length, or the key is a value such as a number. A string may hold the
	// text of a list, and so passes.
	case parts != nil, whole != row.Any && whole != row.String:
		c.fault(path, "matches no row of %s, expected a list with a part for each of %s",
			file.Name, strings.Join(file.Key, ", "))
	}
}

// columnType returns the type of the values in a column of a file. An undeclared column is a string
// in CSV, and may have any type in JSON.
func columnType(file *filetable.Source, column string) row.Type {
	if t := scalar.Storage(file.TypeOf(column)); t != row.Any || file.CSV == nil {
		return t
	}
	return row.String
}
