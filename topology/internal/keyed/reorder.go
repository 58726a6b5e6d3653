package keyed

import (
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/queue"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

// Reorder returns the migration that gives the buffered rows in QueueTable the column order of v. It
// reports false unless stored has the columns of v, with their types, in another order. The buffered
// values must be plain rows, not changes of a table or envelopes of a join.
func (v Values) Reorder(stored Values) (verb.Migration, bool) {
	if len(v.Columns) != len(stored.Columns) || slices.Equal(v.Columns, stored.Columns) {
		return verb.Migration{}, false
	}
	sources := make([]int, len(v.Columns))
	for i, column := range v.Columns {
		if sources[i] = slices.Index(stored.Columns, column); sources[i] < 0 {
			return verb.Migration{}, false
		}
	}
	schema := stored.Writer().schema
	return verb.Migration{Value: func(e verb.Entry) ([]byte, bool, error) {
		if e.Table != queueTable {
			return e.Value, true, nil
		}
		value, err := queue.EditItems(e, func(it queue.Item) error { return reorderItem(it, &schema, sources) })
		return value, err == nil, err
	}}, true
}

// reorderItem reorders the row of a buffered record in place. It skips a timer, a tombstone and a
// partial result.
func reorderItem(it queue.Item, schema *row.Schema, sources []int) error {
	_, order := it.Parts()
	d := reader{rest: it.Value}
	if d.progress(); d.failed || len(order) == 0 {
		return errCorrupt
	}
	if order[0] != recordClass {
		return nil
	}
	r, err := ReadRecord(d.rest, nil)
	if err != nil || r.Value == nil || r.Side == record.PartialSide {
		return err
	}
	return schema.Reorder(r.Value, sources)
}
