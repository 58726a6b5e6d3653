package sqleval

import (
	"strconv"

	"github.com/weirstream/weir/topology/row"
)

// numberInKey prepares the key of a record for being read as a time. A key of one column arrives as
// text, even if the column holds a number such as the epoch milliseconds 1700000000000. numberInKey
// returns such a text as an integer, and any other key unchanged.
func numberInKey(key row.Value) (row.Value, error) {
	if key.Kind() == row.IsString {
		if n, err := strconv.ParseInt(string(key.Text()), 10, 64); err == nil {
			return row.OfInt(n), nil
		}
	}
	return key, nil
}
