package sqleval

import (
	"fmt"

	"github.com/weirstream/weir/topology/row"
)

// refuseNull is the internal function REFUSE_NULL(isNull, column), which the SQL compiler adds as a
// condition for each NOT NULL column of a sink. It fails the record if v[0] is true, and otherwise
// gives true. v[1] is the name of the column for the message.
func refuseNull(v []row.Value) (row.Value, error) {
	if v[0].Bool() {
		return null, fmt.Errorf("the column %s is NOT NULL, and gets null; "+
			"use COALESCE, or SET 'table.exec.sink.not-null-enforcer' = 'DROP'", v[1].Text())
	}
	return row.OfBool(true), nil
}
