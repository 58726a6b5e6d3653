package stage

import (
	"bytes"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/verb"
)

// The disorder of a source is how far its watermark stays behind its event times. A table remembers
// a deleted key for that long, because an older change may still arrive. An edit can lower the
// disorder while such changes are buffered, so the table stores the greatest one that it has had.

// disorderTable has that disorder for each key group, in milliseconds as record.AppendTime writes
// them.
const disorderTable = "disorder"

// greater merges two entries of disorderTable when the number of key groups changes. Encoded times
// sort as bytes.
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
