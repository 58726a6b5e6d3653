package sqleval

import (
	"fmt"

	"github.com/weirstream/weir/topology/row"
)

func refuseNull(v []row.Value) (row.Value, error) {
	if v[0].Bool() {
		return null, fmt.Errorf("the column %s is NOT NULL, and gets null; "+
			"use COALESCE, or SET 'table.exec.sink.not-null-enforcer' = 'DROP'", v[1].Text())
	}
	return row.OfBool(true), nil
}
