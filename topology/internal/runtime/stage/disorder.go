package stage

import (
	"bytes"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/verb"
)

// disorderTable has, for each key group, the greatest disorder that the source of a table has had, in
// milliseconds as record.AppendTime writes them. Buffered changes may have been read under that one.
const disorderTable = "disorder"

func greater(a, b []byte) []byte {
	if bytes.Compare(a, b) < 0 {
		return b
	}
	return a
}

// greatestDisorder stores the current disorder where it is greater than the stored one, and returns
// the greatest. It stores nothing without event time.
func greatestDisorder(ctx *verb.Context, current int64) (int64, error) {
	table, err := ctx.Table(disorderTable)
	if err != nil {
		return 0, err
	}
	greatest, encoded := current, record.AppendTime(nil, current)
	for group := range record.KeyGroup(ctx.Groups) {
		if !ctx.Owns(group) {
			continue
		}
		stored, found, err := table.Get(group, nil)
		switch {
		case err != nil:
		case found && len(stored) != len(encoded):
			err = errCorrupt
		case found && record.ReadTime(stored) >= current:
			greatest = max(greatest, record.ReadTime(stored))
		case ctx.Timed:
			err = table.Put(group, nil, encoded)
		}
		if err != nil {
			return 0, err
		}
	}
	return greatest, nil
}
