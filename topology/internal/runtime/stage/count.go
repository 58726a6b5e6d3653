package stage

import "github.com/weirstream/weir/topology/verb"

// IsRow reports whether an entry of the stage Rows holds a row. A deleted key can have an entry too.
func IsRow(e verb.Entry) bool {
	if e.Table != rowsTable {
		return false
	}
	stored, err := readRow(e.Value)
	return err == nil && stored.row != nil
}
