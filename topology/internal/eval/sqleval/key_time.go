package sqleval

import (
	"strconv"

	"github.com/weirstream/weir/topology/row"
)

// numberInKey returns the number that a key spells, and any other key as it is. The key of one
// column is text, also if the column holds a time as a number.
func numberInKey(key row.Value) (row.Value, error) {
	if key.Kind() == row.IsString {
		if n, err := strconv.ParseInt(string(key.Text()), 10, 64); err == nil {
			return row.OfInt(n), nil
		}
	}
	return key, nil
}
