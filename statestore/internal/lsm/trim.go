package lsm

import (
	"context"

	"github.com/cockroachdb/pebble/v2"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/layout"
)

// After a rescale, a restored database also has key groups that now belong to other subtasks. This
// file removes them.

// trim excises the entries of all key groups that are not wanted, and reports whether there were
// any. Pebble only records new bounds for the files and does not rewrite them.
func (d *DB) trim(ctx context.Context, groups int, wanted func(record.KeyGroup) bool) (some bool, err error) {
	for table := range uint32(d.tables) { //nolint:gosec // tables are few
		for from := 0; from < groups; {
			// Find the run of unwanted key groups that begins here, so that one excise removes them
			// all.
			to := from
			for to < groups && !wanted(record.KeyGroup(to)) {
				to++
			}
			if to == from {
				from++
				continue
			}
			span := pebble.KeyRange{
				Start: layout.AppendPrefix(nil, table, record.KeyGroup(from)), End: layout.UpperBound(table, record.KeyGroup(to-1)),
			}
			found, err := d.cut(ctx, span)
			if err != nil {
				return some, err
			}
			some, from = some || found, to
		}
	}
	return some, nil
}

// cut excises a span, and reports whether it had any keys.
func (d *DB) cut(ctx context.Context, span pebble.KeyRange) (some bool, err error) {
	it, err := d.db.NewIter(&pebble.IterOptions{LowerBound: span.Start, UpperBound: span.End})
	if err != nil {
		return false, err
	}
	some = it.First()
	if err := it.Close(); err != nil || !some {
		return false, err
	}
	return true, d.db.Excise(ctx, span)
}
